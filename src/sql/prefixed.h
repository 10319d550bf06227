/*-------------------------------------------------------------------------
 *
 * prefixed.h
 *	  What takes more than to add quorum.prefix to an argument.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/prefixed.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_PREFIXED_H
#define PGQ_SQL_PREFIXED_H

#include "settings/prefix.h"
#include "sql/sql.h"

/*
 * sql_arg_key() and sql_arg_range() without the prefix: for the parts of a
 * transaction, which get it when they are executed, and for permissions
 */
extern ProtobufCBinaryData sql_arg_plain_key(FunctionCallInfo fcinfo,
											 int argno);
extern void sql_arg_plain_range(FunctionCallInfo fcinfo, int key_argno,
								int end_argno, ProtobufCBinaryData *key,
								ProtobufCBinaryData *range_end);

/* These change all keys of a transaction, and of its response, in place */
extern void prefix_add_to_txn(ProtobufCBinaryData prefix,
							  Etcdserverpb__TxnRequest *txn);
extern void prefix_remove_from_txn(ProtobufCBinaryData prefix,
								   Etcdserverpb__TxnResponse *txn);

/*
 * A lease belongs to the prefixes of its keys.  Has this one keys, but none
 * with the session's prefix?  Reads this member's state.
 */
extern bool prefix_hides_lease(int64 id);

/* ERROR unless all keys of the lease have the session's prefix; linearizable */
extern void prefix_require_whole_lease(int64 id);

#endif							/* PGQ_SQL_PREFIXED_H */
