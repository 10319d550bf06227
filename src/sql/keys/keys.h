/*-------------------------------------------------------------------------
 *
 * keys.h
 *	  The foreign table quorum.keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_KEYS_H
#define PGQ_SQL_KEYS_H

#include "foreign/fdwapi.h"
#include "nodes/extensible.h"

#include "member/rows/row_locks.h"
#include "store/store.h"

/* The columns of quorum.keys, by attribute number */
typedef enum KeysColumn
{
	KEYS_KEY = 1,
	KEYS_VALUE,
	KEYS_VALUE_JSON,
	KEYS_CREATE_REVISION,
	KEYS_MOD_REVISION,
	KEYS_VERSION,
	KEYS_LEASE,
	KEYS_KEY_BYTES,
	KEYS_VALUE_BYTES
} KeysColumn;

#define KEYS_COLUMNS			KEYS_VALUE_BYTES

/*
 * A condition that limits which keys must be read: the key compared with an
 * expression that does not depend on the table.  KEYS_ANY compares it with the
 * elements of an array.
 */
typedef enum KeysCondition
{
	KEYS_LESS,
	KEYS_LESS_EQUAL,
	KEYS_EQUAL,
	KEYS_GREATER_EQUAL,
	KEYS_GREATER,
	KEYS_STARTS_WITH,
	KEYS_LIKE,
	KEYS_REGEX,
	KEYS_ANY
} KeysCondition;

/* Added to a condition: its operand is an array, of which one element will do */
#define KEYS_EACH				0x100

/* The keys from start to before end.  An empty end is none. */
typedef struct KeysRange
{
	ProtobufCBinaryData start;
	ProtobufCBinaryData end;
} KeysRange;

/*
 * ForeignScan.fdw_private contains these lists and values.  The expressions of
 * the conditions are in fdw_exprs, in the same order.
 *
 * All conditions of a list must hold.  Each is an Integer with a KeysCondition,
 * or for an OR a List of such lists.
 */
enum
{
	KEYS_PRIVATE_CONDITIONS,
	KEYS_PRIVATE_COLUMNS,		/* integers, columns that are needed */
	KEYS_PRIVATE_BYTE_ORDER,	/* see keys_scan.c */
	KEYS_PRIVATE_TEXT,			/* the conditions for EXPLAIN */
	KEYS_PRIVATE_FIRST_FETCH,	/* rows that a proxy fetches first; 0: all */
	KEYS_PRIVATE_UPCOMING,		/* parameter of keys_readahead.c, or -1 */
	KEYS_PRIVATE_DESCENDING
};

/*
 * The node of keys_readahead.c has such a list in custom_private for each scan,
 * and the operands of the conditions in custom_exprs.  A direct scan is the
 * inner side of a loop, so each row computes its operands.
 */
enum
{
	KEYS_AHEAD_PARAM,			/* KEYS_PRIVATE_UPCOMING of the scan */
	KEYS_AHEAD_CONDITIONS,
	KEYS_AHEAD_DIRECT
};

/* A row lock that a proxy takes with the statement that reads the row */
typedef struct KeysClaim
{
	bool		shared;
	bool		wait;
	bool		always_reads;	/* the newest row, even without the lock */
	int64		number;			/* the result; -1: it would have to wait */
} KeysClaim;

/* The state of the store that all scans of one query read */
typedef struct KeysSnapshot
{
	int64		revision;		/* of the first read; 0 before */
	int64		writes;			/* how many pending writes are visible */
	bool		of_proxy;		/* on a member: a proxy has sent it */
	bool		for_change;		/* the query changes quorum.keys */
	bool		locks;			/* it has FOR UPDATE or the like on it */
	KeysClaim  *claim;			/* comes before the only read; can be NULL */
	List	   *scans;			/* KeysScan */
	MemoryContext context;		/* of the query */
	struct seen_rows_hash *seen_rows;	/* keys_ctid.c */
} KeysSnapshot;

/* The setting in which a proxy and its member exchange a snapshot */
#define KEYS_SNAPSHOT_SETTING	"pg_quorum.keys_snapshot"

/* The beginning of a row that has a snapshot instead of a key */
#define KEYS_SNAPSHOT_ROW \
	"SELECT NULL::bytea, NULL::bytea, NULL::int8, NULL::int8, NULL::int8, NULL::int8, "

/* keys_snapshot.c */
extern KeysSnapshot *keys_snapshot_of(EState *estate);
extern void keys_snapshot_adopt(KeysSnapshot *snapshot, const ScanState *node);
extern void keys_snapshot_repeat(KeysSnapshot *snapshot);
extern bool keys_snapshot_needs_barrier(const KeysSnapshot *snapshot);
extern void keys_snapshot_fix(KeysSnapshot *snapshot, int64 revision);
extern char *keys_snapshot_text(const KeysSnapshot *snapshot);
extern KeysSnapshot keys_snapshot_parse(const char *text);

/* Expected part of the keys in a range about which nothing is known */
#define KEYS_RANGE_SELECTIVITY	0.005

