/*-------------------------------------------------------------------------
 *
 * policy.c
 *	  SQL functions for the retention and the logins of the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "libpq/crypt.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "address/url.h"
#include "member/member.h"
#include "member/state/timeouts.h"
#include "member/trust/revocations.h"
#include "member/logins/logins.h"
#include "member/logins/second_name.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "settings/prefix_catalog.h"
#include "settings/settings.h"
#include "sql/change_login.h"
#include "sql/sql.h"
#include "sql/role_prefix.h"
#include "store/auth/access.h"
#include "store/auth/password.h"
#include "store/read/meta.h"
#include "util/clock.h"
#include "util/reason.h"

/* What the store has about one name */
typedef struct Stored
{
	Quorum__StoreMeta *meta;
	Quorum__Login *login;		/* a dropped one if there is none */
	int64		next_stamp;		/* for a revocation */
	Authpb__User *user;			/* NULL if there is none */
} Stored;

static void
require_superuser(void)
{
	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("must be superuser to manage the logins of the cluster")));
}

/* set_retention(amount) */
SQL_FUNCTION(quorum_set_retention)
{
	Quorum__Retention request = QUORUM__RETENTION__INIT;
	Retention	retention;

	sql_require_argument(fcinfo, 0, "amount");
	request.amount = sql_arg_string(fcinfo, 0);
	if (!policy_parse_retention(request.amount, &retention))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"%s\" is not an amount of history", request.amount),
				 errhint("Valid amounts are times of up to a year, such as \"30m\", \"12h\" or \"7d\", numbers such as \"10000 revisions\", and \"all\".")));
	sql_require_writable("set_retention");
	(void) sql_execute(sql_command(&request.base));
	PG_RETURN_BOOL(true);
}

/* retention(), as this member has applied it; NULL if none was ever set */
SQL_FUNCTION(quorum_retention)
{
	Relation	store = sql_begin_import_read(true);
	const char *amount = store_read_meta(store)->retention;

	sql_end_read(store);
	if (amount[0] == '\0')
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(amount));
}

/* Read about the name that is the first argument */
static Stored
begin_login(FunctionCallInfo fcinfo, const char *function)
{
	Stored		stored;
	Relation	store;
	char	   *name;
	uint64		auth_revision;

	require_superuser();
	sql_require_argument(fcinfo, 0, "name");
	name = NameStr(*PG_GETARG_NAME(0));
	sql_require_writable(function);
	store = sql_begin_import_read(false);
	stored.meta = store_read_meta(store);
	stored.login = policy_find_login(policy_read_logins(store), name);
	stored.next_stamp = revocations_next_stamp(policy_read_revocations(store),
											   name);
	stored.user = store_find_user(store, name, &auth_revision);
	sql_end_read(store);
	if (stored.login == NULL)
	{
		stored.login = palloc(sizeof(Quorum__Login));
		quorum__login__init(stored.login);
		stored.login->name = name;
	}
	return stored;
}

static void
require_login(const Quorum__Login *login)
{
	if (login->privileges == LOGIN_DROPPED)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errreason("role_not_found"),
				 errmsg("the cluster has no role \"%s\"", login->name)));
}

static Quorum__Login__Privileges
parse_privileges(const char *word)
{
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
	{
		if (strcmp(word, logins_privileges_name(level)) == 0)
			return level;
	}
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for privileges", word),
			 errhint("Valid values are \"reader\", \"writer\" and \"admin\".")));
	pg_unreachable();
}

/*
 * A role that is handed over keeps its prefixes, though the drop of an earlier
 * login with its name has reset them in the store.
 */
static void
adopt_prefixes(Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);
	size_t		n = 0;

	for (size_t i = 0; OidIsValid(role) && i < login->n_prefixes; i++)
	{
		Quorum__RolePrefix *prefix = login->prefixes[i];
		Oid			database = get_database_oid(prefix->database, true);

		if (prefix->database[0] != '\0' && !OidIsValid(database))
			continue;
		prefix->origin = PREFIX_SET;
		prefix->prefix = prefix_catalog_get(role, database);
		if (prefix->prefix != NULL)
			login->prefixes[n++] = prefix;
	}
	login->n_prefixes = n;
}

