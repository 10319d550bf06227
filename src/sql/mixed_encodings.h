/*-------------------------------------------------------------------------
 *
 * mixed_encodings.h
 *	  Refuses text that would mean something else on other members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/mixed_encodings.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_MIXED_ENCODINGS_H
#define PGQ_SQL_MIXED_ENCODINGS_H

#include "fmgr.h"

#include "util/bytes.h"

/* Is all but ASCII ambiguous on this member, whose store has this encoding? */
extern bool text_is_only_ascii(int encoding);

/* Would these bytes be other text here than on other members? */
extern bool text_is_ambiguous(ProtobufCBinaryData bytes);

/* Are they valid text of this database, and not ambiguous? */
extern bool text_is_readable(ProtobufCBinaryData bytes);

/* ERROR 22P05 if they are ambiguous */
extern void text_require_unambiguous(ProtobufCBinaryData bytes);

/* The same for the bytes of an argument, unless that is a bytea */
extern void text_check_argument(FunctionCallInfo fcinfo, int argno,
								ProtobufCBinaryData bytes);

/* The same for JSON, in which an escape can stand for any character */
extern void text_check_json(const char *json);

#endif							/* PGQ_SQL_MIXED_ENCODINGS_H */
