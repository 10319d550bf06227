/*-------------------------------------------------------------------------
 *
 * keys_snapshot.c
 *	  The state of the store that a query reads through quorum.keys.
 *
 * All scans of a query share one snapshot.  It consists of the revision of the
 * first read, and of the writes that were pending when the query began.  So a
 * query does not see its own writes, and no savepoint that a cursor survives
 * can take back what the cursor sees.
 *
 * Each scan of a proxy is a statement of its own on the member.  That statement
 * first stores the proxy's snapshot in a setting.  The member completes the
 * snapshot there, and the last row of the statement returns it.  Anybody can
 * change the setting, so no other statement obeys it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "declarations/table_privilege.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/commit/guarded.h"
#include "sql/keys/keys.h"
#include "sql/commit/pending.h"

/* Lives in the memory of its query */
typedef struct QuerySnapshot
{
	dlist_node	node;
	EState	   *estate;
	MemoryContextCallback at_end;
	KeysSnapshot snapshot;
} QuerySnapshot;

static dlist_head queries = DLIST_STATIC_INIT(queries);

static void
forget_query(void *arg)
{
	dlist_delete(&((QuerySnapshot *) arg)->node);
}

/* The snapshot of a query.  The first call creates it. */
KeysSnapshot *
keys_snapshot_of(EState *estate)
{
	QuerySnapshot *query;
	dlist_iter	iter;

	/* the recheck of a concurrently updated row has an EState of its own */
	while (estate->es_epq_active != NULL)
		estate = estate->es_epq_active->parentestate;
	dlist_foreach(iter, &queries)
	{
		query = dlist_container(QuerySnapshot, node, iter.cur);
		if (query->estate == estate)
			return &query->snapshot;
	}

	query = MemoryContextAllocZero(estate->es_query_cxt, sizeof(*query));
	query->estate = estate;
	query->snapshot.context = estate->es_query_cxt;
	/* only its member knows how many writes a proxy has pending */
	query->snapshot.writes = proxy_in_transaction() ? PG_INT64_MAX :
		pending_writes();
	query->at_end.func = forget_query;
	query->at_end.arg = query;
	MemoryContextRegisterResetCallback(estate->es_query_cxt, &query->at_end);
	dlist_push_head(&queries, &query->node);
	return &query->snapshot;
}

char *
keys_snapshot_text(const KeysSnapshot *snapshot)
{
	return psprintf(INT64_FORMAT " " INT64_FORMAT, snapshot->revision,
					snapshot->writes);
}

KeysSnapshot
keys_snapshot_parse(const char *text)
{
	KeysSnapshot snapshot = {0};
	char	   *end;

	snapshot.revision = strtoi64(text, &end, 10);
	snapshot.writes = strtoi64(end, &end, 10);
	if (*end != '\0' || snapshot.revision < 0 || snapshot.writes < 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for parameter \"%s\": \"%s\"",
						KEYS_SNAPSHOT_SETTING, text)));
	return snapshot;
}

/*
 * Does this scan belong to the statement of a proxy?  A user can imitate it.
 * That must not make a function, a view or a policy read an old state.  So only
 * a scan counts that the statement itself names.  ERROR 42501 unless its role
 * may read all old versions anyway.
 */
static bool
is_scan_of_proxy(const ScanState *node)
{
	const EState *estate = node->ps.state;
	Relation	keys = node->ss_currentRelation;
	ListCell   *cell;

	if (setting_keys_snapshot[0] == '\0' || estate->es_sourceText == NULL ||
		strncmp(estate->es_sourceText, KEYS_SNAPSHOT_ROW,
				strlen(KEYS_SNAPSHOT_ROW)) != 0 ||
		estate->es_plannedstmt->commandType != CMD_SELECT ||
		GetUserId() != GetOuterUserId())
		return false;
	foreach(cell, estate->es_range_table)
	{
		Oid			relid = lfirst_node(RangeTblEntry, cell)->relid;

		if (OidIsValid(relid) && relid != RelationGetRelid(keys))
			return false;
	}
	if (!table_is_granted(get_relname_relid("mvcc", RelationGetNamespace(keys)),
						  GetUserId(), ACL_SELECT))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, "mvcc");
	return true;
}

/* Before a read of a member: use the snapshot that a proxy has sent, if any */
void
keys_snapshot_adopt(KeysSnapshot *snapshot, const ScanState *node)
{
	KeysSnapshot sent;

	if (snapshot->revision != 0 || !is_scan_of_proxy(node))
		return;
	snapshot->of_proxy = true;
	sent = keys_snapshot_parse(setting_keys_snapshot);
	if (sent.revision != 0)
		sql_end_read(guarded_begin_read(sent.revision, false, -1));
	snapshot->writes = Min(snapshot->writes, sent.writes);
	if (sent.revision != 0)
		keys_snapshot_fix(snapshot, sent.revision);
}

/* Before a read: use the revision of the transaction, if it has one */
void
keys_snapshot_repeat(KeysSnapshot *snapshot)
{
	if (snapshot->revision == 0 && !snapshot->of_proxy &&
		IsolationUsesXactSnapshot())
		snapshot->revision = snapshot_revision();
}

/*
 * Must the next read wait for a read barrier?  A change that read an old state
 * would miss keys.  A proxy decides for itself.
 */
bool
keys_snapshot_needs_barrier(const KeysSnapshot *snapshot)
{
	return snapshot->revision == 0 && !snapshot->of_proxy &&
		(snapshot->for_change || snapshot->locks ||
		 setting_keys_consistency == KEYS_LINEARIZABLE);
}

/* After a read of a member: if it was the first, keep its revision */
void
keys_snapshot_fix(KeysSnapshot *snapshot, int64 revision)
{
	if (snapshot->revision != 0)
		return;
	snapshot->revision = revision;
	if (snapshot->of_proxy)
		(void) set_config_option(KEYS_SNAPSHOT_SETTING,
								 keys_snapshot_text(snapshot), PGC_USERSET,
								 PGC_S_SESSION, GUC_ACTION_LOCAL, true, 0,
								 false);
}