/* A verifier may be followed by a hash for etcd's snapshots */
static char *
scram_part(const char *verifier)
{
	return pnstrdup(verifier, strcspn(verifier, " "));
}

static char *
verifier_argument(FunctionCallInfo fcinfo, int number)
{
	char	   *verifier = sql_arg_string(fcinfo, number);

	/* a password must not get into the log */
	if (get_password_type(scram_part(verifier)) != PASSWORD_TYPE_SCRAM_SHA_256 ||
		!password_verifier_is_valid(verifier, strlen(verifier)))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("verifier must be one of SCRAM-SHA-256")));
	return verifier;
}

/* Only the user gets that hash */
static void
set_verifier(Quorum__Login *login, Quorum__UserForLogin *user, char *verifier)
{
	user->password = verifier;
	policy_set_only_verifier(login, scram_part(verifier));
}

/* Give a login this prefix in all databases; with "", none */
static void
set_prefix(Quorum__Login *login, Quorum__UserForLogin *user, char *prefix)
{
	Quorum__RolePrefix **all = palloc((login->n_prefixes + 1) * sizeof(*all));
	size_t		n = 1;

	prefix_require_valid(prefix);
	if (prefix[0] != '\0' &&
		login->privileges == QUORUM__LOGIN__PRIVILEGES__ADMIN)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a prefix cannot confine an admin"),
				 errhint("Give the role the privileges of a writer or a reader.")));
	all[0] = palloc(sizeof(Quorum__RolePrefix));
	quorum__role_prefix__init(all[0]);
	all[0]->role = login->name;
	all[0]->prefix = prefix;
	all[0]->origin = prefix[0] != '\0' ? PREFIX_SET : PREFIX_RESET;
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		login->prefixes[i]->origin = PREFIX_RESET;
		if (login->prefixes[i]->database[0] != '\0')
			all[n++] = login->prefixes[i];
	}
	login->prefixes = all;
	login->n_prefixes = n;
	user->resets_permissions = true;
}

/* Change a login as the arguments say.  Returns whether it is new. */
static bool
edit_login(Quorum__Login *login, Quorum__UserForLogin *user,
		   FunctionCallInfo fcinfo)
{
	bool		is_new = login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED;
	bool		has_verifier = !PG_ARGISNULL(2);
	bool		certificate = sql_arg_bool(fcinfo, 3);

	logins_require_role(login->name);
	if (is_new && policy_first_name(login->name) != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_RESERVED_NAME),
				 errmsg("role name \"%s\" is reserved", login->name),
				 errdetail("It is the second name of role \"%s\".",
						   policy_first_name(login->name))));
	if (is_new)
		adopt_prefixes(login);
	if (has_verifier ? certificate : is_new && !certificate)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a login needs either a verifier or a certificate")));
	if (!PG_ARGISNULL(1))
		login->privileges = parse_privileges(sql_arg_string(fcinfo, 1));
	else if (is_new)
		login->privileges = QUORUM__LOGIN__PRIVILEGES__WRITER;
	if (certificate)
		policy_set_only_verifier(login, "");
	else if (has_verifier)
		set_verifier(login, user, verifier_argument(fcinfo, 2));
	if (PG_NARGS() > 4 && !PG_ARGISNULL(4))
		set_prefix(login, user, sql_arg_string(fcinfo, 4));
	login->imported = false;
	return is_new;
}

/*
 * login_set(name, privileges, verifier, certificate [, prefix]): NULL changes
 * nothing
 */
static Datum
login_set(PG_FUNCTION_ARGS)
{
	Quorum__UserForLogin *user;
	Stored		stored;
	bool		is_new;

	do
	{
		bool		had_certificate;

		stored = begin_login(fcinfo, "login_set");
		had_certificate = stored.login->verifier[0] == '\0';
		user = sql_user_for_login();
		is_new = edit_login(stored.login, user, fcinfo);
		if (is_new && strcmp(stored.login->name, STORE_ROOT) == 0)
			ereport(ERROR,
					(errcode(ERRCODE_RESERVED_NAME),
					 errmsg("role name \"%s\" is reserved", STORE_ROOT),
					 errdetail("The store's user of this name may do everything.")));
		/* etcd's API would go on admitting the certificates */
		if (!is_new && had_certificate && stored.login->verifier[0] != '\0')
			stored.login->revocation = stored.next_stamp;
	} while (!sql_change_login(stored.login, user, stored.meta));
	PG_RETURN_BOOL(is_new);
}

