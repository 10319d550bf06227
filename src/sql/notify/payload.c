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
 * On a proxy the events come from a member, whose database can have another
 * encoding.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/payload.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/base64.h"
#include "lib/stringinfo.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "util/bytes.h"
#include "json/base64.h"
#include "json/pbjson.h"
#include "sql/mixed_encodings.h"
#include "sql/notify/payload.h"
#include "util/recode.h"
#include "store/store.h"

#include "util/compat.h"

/* The bytes that plain_blocks() looks at together */
#define BLOCK_BYTES				16

/* Longest truncated payload without the key */
#define PAYLOAD_FRAME_BYTES		256

StaticAssertDecl((STORE_MAX_KEY_BYTES + 2) / 3 * 4 +
				 PAYLOAD_FRAME_BYTES <= NOTIFY_MAX_PAYLOAD,
				 "the longest key must fit in a notification");

/* The type of the message NotificationResponse in PostgreSQL's protocol */
#define NOTIFICATION_RESPONSE	'A'

/* The encoding of the store's database; -1: that of this one */
static int	member_encoding = -1;

bool
payload_set_encoding(int encoding)
{
	/* a member's other databases share its feed */
	member_encoding = text_is_only_ascii(encoding) ? PG_SQL_ASCII : encoding;
	return encoding != PG_UTF8 || GetDatabaseEncoding() != PG_UTF8;
}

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
	return text_is_readable(bytes_of(bytes, len)) &&
		!is_untranslatable(bytes, len);
}

/*
 * Stored bytes as text of this database.  If they are none, returns false, with
 * *text in UTF8 if they are text on the member.
 */
