/*-------------------------------------------------------------------------
 *
 * jsonb_tree.h
 *	  Builds the trees that JsonbValueToJsonb() takes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/jsonb_tree.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_JSONB_TREE_H
#define PGQ_JSONB_TREE_H

#include <protobuf-c/protobuf-c.h>

#include "utils/jsonb.h"

/*
 * The values are in the current memory context, and point to the strings that
 * they were given.
 */
extern JsonbValue jsonb_tree_string(const char *text, size_t len);
extern JsonbValue jsonb_tree_bool(bool value);
extern JsonbValue jsonb_tree_base64(ProtobufCBinaryData bytes);

/* The caller fills in the elements */
extern JsonbValue jsonb_tree_array(size_t n);

/* An empty object, with room for so many pairs.  Their names must differ. */
extern JsonbValue jsonb_tree_object(int room);
extern void jsonb_tree_add(JsonbValue *object, const char *name,
						   JsonbValue value);

/*
 * A message in the style PBJSON_WIRE.  Its fields may be messages, bytes,
 * booleans and integers of 64 bits, as those of etcd's responses for keys are.
 */
extern JsonbValue jsonb_tree_of_message(const ProtobufCMessage *message);

#endif							/* PGQ_JSONB_TREE_H */
