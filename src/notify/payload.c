/*-------------------------------------------------------------------------
 *
 * payload.c
 *	  The JSON payloads of notifications.
 *
 * The members of an event's object are, in this order: type, key, value,
 * mod_revision, create_revision, version, lease, and prev_value if the watch
 * asks for it.  Bytes that are not valid text in the database encoding, or have
 * no equivalent in UTF8, are written in base64, and "_base64" is appended to
 * the member's name.  The value of a deletion is null.  prev_value is null if
 * the key did not exist before or its previous version has been compacted.
 *
 * If the payload would be too long for NOTIFY, value and prev_value are
 * omitted and "truncated" is true.  A key that would still be too long because
 * of its JSON escapes is then written in base64, which always fits.
 *
 * A proxy receives these payloads from a member, whose database can have
 * another encoding.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/payload.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/base64.h"
#include "common/jsonapi.h"
#include "common/string.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"

#include "bytes.h"
#include "json/pbjson.h"
#include "notify/payload.h"
#include "recode.h"
#include "store/store.h"

#include "compat.h"

/* Longest truncated payload without the key */
#define PAYLOAD_FRAME_BYTES		256

StaticAssertDecl((STORE_MAX_KEY_BYTES + 2) / 3 * 4 +
				 PAYLOAD_FRAME_BYTES <= NOTIFY_MAX_PAYLOAD,
				 "the longest key must fit in a notification");

/*
 * Does valid text have a character that UTF8 lacks, such as 0x81 in WIN1252?
 * PostgreSQL ends a session whose notification it cannot convert.
 */
static bool
is_untranslatable(const char *bytes, Size len)
{
	int			encoding = GetDatabaseEncoding();
	char	   *converted;

	if (encoding == PG_UTF8 || recode_ascii_length(bytes, len) == len)
		return false;
	converted = recode(bytes, len, encoding, PG_UTF8);
	if (converted == NULL)
		return true;
	pfree(converted);
	return false;
}

/*
 * payload_is_text() -- can the bytes be written as a JSON string?
 *
 * In a database with encoding SQL_ASCII, the meaning of other bytes is not
 * known, so only ASCII is accepted.  A catalog may be read, so there must be a
 * transaction.
 */
bool
payload_is_text(const char *bytes, Size len)
{
	Size		i;

	if (GetDatabaseEncoding() == PG_SQL_ASCII)
	{
		for (i = 0; i < len; i++)
			if (IS_HIGHBIT_SET(bytes[i]))
				return false;
	}
	return pbjson_is_text(bytes, len) && !is_untranslatable(bytes, len);
}

/* The length of the string that append_json_string() writes, without quotes. */
static Size
json_length(const char *bytes, Size len)
{
	Size		length = 0;
	Size		i;

	for (i = 0; i < len; i++)
	{
		unsigned char c = (unsigned char) bytes[i];

		if (c == '"' || c == '\\' || c == '\n' || c == '\r' || c == '\t')
			length += 2;
		else if (c < ' ')
			length += 6;
		else
			length++;
	}
	return length;
}

static void
append_json_string(StringInfo buf, const char *bytes, Size len)
{
	Size		done = 0;
	Size		i;

	appendStringInfoChar(buf, '"');
	for (i = 0; i < len; i++)
	{
		unsigned char c = (unsigned char) bytes[i];

		if (c >= ' ' && c != '"' && c != '\\')
			continue;
		appendBinaryStringInfo(buf, bytes + done, i - done);
		done = i + 1;
		switch (c)
		{
			case '"':
				appendStringInfoString(buf, "\\\"");
				break;
			case '\\':
				appendStringInfoString(buf, "\\\\");
				break;
			case '\n':
				appendStringInfoString(buf, "\\n");
				break;
			case '\r':
				appendStringInfoString(buf, "\\r");
				break;
			case '\t':
				appendStringInfoString(buf, "\\t");
				break;
			default:
				appendStringInfo(buf, "\\u%04x", c);
				break;
		}
	}
	appendBinaryStringInfo(buf, bytes + done, len - done);
	appendStringInfoChar(buf, '"');
}

