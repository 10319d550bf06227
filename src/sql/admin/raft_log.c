/*-------------------------------------------------------------------------
 *
 * raft_log.c
 *	  Convert log entries to rows of quorum.raft_log.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/raft_log.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/tupdesc.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "json/pbjson.h"
#include "json/pbjson_int.h"
#include "raft.h"
#include "address/conninfo.h"
#include "sql/sql.h"
#include "util/pbmem.h"

/* index, term, type, size, request */
#define RAFT_LOG_COLUMNS	5

/* Shown in place of text and bytes that are not listed below */
#define HIDDEN_TEXT			"********"

/*
 * The fields of commands that may be shown.  All others are hidden, so a new
 * kind of command shows nothing of its contents until its fields are added
 * here.  The log contains secrets that the members need: password verifiers,
 * also those in the chunks of a copy (items of import), and passwords in the
 * conninfos of members.  Those are removed from the conninfos before.
 */
typedef struct ShownFields
{
	const ProtobufCMessageDescriptor *message;
	const char *names[16];		/* as in the .proto files; the rest is NULL */
} ShownFields;

static const ShownFields shown_fields[] = {
	{&quorum__command__descriptor,
		{"origin", "request", "user", "auth_revision", "internal", "role",
	"auth_enabled", "cluster_version", "author"}},
	/* keys */
	{&etcdserverpb__put_request__descriptor,
	{"key", "value", "lease", "prev_kv", "ignore_value", "ignore_lease"}},
	{&etcdserverpb__delete_range_request__descriptor,
	{"key", "range_end", "prev_kv"}},
	{&etcdserverpb__compare__descriptor,
		{"result", "target", "key", "version", "create_revision",
	"mod_revision", "value", "lease", "range_end"}},
	{&etcdserverpb__range_request__descriptor,
		{"key", "range_end", "limit", "revision", "sort_order", "sort_target",
			"serializable", "keys_only", "count_only", "min_mod_revision",
			"max_mod_revision", "min_create_revision",
	"max_create_revision"}},
	{&quorum__increment_request__descriptor, {"key", "by"}},
	{&quorum__put_sequential_request__descriptor, {"prefix", "value", "lease"}},
	{&quorum__leased_put_request__descriptor,
	{"key", "value", "lease", "ttl", "expected"}},
	{&quorum__leased_delete_request__descriptor,
	{"key", "lease", "create_revision"}},
	{&etcdserverpb__compaction_request__descriptor, {"revision", "physical"}},
	{&quorum__import_request__descriptor,
	{"copy", "number", "last", "revision", "replace", "discard"}},
	/* leases */
	{&etcdserverpb__lease_grant_request__descriptor, {"TTL", "ID"}},
	{&etcdserverpb__lease_revoke_request__descriptor, {"ID"}},
	{&etcdserverpb__lease_checkpoint__descriptor, {"ID", "remaining_TTL"}},
	/* members */
	{&etcdserverpb__alarm_request__descriptor, {"action", "memberID", "alarm"}},
	{&quorum__member_change__descriptor, {"change"}},
	{&quorum__member_change__step__descriptor, {"kind", "id"}},
	{&quorum__member_instance__descriptor, {"id", "instance"}},
	{&quorum__member__descriptor,
		{"id", "name", "conninfo", "is_learner", "client_urls", "promote",
	"awaited", "removed", "change", "claim"}},
	{&quorum__retention__descriptor, {"amount"}},
	{&quorum__login__descriptor, {"name", "privileges"}},
	{&quorum__revocation__descriptor, {"name", "stamp"}},
	{&quorum__certificate_record__descriptor, {"kind", "name"}},
	{&quorum__role_prefix__descriptor,
	{"role", "database", "prefix", "origin"}},
	{&quorum__watch_change__descriptor, {"drops"}},
	{&quorum__named_watch__descriptor,
		{"channel", "key", "range_end", "no_put", "no_delete", "only_revision",
	"prev_value", "prefix_length", "start_revision", "created_by"}},
	/* users and roles */
	{&etcdserverpb__auth_user_add_request__descriptor, {"name"}},
	{&authpb__user_add_options__descriptor, {"no_password"}},
	{&etcdserverpb__auth_user_delete_request__descriptor, {"name"}},
	{&etcdserverpb__auth_user_change_password_request__descriptor, {"name"}},
	{&etcdserverpb__auth_user_grant_role_request__descriptor, {"user", "role"}},
	{&etcdserverpb__auth_user_revoke_role_request__descriptor,
	{"name", "role"}},
	{&etcdserverpb__auth_role_add_request__descriptor, {"name"}},
	{&etcdserverpb__auth_role_delete_request__descriptor, {"role"}},
	{&etcdserverpb__auth_role_grant_permission_request__descriptor, {"name"}},
	{&authpb__permission__descriptor, {"permType", "key", "range_end"}},
	{&etcdserverpb__auth_role_revoke_permission_request__descriptor,
	{"role", "key", "range_end"}},
	{&quorum__user_map_request__descriptor, {"role_name", "user_name"}},
};

