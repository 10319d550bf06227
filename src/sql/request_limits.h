/*-------------------------------------------------------------------------
 *
 * request_limits.h
 *	  Refuse a request that is too large, before memory is spent on it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/request_limits.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_REQUEST_LIMITS_H
#define PGQ_REQUEST_LIMITS_H

#include "sql/sql.h"

/* The length of a text or bytea, which is neither fetched nor decompressed */
extern size_t sql_datum_length(Datum datum);

/* Its first max_len bytes, or all.  The rest is not decompressed. */
extern ProtobufCBinaryData sql_datum_head(Datum datum, size_t max_len);

/* sql_arg_value() for a value that is not sent now, and so can have any size */
extern ProtobufCBinaryData sql_arg_unlimited_value(FunctionCallInfo fcinfo,
												   int argno, SqlForm form);

/*
 * Unpack a valid message that can contain a transaction, into the current
 * memory context.  ERROR 54000 instead if it has more comparisons and
 * operations than a transaction may have with all its nested ones.
 */
extern void *sql_unpack_request(const ProtobufCMessageDescriptor *descriptor,
								ProtobufCBinaryData packed);

/* The number of those comparisons and operations, or the same ERROR */
extern size_t sql_count_txn_parts(const ProtobufCMessageDescriptor *descriptor,
								  ProtobufCBinaryData packed);

/* ERROR 54000 if no request can contain this many bytes */
extern void sql_check_request_bytes(size_t bytes);

#endif							/* PGQ_REQUEST_LIMITS_H */