static void
append_base64(StringInfo buf, const char *bytes, Size len)
{
	int			size = pg_b64_enc_len((int) len);
	int			written;

	appendStringInfoChar(buf, '"');
	enlargeStringInfo(buf, size + 1);
	written = pg_b64_encode((const void *) bytes, (int) len,
							buf->data + buf->len, size);
	if (written < 0)
		elog(ERROR, "could not encode %zu bytes in base64", len);
	buf->len += written;
	buf->data[buf->len] = '\0';
	appendStringInfoChar(buf, '"');
}

/* Append a member with bytes, as text or in base64. */
static void
append_bytes(StringInfo buf, const char *name, const ProtobufCBinaryData *bytes,
			 bool as_text)
{
	const char *data = (const char *) bytes->data;

	if (as_text)
	{
		appendStringInfo(buf, ", \"%s\": ", name);
		append_json_string(buf, data, bytes->len);
	}
	else
	{
		appendStringInfo(buf, ", \"%s_base64\": ", name);
		append_base64(buf, data, bytes->len);
	}
}

/* Can the key of a truncated payload be written as a string? */
static bool
key_fits(const ProtobufCBinaryData *key, Size max_bytes)
{
	return json_length((const char *) key->data, key->len) +
		PAYLOAD_FRAME_BYTES <= max_bytes;
}

static void
append_numbers(StringInfo buf, const Mvccpb__KeyValue *kv)
{
	appendStringInfo(buf,
					 ", \"mod_revision\": " INT64_FORMAT
					 ", \"create_revision\": " INT64_FORMAT
					 ", \"version\": " INT64_FORMAT
					 ", \"lease\": " INT64_FORMAT,
					 (int64) kv->mod_revision, (int64) kv->create_revision,
					 (int64) kv->version, (int64) kv->lease);
}

/*
 * payload_event() -- the payload for an event.
 *
 * max_bytes is the longest payload allowed: 0 for no limit, otherwise at least
 * NOTIFY_MAX_PAYLOAD.
 */
char *
payload_event(const Mvccpb__Event *event, bool prev_value, Size max_bytes)
{
	const Mvccpb__KeyValue *kv = event->kv;
	bool		put = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT;
	const char *head = put ? "{\"type\": \"PUT\"" : "{\"type\": \"DELETE\"";
	bool		key_is_text = payload_is_text((const char *) kv->key.data,
											  kv->key.len);
	const Mvccpb__KeyValue *prev = prev_value ? event->prev_kv : NULL;
	Size		bytes = kv->key.len + (put ? kv->value.len : 0) +
		(prev ? prev->value.len : 0);
	StringInfoData buf;

	initStringInfo(&buf);
	if (max_bytes == 0 || bytes <= max_bytes)
	{
		appendStringInfoString(&buf, head);
		append_bytes(&buf, "key", &kv->key, key_is_text);
		if (put)
			append_bytes(&buf, "value", &kv->value,
						 payload_is_text((const char *) kv->value.data,
										 kv->value.len));
		else
			appendStringInfoString(&buf, ", \"value\": null");
		append_numbers(&buf, kv);
		if (prev != NULL)
			append_bytes(&buf, "prev_value", &prev->value,
						 payload_is_text((const char *) prev->value.data,
										 prev->value.len));
		else if (prev_value)
			appendStringInfoString(&buf, ", \"prev_value\": null");
		appendStringInfoChar(&buf, '}');
		if (max_bytes == 0 || (Size) buf.len <= max_bytes)
			return buf.data;
	}

	resetStringInfo(&buf);
	appendStringInfoString(&buf, head);
	append_bytes(&buf, "key", &kv->key,
				 key_is_text && key_fits(&kv->key, max_bytes));
	append_numbers(&buf, kv);
	appendStringInfoString(&buf, ", \"truncated\": true}");
	Assert((Size) buf.len <= max_bytes);
	return buf.data;
}

/*
 * payload_compacted() -- the last payload of a watch that has missed events
 * because they were compacted.
 */
char *
payload_compacted(int64 compact_revision)
{
	return psprintf("{\"type\": \"COMPACTED\", \"compact_revision\": " INT64_FORMAT "}",
					compact_revision);
}

/*
 * payload_canceled() -- the last payload of a watch that is no longer
 * permitted.
 */
char *
payload_canceled(const char *reason)
{
	return psprintf("{\"type\": \"CANCELED\", \"reason\": \"%s\"}", reason);
}