PG_FUNCTION_INFO_V1(quorum_login_set);
Datum
quorum_login_set(PG_FUNCTION_ARGS)
{
	return sql_call_with_secret(login_set, fcinfo,
								"SELECT quorum.login_set(...)");
}

static void
start_rotation(const Stored *stored, char *verifier)
{
	Quorum__Login *login = stored->login;

	if (stored->meta->format < APPLICATION_CLUSTER_VERSION)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("a role cannot have two passwords until all members are upgraded"),
				 errdetail("The cluster version is %u.", stored->meta->format)));
	if (login->verifier[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("role \"%s\" logs in with a certificate", login->name),
				 errhint("A new certificate works beside the present one.")));
	second_name_require(login->name);
	login->next_verifier = verifier;
}

/* The name that has the next password keeps it */
static void
finish_rotation(Quorum__Login *login, Quorum__UserForLogin *user)
{
	bool		uses_second_name = !login->uses_second_name;

	set_verifier(login, user, login->next_verifier);
	login->uses_second_name = uses_second_name;
}

/* login_rotate(name, step, verifier): false if there was nothing to finish */
static Datum
login_rotate(PG_FUNCTION_ARGS)
{
	Quorum__UserForLogin *user;
	Stored		stored;
	bool		starts;

	sql_require_argument(fcinfo, 1, "step");
	starts = strcmp(sql_arg_string(fcinfo, 1), "start") == 0;
	if (starts ? PG_ARGISNULL(2) :
		!PG_ARGISNULL(2) || strcmp(sql_arg_string(fcinfo, 1), "finish") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("step must be \"start\" with a verifier, or \"finish\" without one")));
	do
	{
		stored = begin_login(fcinfo, "login_rotate");
		user = sql_user_for_login();
		require_login(stored.login);
		if (starts)
			start_rotation(&stored, verifier_argument(fcinfo, 2));
		else if (stored.login->next_verifier[0] != '\0')
			finish_rotation(stored.login, user);
		else
			PG_RETURN_BOOL(false);
		stored.login->imported = false;
	} while (!sql_change_login(stored.login, user, stored.meta));
	PG_RETURN_BOOL(true);
}

PG_FUNCTION_INFO_V1(quorum_login_rotate);
Datum
quorum_login_rotate(PG_FUNCTION_ARGS)
{
	return sql_call_with_secret(login_rotate, fcinfo,
								"SELECT quorum.login_rotate(...)");
}

/* login_set_quota(name, bytes): NULL lifts it */
PG_FUNCTION_INFO_V1(quorum_login_set_quota);
Datum
quorum_login_set_quota(PG_FUNCTION_ARGS)
{
	int64		quota = PG_ARGISNULL(1) ? 0 : PG_GETARG_INT64(1);
	Stored		stored;

	if (!PG_ARGISNULL(1) && quota <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a quota must be greater than zero"),
				 errhint("NULL lifts the quota.")));
	do
	{
		stored = begin_login(fcinfo, "login_set_quota");
		require_login(stored.login);
		if (stored.login->quota == quota)
			PG_RETURN_BOOL(false);
		if (stored.meta->format < APPLICATION_CLUSTER_VERSION)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("not_supported"),
					 errmsg("a role cannot have a quota until all members are upgraded"),
					 errdetail("The cluster version is %u.", stored.meta->format)));
		if (quota > 0 && policy_counted_prefixes(stored.login) == NIL)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("not_supported"),
					 errmsg("role \"%s\" has no prefix that a quota could limit",
							stored.login->name),
					 errhint("Give it a prefix that does not begin with " PREFIX_PLACEHOLDER ".")));
		stored.login->quota = quota;
		stored.login->imported = false;
		stored.login->n_prefixes = 0;	/* they stay */
	} while (!sql_change_login(stored.login, NULL, stored.meta));
	PG_RETURN_BOOL(true);
}