static bool
is_shown(const ProtobufCMessageDescriptor *message, const char *field)
{
	int			i;
	int			k;

	for (i = 0; i < (int) lengthof(shown_fields); i++)
	{
		const ShownFields *shown = &shown_fields[i];

		if (shown->message != message)
			continue;
		for (k = 0; k < (int) lengthof(shown->names) &&
			 shown->names[k] != NULL; k++)
		{
			if (strcmp(shown->names[k], field) == 0)
				return true;
		}
		return false;
	}
	return false;
}

/*
 * Hide a field that is not a message.  Text and bytes that are there are
 * replaced; anything else looks as if it were not there.
 */
static void
hide_field(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
	static char hidden[] = HIDDEN_TEXT;
	char	   *base = (char *) message;
	void	   *value = base + field->offset;

	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		*(size_t *) (base + field->quantifier_offset) = 0;
	else if (field->type == PROTOBUF_C_TYPE_STRING)
	{
		char	  **string = value;

		if (*string != NULL && **string != '\0')
			*string = hidden;
	}
	else if (field->type == PROTOBUF_C_TYPE_BYTES)
	{
		ProtobufCBinaryData *bytes = value;

		if (bytes->len > 0)
		{
			bytes->data = (uint8_t *) hidden;
			bytes->len = strlen(hidden);
		}
	}
	else if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
		*(uint32_t *) (base + field->quantifier_offset) = 0;
	else
		memset(value, 0, pbjson_element_size(field->type));
}

/* Hide all fields of a message, and of those in it, that are not listed */
static void
hide_unlisted(ProtobufCMessage *message)
{
	const ProtobufCMessageDescriptor *descriptor = message->descriptor;
	char	   *base = (char *) message;
	unsigned	i;
	size_t		k;

	check_stack_depth();
	for (i = 0; i < descriptor->n_fields; i++)
	{
		const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
		void	   *value = base + field->offset;

		/* the members of a oneof share their memory */
		if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
			*(uint32_t *) (base + field->quantifier_offset) != field->id)
			continue;

		if (field->type != PROTOBUF_C_TYPE_MESSAGE)
		{
			if (!is_shown(descriptor, field->name))
				hide_field(message, field);
		}
		else if (field->label == PROTOBUF_C_LABEL_REPEATED)
		{
			ProtobufCMessage **parts = *(ProtobufCMessage ***) value;

			for (k = 0; k < *(size_t *) (base + field->quantifier_offset); k++)
				hide_unlisted(parts[k]);
		}
		else if (*(ProtobufCMessage **) value != NULL)
			hide_unlisted(*(ProtobufCMessage **) value);
	}
}

/* Remove the passwords from the conninfos of members */
static void
hide_passwords(Quorum__MemberChange *change)
{
	size_t		i;

	change->secret.len = 0;
	for (i = 0; i < change->n_record; i++)
	{
		char	   *shown = conninfo_public(change->record[i]->conninfo);

		change->record[i]->conninfo = shown != NULL ? shown : pstrdup("");
	}
}

/* The command of an entry as JSON; NULL if this version cannot decode it. */
static Jsonb *
decode_request(const LogEntry *entry)
{
	Quorum__Command *command;

	command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, entry->data, entry->size);
	if (command == NULL)
		return NULL;
	if (command->op_case == QUORUM__COMMAND__OP_MEMBER_CHANGE &&
		command->member_change != NULL)
		hide_passwords(command->member_change);
	hide_unlisted(&command->base);
	return pbjson_to_jsonb(&command->base, PBJSON_READABLE);
}

static const char *
type_name(const LogEntry *entry)
{
	if (entry->type == RAFT_ENTRY_CONF)
		return "configuration";
	return entry->size == 0 ? "empty" : "normal";
}

/*
 * sql_raft_log_row() -- see sql.h.
 */
bool
sql_raft_log_row(TupleDesc desc, const LogEntry *entry, Datum *values,
				 bool *isnull)
{
	Jsonb	   *request = entry->size > 0 ? decode_request(entry) : NULL;

	/* columns that a user added to the relation are null */
	Assert(desc->natts >= RAFT_LOG_COLUMNS);
	memset(isnull, true, desc->natts * sizeof(bool));
	memset(isnull, false, RAFT_LOG_COLUMNS * sizeof(bool));
	values[0] = Int64GetDatum((int64) entry->index);
	values[1] = Int64GetDatum((int64) entry->term);
	values[2] = CStringGetTextDatum(type_name(entry));
	values[3] = Int32GetDatum((int32) entry->size);
	if (request != NULL)
		values[4] = JsonbPGetDatum(request);
	else
		isnull[4] = true;
	return true;
}
