/*-------------------------------------------------------------------------
 *
 * registry.c
 *	  SQL functions for the records of certificates.
 *
 * Only the command's extensions declare them (control/README.md), so they work
 * before the extension pg_quorum is updated.  Their callers could act as members
 * anyway, so the store's permissions do not apply.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/registry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/sha2.h"
#include "utils/builtins.h"

#include "authority/folder.h"
#include "member/registry/registry.h"
#include "sql/sql.h"
#include "store/read/meta.h"
#include "util/reason.h"

#define DIGEST_DIGITS	((size_t) 2 * PG_SHA256_DIGEST_LENGTH)

static const char *const kind_names[] = {
	[RECORD_CLIENT] = "client",
	[RECORD_MEMBER] = "member",
	[RECORD_SUCCESSOR] = "successor",
	[RECORD_REMOVAL] = "removal",
	[RECORD_ENFORCEMENT] = "enforcement"
};

static Quorum__CertificateRecord__Kind
arg_kind(FunctionCallInfo fcinfo, int argno)
{
	const char *word = sql_arg_string(fcinfo, argno);

	for (size_t kind = 0; kind < lengthof(kind_names); kind++)
	{
		if (strcmp(word, kind_names[kind]) == 0)
			return kind;
	}
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized kind of record \"%s\"", word)));
	pg_unreachable();
}

static uint8 *
arg_digest(FunctionCallInfo fcinfo, int argno)
{
	const char *digits = sql_arg_string(fcinfo, argno);
	uint8	   *digest = palloc(PG_SHA256_DIGEST_LENGTH);

	if (strlen(digits) != DIGEST_DIGITS ||
		strspn(digits, "0123456789abcdefABCDEF") != DIGEST_DIGITS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("digest must have %zu hexadecimal digits",
						DIGEST_DIGITS)));
	(void) hex_decode(digits, DIGEST_DIGITS, (char *) digest);
	return digest;
}

static const Quorum__Registry *
read_registry(bool serializable)
{
	Relation	store = sql_begin_import_read(serializable);
	const Quorum__Registry *registry = policy_read_registry(store);

	sql_end_read(store);
	return registry;
}

static void
add_row(SqlRowSink *sink, const Quorum__CertificateRecord *record, bool ended)
{
	bool		isnull[4] = {0};
	Datum		values[4];

	values[0] = CStringGetTextDatum(kind_names[record->kind]);
	values[1] = CStringGetTextDatum(record->name);
	values[2] = Int64GetDatum((int64) record->index);
	values[3] = BoolGetDatum(ended);
	sql_sink_row(sink, values, isnull);
}

/* registry(serializable): kind, name, index, has_ended */
PG_FUNCTION_INFO_V1(quorum_registry);
Datum
quorum_registry(PG_FUNCTION_ARGS)
{
	const Quorum__Registry *registry = read_registry(PG_GETARG_BOOL(0));
	SqlRowSink	sink;

	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	for (size_t i = 0; i < registry->n_records; i++)
		add_row(&sink, registry->records[i],
				registry_has_ended(registry, registry->records[i]));
	if (registry->only_recorded)
		add_row(&sink, registry_make_record(RECORD_ENFORCEMENT, "", NULL, 0),
				false);
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* accepts(certificate), which is PEM, and taken to be of the own authority */
PG_FUNCTION_INFO_V1(quorum_registry_accepts);
Datum
quorum_registry_accepts(PG_FUNCTION_ARGS)
{
	List	   *chain = pem_certificates(sql_arg_string(fcinfo, 0));
	Credential	credential;

	if (chain == NIL)
		PG_RETURN_BOOL(false);
	credential = credential_of(linitial(chain));
	PG_RETURN_BOOL(registry_judge(read_registry(true), &credential) ==
				   REGISTRY_ACCEPTS);
}

/* vouch(digest) */
PG_FUNCTION_INFO_V1(quorum_registry_vouch);
Datum
quorum_registry_vouch(PG_FUNCTION_ARGS)
{
	PG_RETURN_TEXT_P(cstring_to_text(credential_vouch(arg_digest(fcinfo, 0))));
}

static bool
has_member(List *members, const char *name)
{
	ListCell   *cell;

	foreach(cell, members)
	{
		if (strcmp(((const Quorum__Member *) lfirst(cell))->name, name) == 0)
			return true;
	}
	return false;
}

/* Refuse what would shut a member out, or leave a key that no removal ends */
static void
check_record(Relation store, const Quorum__CertificateRecord *record)
{
	List	   *members = store_read_members(store);
	bool		is_member = has_member(members, record->name);
	const char *keyless = record->kind != RECORD_ENFORCEMENT ? NULL :
		registry_find_keyless(policy_read_registry(store), members);

	if ((record->kind == RECORD_MEMBER || record->kind == RECORD_SUCCESSOR) &&
		!is_member)
		sql_raise(STORE_MEMBER_NOT_FOUND, 0, 0);
	if (record->kind == RECORD_REMOVAL && is_member)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("member_exists"),
				 errmsg("\"%s\" is a member", record->name)));
	if (keyless != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("unhealthy"),
				 errmsg("member \"%s\" has not put its key on record yet",
						keyless)));
}

/* record(kind, name, digest): false if not all members know records yet */
PG_FUNCTION_INFO_V1(quorum_registry_record);
Datum
quorum_registry_record(PG_FUNCTION_ARGS)
{
	Quorum__CertificateRecord__Kind kind = arg_kind(fcinfo, 0);
	const uint8 *digest = kind < RECORD_REMOVAL ? arg_digest(fcinfo, 2) : NULL;
	Relation	store = sql_begin_import_read(false);
	const Quorum__StoreMeta *meta = store_read_meta(store);
	bool		is_known = meta->format >= REGISTRY_CLUSTER_VERSION;
	Quorum__CertificateRecord *record =
		registry_make_record(kind, sql_arg_string(fcinfo, 1), digest,
							 meta->applied_index);
	Quorum__Command *command = sql_command(&record->base);

	if (is_known)
		check_record(store, record);
	sql_end_read(store);
	command->internal = true;
	if (is_known)
		(void) sql_execute(command);
	PG_RETURN_BOOL(is_known);
}