/* login_drop(name): false if there was none */
PG_FUNCTION_INFO_V1(quorum_login_drop);
Datum
quorum_login_drop(PG_FUNCTION_ARGS)
{
	Stored		stored = begin_login(fcinfo, "login_drop");
	Quorum__Login *login = stored.login;
	bool		existed = login->privileges != LOGIN_DROPPED;
	Quorum__Command *command;

	/* what an import has dropped, another one could bring back */
	if (!existed && !login->imported)
		PG_RETURN_BOOL(false);
	login->revocation = stored.next_stamp;
	login->imported = false;
	login->privileges = QUORUM__LOGIN__PRIVILEGES__DROPPED;
	login->quota = 0;
	policy_set_only_verifier(login, "");
	/* a member that misses the drop must not give them to a later role */
	for (size_t i = 0; i < login->n_prefixes; i++)
		login->prefixes[i]->origin = PREFIX_RESET;
	for (size_t i = 0; i < login->n_settings; i++)
		login->settings[i]->origin = PREFIX_RESET;
	command = sql_command(&login->base);
	if (stored.meta->format >= APPLICATION_CLUSTER_VERSION)
		command->user_for_login = sql_user_for_login();
	(void) sql_execute(command);
	/* at once, or the next login_set() would adopt them from the old role */
	if (login->n_prefixes > 0)
		(void) logins_apply();
	PG_RETURN_BOOL(existed);
}

/* End the passwords of a name.  False: its login has changed meanwhile. */
static bool
end_passwords(const Stored *stored)
{
	Etcdserverpb__AuthUserChangePasswordRequest request =
		ETCDSERVERPB__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
	Quorum__Login *login = stored->login;
	bool		has_verifier = login->verifier[0] != '\0';

	request.name = login->name;
	if (stored->user != NULL && stored->user->password.len > 0 &&
		(stored->user->application == NULL || !has_verifier))
		(void) sql_execute(sql_command(&request.base));
	if (!has_verifier)
		return true;
	policy_set_only_verifier(login, password_unknown_verifier());
	login->imported = false;
	return sql_change_login(login, NULL, stored->meta);
}

/* login_revoke(name) */
PG_FUNCTION_INFO_V1(quorum_login_revoke);
Datum
quorum_login_revoke(PG_FUNCTION_ARGS)
{
	Stored		stored = begin_login(fcinfo, "login_revoke");
	Quorum__Revocation revocation = QUORUM__REVOCATION__INIT;

	revocation.name = stored.login->name;
	revocation.stamp = stored.next_stamp;
	if (revocation.name[0] == '\0' ||
		strncmp(revocation.name, "quorum_", strlen("quorum_")) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"%s\" is not the name of a client", revocation.name)));
	/* first, or a session that ends could log in again */
	while (!end_passwords(&stored))
		stored = begin_login(fcinfo, "login_revoke");
	(void) sql_execute(sql_command(&revocation.base));
	PG_RETURN_BOOL(true);
}