/*
 * keys_estimate.c: the number of keys in a range from keys_request_range().
 * Without look, it is only a guess.  With look, a proxy takes a
 * round trip, and raises the errors of a read.
 */
extern double keys_estimate(const Etcdserverpb__RangeRequest *range, bool look);

/*
 * keys_upsert.c: call it for a query with ON CONFLICT before it is planned.
 * The planner would look for a unique index of quorum.keys.
 */
extern void keys_prepare_on_conflict(Query *query);

/* keys_repeat.c: call it for a new plan that may change quorum.keys */
extern void keys_prepare_repeat(PlannedStmt *statement);

/*
 * keys_lock.c.  keys_plan_locks() is called for each scan that is planned.
 * keys_claim() is row_locks_acquire(), if the cluster has row locks.
 */
extern void keys_plan_locks(PlannerInfo *root, Index relid);
extern void keys_refetch(EState *estate, ExecRowMark *mark, Datum copy,
						 TupleTableSlot *row, bool *updated);
extern bool keys_claim(const RowLockList *rows, int options);

/*
 * keys_ctid.c
 *
 * keys_ctid() takes the columns of a row.  keys_set_unique_ctid() raises 0A000
 * if the query has read another row with the same ctid.  So does
 * keys_check_system_columns() if a result of pull_varattnos() has a column that
 * keys lack.  keys_check_ctid_range() is called for each planned scan.
 */
extern ItemPointerData keys_ctid(const Datum *values);
extern void keys_set_unique_ctid(KeysSnapshot *snapshot, TupleTableSlot *slot);
extern void keys_check_system_columns(const Bitmapset *columns);
extern void keys_check_ctid_range(PlannerInfo *root, RelOptInfo *rel);

/*
 * keys_ddl.c
 *
 * Before a utility statement, keys_check_ddl() refuses what quorum.keys cannot
 * have, and keys_constrained_by() returns the table that may get a constraint,
 * or NULL.  Pass that to keys_refuse_constraints() afterwards.
 */
extern void keys_check_ddl(Node *statement);
extern RangeVar *keys_constrained_by(Node *statement);
extern void keys_refuse_constraints(const RangeVar *altered);

/* keys_ddl.c: ERROR if LOCK TABLE of this table is meant for quorum.keys too */
extern void keys_check_table_lock(Oid table, bool with_children);

/* keys_modify.c: ERROR 0A000 */
extern void keys_refuse(const char *what, const char *hint);

/* keys_count.c */
extern void keys_add_count_path(PlannerInfo *root, UpperRelationKind stage,
								RelOptInfo *input, RelOptInfo *output,
								void *extra);

/*
 * keys_alternatives.c: the condition for an OR or ANY that limits the key, or
 * NULL.  Appends its operands to *values.
 */
extern Node *keys_match_alternatives(PlannerInfo *root, Node *clause,
									 Index relid, List **values);

/* keys_plan.c */
extern bool keys_match_clause(PlannerInfo *root, Node *clause, Index relid,
							  KeysCondition *condition, Expr **value);
extern bool keys_range_is_exact(PlannerInfo *root, const RelOptInfo *rel);
extern bool keys_is_table(Oid table);
extern void keys_require_table(Oid table);
extern bool keys_is_bytes(const Expr *value);
extern void keys_get_rel_size(PlannerInfo *root, RelOptInfo *rel, Oid table);
extern void keys_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid table);
extern ForeignScan *keys_get_plan(PlannerInfo *root, RelOptInfo *rel, Oid table,
								  ForeignPath *path, List *tlist,
								  List *clauses, Plan *outer_plan);

/*
 * keys_range.c
 *
 * A range begins as all zeroes.  keys_narrow_range() applies a condition other
 * than KEYS_ANY; the range can then point into the operand.  At the end,
 * keys_request_range() gives it etcd's form.  Both return false if no key can
 * be in the range.
 */
extern bool keys_narrow_range(KeysRange *range, KeysCondition condition,
							  Datum operand);
extern bool keys_request_range(KeysRange range,
							   Etcdserverpb__RangeRequest *request);

/* keys_readahead.c */
extern const CustomScanMethods keys_read_ahead_methods;

/*
 * keys_readahead_plan.c
 *
 * keys_may_read_ahead(): would it be harmless to compute rows of a join that
 * the query never needs?  Call it before the query is planned.
 * keys_add_read_ahead() changes the plan of such a query in place.
 */
extern bool keys_may_read_ahead(Query *query);
extern void keys_add_read_ahead(PlannedStmt *statement, int cursor_options);

/* keys_scan.c */
extern void keys_begin(ForeignScanState *node, int eflags);
extern TupleTableSlot *keys_iterate(ForeignScanState *node);
extern void keys_rescan(ForeignScanState *node);
extern void keys_end(ForeignScanState *node);
extern void keys_explain(ForeignScanState *node, struct ExplainState *es);

#endif							/* PGQ_SQL_KEYS_H */