/* payload_end() -- the last payload of a watch whose cursor cannot go on. */
char *
payload_end(CursorStatus why, const WatchSource *source)
{
	if (why == CURSOR_DENIED)
		return payload_canceled("permission denied");
	if (why == CURSOR_STRANDED)
		return payload_canceled("member has left the cluster");
	return payload_compacted(Max(source->compacted, 1));
}

/*
 * payload_revision() -- the payload of a watch that receives only revisions:
 * there were events, the last one at this revision.
 */
char *
payload_revision(int64 revision)
{
	return psprintf("{\"revision\": " INT64_FORMAT "}", revision);
}

/* ----------------------------------------------------------------
 *	Payloads of a member, on a proxy
 * ----------------------------------------------------------------
 */

/* Convert to the database encoding; NULL if that lacks a character */
static char *
from_utf8(char *text)
{
	int			encoding = GetDatabaseEncoding();

	return encoding == PG_UTF8 ? pstrdup(text) :
		recode(text, strlen(text), PG_UTF8, encoding);
}

typedef struct Rewriting
{
	StringInfoData buf;
	const char *name;			/* of the current member */
	bool		truncate;
} Rewriting;

static PgqJsonAction
enter_member(void *state, char *name, bool isnull)
{
	((Rewriting *) state)->name = name;
	PGQ_JSON_ACTION_DONE;
}

static PgqJsonAction
rewrite_member(void *state, char *token, JsonTokenType type)
{
	Rewriting  *rewriting = state;
	const char *name = rewriting->name;

	if (rewriting->truncate && (strncmp(name, "value", 5) == 0 ||
								strncmp(name, "prev_value", 10) == 0 ||
								strcmp(name, "truncated") == 0))
		;						/* it is left out */
	else if (type != JSON_TOKEN_STRING)
		appendStringInfo(&rewriting->buf, ", \"%s\": %s", name, token);
	else
	{
		char	   *text = from_utf8(token);
		ProtobufCBinaryData bytes = bytes_of_string(text != NULL ? text : token);

		if (text != NULL && rewriting->truncate &&
			!key_fits(&bytes, NOTIFY_MAX_PAYLOAD))
		{
			text = NULL;
			bytes = bytes_of_string(token);
		}
		append_bytes(&rewriting->buf, name, &bytes, text != NULL);
	}
	PGQ_JSON_ACTION_DONE;
}

/* Convert each member by itself. */
static char *
rewrite(char *payload, bool truncate)
{
	Rewriting	rewriting = {.truncate = truncate};
	JsonSemAction actions = {0};
	JsonLexContext *lex;

	initStringInfo(&rewriting.buf);
	actions.semstate = &rewriting;
	actions.object_field_start = enter_member;
	actions.scalar = rewrite_member;
#if PG_VERSION_NUM >= 170000
	lex = makeJsonLexContextCstringLen(NULL, payload, strlen(payload), PG_UTF8,
									   true);
#else
	lex = makeJsonLexContextCstringLen(payload, (int) strlen(payload), PG_UTF8,
									   true);
#endif
	if (pg_parse_json(lex, &actions) != JSON_SUCCESS)
		elog(ERROR, "payload of a member is not valid JSON");
	appendStringInfoString(&rewriting.buf,
						   truncate ? ", \"truncated\": true}" : "}");
	/* instead of the comma and the space before the first member */
	rewriting.buf.data[1] = '{';
	return rewriting.buf.data + 1;
}

/*
 * payload_from_utf8() -- a member's payload, converted from UTF8 to the
 * database encoding.
 *
 * What this encoding cannot express is written in base64.  A catalog is read,
 * so there must be a transaction.  The result is palloc'd.
 */
char *
payload_from_utf8(char *payload)
{
	char	   *converted = from_utf8(payload);

	if (converted == NULL)
		converted = rewrite(payload, false);
	return strlen(converted) <= NOTIFY_MAX_PAYLOAD ? converted :
		rewrite(payload, true);
}

/*
 * payload_number() -- see payload.h.
 *
 * A payload has no nested objects, and its strings have their quotes escaped.
 * So a quoted name with a colon can only be that of a field.  The first field
 * is always "type", so a space comes before any other.
 */
int64
payload_number(const char *payload, const char *field)
{
	char		name[NAMEDATALEN];
	int			len = snprintf(name, sizeof(name), " \"%s\": ", field);
	const char *found = strstr(payload, name);

	return found == NULL ? 0 : strtoi64(found + len, NULL, 10);
}