/* login_revocations(): name, revoked_at */
PG_FUNCTION_INFO_V1(quorum_login_revocations);
Datum
quorum_login_revocations(PG_FUNCTION_ARGS)
{
	Relation	store;
	List	   *revocations;
	ListCell   *cell;
	SqlRowSink	sink;

	require_superuser();
	store = sql_begin_import_read(true);
	revocations = policy_read_revocations(store);
	sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, revocations)
	{
		const Quorum__Revocation *revocation = lfirst(cell);
		bool		isnull[2] = {0};
		Datum		values[2];

		values[0] = CStringGetTextDatum(revocation->name);
		values[1] = TimestampTzGetDatum(time_t_to_timestamptz(0) +
										revocation->stamp);
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* logins(): name, privileges, method */
PG_FUNCTION_INFO_V1(quorum_logins);
Datum
quorum_logins(PG_FUNCTION_ARGS)
{
	Relation	store;
	List	   *logins;
	ListCell   *cell;
	SqlRowSink	sink;

	require_superuser();
	store = sql_begin_import_read(true);
	logins = policy_read_logins(store);
	sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		bool		isnull[3] = {0};
		Datum		values[3];

		if (login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED)
			continue;
		values[0] = CStringGetTextDatum(login->name);
		values[1] = CStringGetTextDatum(logins_privileges_name(login->privileges));
		values[2] = CStringGetTextDatum(login->verifier[0] != '\0' ?
										"password" : "certificate");
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

static Datum
user_name_of(const Quorum__Login *login, bool second_name)
{
	return CStringGetTextDatum(second_name ? policy_second_name(login->name) :
							   login->name);
}

/* login_user_names(): name, user_name, next_user_name */
PG_FUNCTION_INFO_V1(quorum_login_user_names);
Datum
quorum_login_user_names(PG_FUNCTION_ARGS)
{
	Relation	store;
	List	   *logins;
	ListCell   *cell;
	SqlRowSink	sink;

	require_superuser();
	store = sql_begin_import_read(true);
	logins = policy_read_logins(store);
	sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		bool		isnull[3] = {false, false, login->next_verifier[0] == '\0'};
		Datum		values[3];

		if (login->privileges == LOGIN_DROPPED)
			continue;
		values[0] = CStringGetTextDatum(login->name);
		values[1] = user_name_of(login, login->uses_second_name);
		values[2] = user_name_of(login, !login->uses_second_name);
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* login_quotas(): name, bytes, has_effect */
PG_FUNCTION_INFO_V1(quorum_login_quotas);
Datum
quorum_login_quotas(PG_FUNCTION_ARGS)
{
	Relation	store;
	List	   *logins;
	ListCell   *cell;
	SqlRowSink	sink;

	require_superuser();
	store = sql_begin_import_read(true);
	logins = policy_read_logins(store);
	sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		bool		isnull[3] = {0};
		Datum		values[3];

		if (login->privileges == LOGIN_DROPPED || login->quota <= 0)
			continue;
		values[0] = CStringGetTextDatum(login->name);
		values[1] = Int64GetDatum(login->quota);
		values[2] = BoolGetDatum(policy_counted_prefixes(login) != NIL);
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* apply_logins(): false if a role does not follow its login */
PG_FUNCTION_INFO_V1(quorum_apply_logins);
Datum
quorum_apply_logins(PG_FUNCTION_ARGS)
{
	require_superuser();
	sql_require_member();
	role_prefix_recheck_at_commit();
	PG_RETURN_BOOL(logins_apply());
}

/* Wait for the logins worker, at most for the request timeout */
static List *
await_logins(void)
{
	ClockTime	deadline = clock_plus_ms(clock_now(), setting_request_timeout);
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum login problems",
												  ALLOCSET_DEFAULT_SIZES);

	for (;;)
	{
		MemoryContext old_context = MemoryContextSwitchTo(context);
		List	   *problems;
		bool		pending;

		AcceptInvalidationMessages();
		problems = logins_problems(&pending);
		MemoryContextSwitchTo(old_context);
		if (!pending || clock_now() >= deadline)
			return problems;
		MemoryContextReset(context);
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 POLL_MS, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* Does one of these URLs take clients without a certificate? */
static bool
asks_no_certificate(const char *setting)
{
	ClientUrl	urls[URLS_MAX];
	const char *problem;
	int			count = urls_parse(setting, urls, &problem);

	for (int i = 0; i < count; i++)
	{
		if (!urls[i].tls || setting_trusted_ca_file[0] == '\0')
			return true;
	}
	return false;
}

/* login_problems(): name, problem */
PG_FUNCTION_INFO_V1(quorum_login_problems);
Datum
quorum_login_problems(PG_FUNCTION_ARGS)
{
	Relation	store = sql_begin_import_read(false);
	StoreAuthState auth = store_auth_state(store);
	bool		has_users = auth.is_strict || (auth.enabled && !setting_anonymous);
	LoginProblem anonymous = {NULL, "anonymous"};
	List	   *problems;
	ListCell   *cell;
	SqlRowSink	sink;

	sql_end_read(store);
	problems = await_logins();
	if (!has_users && (asks_no_certificate(setting_listen_client_urls) ||
					   asks_no_certificate(setting_listen_client_http_urls)))
		problems = lappend(problems, &anonymous);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, problems)
	{
		const LoginProblem *item = lfirst(cell);
		bool		isnull[2] = {item->name == NULL, false};
		Datum		values[2];

		values[0] = isnull[0] ? (Datum) 0 : CStringGetTextDatum(item->name);
		values[1] = CStringGetTextDatum(item->problem);
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}