static bool
convert_to_text(ProtobufCBinaryData bytes, ProtobufCBinaryData *text)
{
	int			encoding = GetDatabaseEncoding();
	char	   *data = (char *) bytes.data;

	*text = bytes;
	if (member_encoding < 0 || member_encoding == encoding || bytes.len == 0)
		return payload_is_text(data, bytes.len);
	if (member_encoding != PG_UTF8)
	{
		data = recode(data, bytes.len, member_encoding, PG_UTF8);
		if (data == NULL)
			return false;
		*text = bytes_of_string(data);
	}
	if (encoding != PG_UTF8)
		data = recode(data, text->len, PG_UTF8, encoding);
	if (data != NULL)
		*text = bytes_of_string(data);
	return data != NULL;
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

/*
 * The length of the first blocks, which need no escape.  Compilers vectorize
 * it.
 */
static Size
plain_blocks(const char *bytes, Size len)
{
	Size		done = 0;

	for (; len - done >= BLOCK_BYTES; done += BLOCK_BYTES)
	{
		uint8		is_special = 0;

		for (int i = 0; i < BLOCK_BYTES; i++)
		{
			uint8		c = (uint8) bytes[done + i];

			is_special |= (c < ' ') | (c == '"') | (c == '\\');
		}
		if (is_special)
			break;
	}
	return done;
}

static void
append_json_string(StringInfo buf, const char *bytes, Size len)
{
	Size		done = 0;
	Size		i;

	appendStringInfoChar(buf, '"');
	for (i = plain_blocks(bytes, len); i < len; i++)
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
	appendStringInfoChar(buf, '"');
	base64_append(buf, bytes, len);
	appendStringInfoChar(buf, '"');
}

/*
 * Append a member with bytes, as text or in base64.  Text must not take more
 * than max_text bytes; 0: no limit.
 */
static void
append_bytes(StringInfo buf, const char *name, ProtobufCBinaryData bytes,
			 Size max_text)
{
	ProtobufCBinaryData text;
	bool		is_text = convert_to_text(bytes, &text);

	if (max_text != 0 &&
		(is_text ? json_length((const char *) text.data, text.len) :
		 (Size) pg_b64_enc_len((int) text.len)) > max_text)
	{
		is_text = false;
		text = bytes;
	}
	appendStringInfoString(buf, ", \"");
	appendStringInfoString(buf, name);
	appendStringInfoString(buf, is_text ? "\": " : "_base64\": ");
	if (is_text)
		append_json_string(buf, (const char *) text.data, text.len);
	else
		append_base64(buf, (const char *) text.data, text.len);
}

/* Each session makes its own payloads, and printf would double their cost. */
static void
append_number(StringInfo buf, const char *before, int64 number)
{
	appendStringInfoString(buf, before);
	enlargeStringInfo(buf, MAXINT8LEN + 1);
	buf->len += pg_lltoa(number, buf->data + buf->len);
}

static void
append_numbers(StringInfo buf, const Mvccpb__KeyValue *kv)
{
	append_number(buf, ", \"mod_revision\": ", kv->mod_revision);
	append_number(buf, ", \"create_revision\": ", kv->create_revision);
	append_number(buf, ", \"version\": ", kv->version);
	appendStringInfoString(buf, ", \"lease\": ");
	pbjson_append_exact(buf, kv->lease);
}

/*
 * payload_event() -- the payload for an event.
 *
 * max_bytes is the longest payload allowed: 0 for no limit, otherwise at least
 * NOTIFY_MAX_PAYLOAD.
 */
char *
payload_event(const Mvccpb__Event *event, bool prev_value, int prefix_len,
			  Size max_bytes)
{
	const Mvccpb__KeyValue *kv = event->kv;
	ProtobufCBinaryData key = bytes_of(kv->key.data + prefix_len,
									   kv->key.len - prefix_len);
	bool		put = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT;
	const char *head = put ? "{\"type\": \"PUT\"" : "{\"type\": \"DELETE\"";
	const Mvccpb__KeyValue *prev = prev_value ? event->prev_kv : NULL;
	Size		bytes = key.len + (put ? kv->value.len : 0) +
		(prev ? prev->value.len : 0);
	StringInfoData buf;

	initStringInfo(&buf);
	if (max_bytes == 0 || bytes <= max_bytes)
	{
		appendStringInfoString(&buf, head);
		append_bytes(&buf, "key", key, 0);
		if (put)
			append_bytes(&buf, "value", kv->value, 0);
		else
			appendStringInfoString(&buf, ", \"value\": null");
		append_numbers(&buf, kv);
		if (prev != NULL)
			append_bytes(&buf, "prev_value", prev->value, 0);
		else if (prev_value)
			appendStringInfoString(&buf, ", \"prev_value\": null");
		appendStringInfoChar(&buf, '}');
		if (max_bytes == 0 || (Size) buf.len <= max_bytes)
			return buf.data;
	}

	resetStringInfo(&buf);
	appendStringInfoString(&buf, head);
	append_bytes(&buf, "key", key, max_bytes - PAYLOAD_FRAME_BYTES);
	append_numbers(&buf, kv);
	appendStringInfoString(&buf, ", \"truncated\": true}");
	Assert((Size) buf.len <= max_bytes);
	return buf.data;
}

static const char *
reason_of(CursorStatus why)
{
	if (why == CURSOR_DENIED)
		return "permission denied";
	if (why == CURSOR_STRANDED)
		return "member has left the cluster";
	if (why == CURSOR_DROPPED)
		return "extension was dropped";
	return "member does not serve";
}

/* payload_end() -- the last payload of a watch whose cursor cannot go on. */
char *
payload_end(CursorStatus why, int64 compacted)
{
	if (why != CURSOR_COMPACTED && why != CURSOR_OUTDATED)
		return psprintf("{\"type\": \"CANCELED\", \"reason\": \"%s\"}",
						reason_of(why));
	return psprintf("{\"type\": \"COMPACTED\", \"compact_revision\": " INT64_FORMAT "}",
					Max(compacted, 1));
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

int
payload_send(int pid, const char *channel, const char *payload)
{
	StringInfoData buf;

	initStringInfo(&buf);
	pq_sendint32(&buf, pid);
	pq_sendstring(&buf, channel);
	pq_sendstring(&buf, payload);
	pq_putmessage_noblock(NOTIFICATION_RESPONSE, buf.data, buf.len);
	pfree(buf.data);
	return buf.len;
}
