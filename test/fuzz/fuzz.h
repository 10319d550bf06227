/*-------------------------------------------------------------------------
 *
 * fuzz.h
 *	  Shared declarations of the fuzz targets.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FUZZ_H
#define PGQ_FUZZ_H

#include "utils/numeric.h"

#include <protobuf-c/protobuf-c.h>

#include "util/clock.h"

/* The current time, for the code under test */
extern ClockTime fuzz_now;

/* Bytes in all memory contexts now, and the maximum since this was last set */
extern Size fuzz_memory_used;
extern Size fuzz_memory_peak;

/* Make check_stack_depth() measure the stack from the caller's frame */
extern void fuzz_stack_begins(void);

/* Convert a JSON number; ERROR if numeric cannot hold it */
extern Numeric fuzz_numeric(const char *token);

/* Fuzz target: decode the bytes as a message of each type */
extern void fuzz_all_messages(const uint8 *data, size_t len);

/* Fuzz target: the first byte selects a message, the rest is its JSON */
extern void fuzz_json(const uint8 *data, size_t len);

/*
 * Number of inputs of that target that were valid JSON of the message, in at
 * least one style
 */
extern uint64 fuzz_json_accepted;

/*
 * Check that a decoded message can be written as JSON and that the JSON is
 * complete
 */
extern void fuzz_json_of(const ProtobufCMessage *message);

/*
 * Generate an input for the JSON target; below(n) returns a random number
 * below n
 */
extern size_t fuzz_json_make(uint32 (*below) (uint32 n), uint8 *input,
							 size_t size);

/*
 * Messages by number: all requests of etcd's services, all responses, and one
 * message with every type of field
 */
extern unsigned fuzz_message_count(void);
extern const ProtobufCMessageDescriptor *fuzz_message(unsigned which);

/* Fuzz target: write, read and damage a bbolt database; and its generator */
extern void fuzz_bolt(const uint8 *data, size_t len);
extern size_t fuzz_bolt_make(uint32 (*below) (uint32 n), uint8 *input,
							 size_t size);

/* Call this once in each process */
extern void fuzz_services_init(void);

/* Set the input that determines what the services do */
extern void fuzz_services_seed(const uint8 *data, size_t len);

#endif							/* PGQ_FUZZ_H */
