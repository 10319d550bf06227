/*-------------------------------------------------------------------------
 *
 * keys.c
 *	  Numbered keys in the requests and answers of etcd's API.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/keys.c
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "grpc.h"

void
add_key(Bytes *message, int field, int64_t number)
{
	size_t		start = begin_field(message, field);
	char		key[KEY_SIZE];

	if (options.name != NULL)
	{
		append(message, options.name, strlen(options.name));
		append(message, "/", 1);
	}
	format_key(key, number);
	append(message, key, KEY_SIZE);
	end_field(message, start);
}

void
add_put(Bytes *message, int64_t number)
{
	add_key(message, 1, number);
	add_bytes(message, 2, random_value(options.size), options.size);
}

void
add_put_on_success(Bytes *txn, int64_t number)
{
	size_t		op = begin_field(txn, 2);
	size_t		put = begin_field(txn, 2);

	add_put(txn, number);
	end_field(txn, put);
	end_field(txn, op);
}

void
expect_keys(Slice answer, int expected)
{
	Slice		kv;

	while (next_of(&answer, 2, &kv))
		expected -= bytes_of(kv, 5).len == (size_t) options.size;
	if (expected != 0)
		fail("range", "keys are missing, or their values have another size");
}

int64_t
revision_of(Slice answer)
{
	return (int64_t) number_of(bytes_of(answer, 1), 3);
}
