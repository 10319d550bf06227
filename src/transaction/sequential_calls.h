/*-------------------------------------------------------------------------
 *
 * sequential_calls.h
 *	  The calls of put_sequential() that wait for the commit.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/sequential_calls.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SEQUENTIAL_CALLS_H
#define PGQ_SEQUENTIAL_CALLS_H

#include "utils/relcache.h"

#include "command.pb-c.h"

/*
 * Keep a call that the trial has accepted as its write with this number.  ERROR
 * if the cluster version is too low.
 */
extern void sequential_calls_add(Relation store,
								 const Quorum__PutSequentialRequest *request,
								 int64 write);

/* Their number, and the bytes of their prefixes and values */
extern int	sequential_calls_count(void);
extern size_t sequential_calls_bytes(void);

/*
 * Forget all but the first ones, at the end of a subtransaction or
 * transaction
 */
extern void sequential_calls_truncate(int count);

/* ERROR if a range may get the key of a call among the first "writes" writes */
extern void sequential_calls_check_range(ProtobufCBinaryData key,
										 ProtobufCBinaryData range_end,
										 int64 writes);

/* The same for all ranges of a valid command, and all calls */
extern void sequential_calls_check_command(const Quorum__Command *command);

/* Add the calls to the command of the commit. */
extern void sequential_calls_attach(Quorum__Command *command);

#endif							/* PGQ_SEQUENTIAL_CALLS_H */
