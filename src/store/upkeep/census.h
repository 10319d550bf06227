/*-------------------------------------------------------------------------
 *
 * census.h
 *	  What the keys of each application take of the store.
 *
 * Only the writer may call these, also while a batch is half applied.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/census.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_CENSUS_H
#define PGQ_STORE_CENSUS_H

#include "store/mvcc/encoding.h"
#include "store/upkeep/ledger.h"
#include "store/writer.h"

/* A version counts with its key, its value, and so many bytes */
#define VERSION_OVERHEAD		64

/* A login that has a prefix */
typedef struct CensusRole
{
	char	   *name;
	int64		quota;			/* 0: none */
	List	   *prefixes;		/* see policy_counted_prefixes() */
} CensusRole;

typedef struct Holding
{
	int64		keys;
	int64		bytes;
	int64		growth;			/* see ledger_growth() */
} Holding;

typedef struct Census Census;

extern Census *store_census(Store *store);

/* Notice changes of the logins.  The ledger has new prefixes after a count. */
extern void census_follow_logins(Census *census, Relation tree);

/* Count at most so many versions, outside of a batch; as store_compact_slice() */
extern StoreCompaction census_step(Census *census, Relation tree, int versions);

/* If not, the ledger may lack prefixes and keys */
extern bool census_is_complete(const Census *census);

/* The bytes of all versions that were added since the store was opened */
extern uint64 census_added(const Census *census);

/* These last until the next call that may change the census */
extern Ledger *census_ledger(const Census *census);
extern const List *census_roles(const Census *census);
extern Holding census_holding(const Census *census, const CensusRole *role);

/* For the other files of the writer */
extern Census *census_create(Store *store);
extern void census_begin_count(Census *census);
extern void census_forget(Census *census);
extern void census_add(Census *census, const KeyVersion *version);
extern void census_remove(Census *census, const TreeKey *key, uint32 bytes);

/* The bytes of the item that a scan has just returned; decodes it too */
struct VersionScan;
extern uint32 census_measure(struct VersionScan *scan, const TreeItem *item,
							 KeyVersion *version);

#endif							/* PGQ_STORE_CENSUS_H */
