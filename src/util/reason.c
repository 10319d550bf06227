/*-------------------------------------------------------------------------
 *
 * reason.c
 *	  Gives an error without errreason() the reason that its SQLSTATE implies.
 *
 * PostgreSQL has no hook that sees an error before a handler does.  So the
 * linker sends this library's calls of two functions of elog.c here (--wrap in
 * the Makefile).  Errors that PostgreSQL itself raises are not concerned.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/reason.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/reason.h"

void		(*reason_report_hook) (int sqlstate) = NULL;

/*
 * SQLSTATEs whose errors a program must tell apart are left out.
 * t/manual/reasons.pl demands errreason() for all that are not here.
 */
static const struct
{
	int			sqlstate;
	const char *reason;
}			implied[] = {
	{ERRCODE_ADMIN_SHUTDOWN, "shutdown"},
	{ERRCODE_CHARACTER_NOT_IN_REPERTOIRE, "not_text"},
	{ERRCODE_CONFIG_FILE_ERROR, "misconfigured"},
	{ERRCODE_CONNECTION_FAILURE, "connection_lost"},
	{ERRCODE_DATATYPE_MISMATCH, "invalid_argument"},
	{ERRCODE_DATA_CORRUPTED, "store_damaged"},
	{ERRCODE_DISK_FULL, "no_space"},
	{ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED, "not_supported"},
	{ERRCODE_FDW_ERROR, "not_supported"},
	{ERRCODE_FEATURE_NOT_SUPPORTED, "not_supported"},
	{ERRCODE_GENERATED_ALWAYS, "invalid_argument"},
	{ERRCODE_INSUFFICIENT_PRIVILEGE, "permission_denied"},
	{ERRCODE_INSUFFICIENT_RESOURCES, "overloaded"},
	{ERRCODE_INTERNAL_ERROR, "internal_error"},
	{ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION, "auth_failed"},
	{ERRCODE_INVALID_BINARY_REPRESENTATION, "invalid_argument"},
	{ERRCODE_INVALID_PARAMETER_VALUE, "invalid_argument"},
	{ERRCODE_INVALID_TRANSACTION_STATE, "not_supported"},
	{ERRCODE_INVALID_TRANSACTION_TERMINATION, "in_transaction"},
	{ERRCODE_LOCK_NOT_AVAILABLE, "lock_timeout"},
	{ERRCODE_NOT_NULL_VIOLATION, "invalid_argument"},
	{ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE, "number_out_of_range"},
	{ERRCODE_OUT_OF_MEMORY, "overloaded"},
	{ERRCODE_PROGRAM_LIMIT_EXCEEDED, "limit_exceeded"},
	{ERRCODE_PROTOCOL_VIOLATION, "protocol_violation"},
	{ERRCODE_READ_ONLY_SQL_TRANSACTION, "read_only"},
	{ERRCODE_RESERVED_NAME, "invalid_argument"},
	{ERRCODE_TOO_MANY_CONNECTIONS, "too_many_connections"},
	{ERRCODE_T_R_DEADLOCK_DETECTED, "deadlock"},
	{ERRCODE_UNIQUE_VIOLATION, "key_exists"},
	{ERRCODE_WRONG_OBJECT_TYPE, "not_supported"},
	/* and the whole class, for errcode_for_file_access() */
	{ERRCODE_SYSTEM_ERROR, "system_error"}
};

/* Has the report that is being made called errreason()?  elog.c won't tell. */
static bool is_given = false;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
extern __typeof__(errfinish) __real_errfinish, __wrap_errfinish;
extern __typeof__(err_generic_string) __real_err_generic_string,
__wrap_err_generic_string;

int
__wrap_err_generic_string(int field, const char *str)
{
	is_given |= field == PG_DIAG_CONSTRAINT_NAME;
	return str != NULL ? __real_err_generic_string(field, str) : 0;
}

void
__wrap_errfinish(const char *filename, int lineno, const char *funcname)
{
	int			sqlstate = geterrcode();

	if (reason_report_hook != NULL)
		reason_report_hook(sqlstate);
	if (ERRCODE_TO_CATEGORY(sqlstate) == ERRCODE_SYSTEM_ERROR)
		sqlstate = ERRCODE_SYSTEM_ERROR;
	for (size_t i = 0; i < lengthof(implied) && !is_given; i++)
	{
		if (implied[i].sqlstate == sqlstate)
			(void) __real_err_generic_string(PG_DIAG_CONSTRAINT_NAME,
											 implied[i].reason);
	}
	is_given = false;
	__real_errfinish(filename, lineno, funcname);
}

/* NOLINTEND(bugprone-reserved-identifier) */
