/*-------------------------------------------------------------------------
 *
 * json.c
 *	  Fuzz target for JSON contents: arbitrary bytes as JSON of any message.
 *
 * An accepted message, written as JSON and read again, must be the same
 * message.  A refusal must be an error with a message that blames the client's
 * input.  In both cases the memory used must be proportional to the length of
 * the input, and none may be left over.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/fuzz/json.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "json/pbjson.h"
#include "util/pbmem.h"

#include "fuzz.h"

#undef fprintf

/*
 * Memory that reading may use: for each byte of input, and in addition.  A
 * single byte can start an array, so the first number is not small.  The
 * second one allows for one number of the greatest length that numeric
 * supports.
 */
#define BYTE_COST	256
#define BASE_COST	(192 * 1024)

/* Nesting up to which json_try_parse() must accept what we write */
#define TRIED_NESTING	500

uint64		fuzz_json_accepted;

typedef struct Bytes
{
	char	   *data;
	size_t		len;
} Bytes;

static void
fail(const char *what, Bytes json)
{
	fprintf(stderr, "%s: %.*s\n", what, (int) Min(json.len, 1000), json.data);
	abort();
}

static Bytes
pack(const ProtobufCMessage *message)
{
	Bytes		packed;

	packed.data = pb_pack(message, &packed.len);
	return packed;
}

static bool
same_bytes(Bytes a, Bytes b)
{
	return a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

/* An error must have a message and must not be an internal error */
static void
check_error(Bytes json)
{
	ErrorData  *error = CopyErrorData();
	int			class = ERRCODE_TO_CATEGORY(error->sqlerrcode);

	FlushErrorState();
	if (class != ERRCODE_TO_CATEGORY(ERRCODE_DATA_EXCEPTION) &&
		class != ERRCODE_TO_CATEGORY(ERRCODE_PROGRAM_LIMIT_EXCEEDED))
		fail(error->message, json);
	if (error->message == NULL || error->message[0] == '\0')
		fail("an error without a message", json);
}

/* Read JSON; NULL if it is refused */
static ProtobufCMessage *
read_json(const ProtobufCMessageDescriptor *descriptor, Bytes json,
		  PbJsonStyle style)
{
	MemoryContext context = CurrentMemoryContext;
	ProtobufCMessage *volatile message = NULL;

	PG_TRY();
	{
		message = pbjson_from_text(descriptor, json.data, json.len, style);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		check_error(json);
	}
	PG_END_TRY();
	return message;
}

static Bytes
write_json(const ProtobufCMessage *message, PbJsonStyle style)
{
	StringInfoData buf;

	initStringInfo(&buf);
	pbjson_append(&buf, message, style);
	return (Bytes) {buf.data, buf.len};
}

/* The text that is written in steps, of a packed message cut in two */
static void
check_steps(const ProtobufCMessage *message, Bytes packed)
{
	Bytes		json = write_json(message, PBJSON_WIRE);
	int			len = 1 + json.len % 50;
	PbJsonSteps *steps;
	StringInfoData buf;

	initStringInfo(&buf);
	steps = pbjson_steps_begin(message->descriptor, packed.data,
							   json.len % 2 ? packed.len : 0, packed.data,
							   json.len % 2 ? 0 : packed.len);
	while (!pbjson_step(steps, &buf, len))
		;
	if (!same_bytes((Bytes) {buf.data, buf.len}, json))
		fail("another text in steps", json);
}

static int
nesting(Bytes json)
{
	int			depth = 0;
	int			deepest = 0;
	size_t		i;

	for (i = 0; i < json.len; i++)
	{
		if (json.data[i] == '{' || json.data[i] == '[')
			deepest = Max(deepest, ++depth);
		else if (json.data[i] == '}' || json.data[i] == ']')
			depth--;
	}
	return deepest;
}

/* A message that is written and read again must be unchanged */
static void
check_style(const ProtobufCMessage *message, Bytes packed, PbJsonStyle style)
{
	Bytes		json = write_json(message, style);
	ProtobufCMessage *again = read_json(message->descriptor, json, style);

	if (again == NULL)
		fail("refused what we wrote", json);
	if (!same_bytes(pack(again), packed))
		fail("read another message than we wrote", json);
	if (!same_bytes(write_json(again, style), json))
		fail("wrote the same message in two ways", json);
	if (json_try_parse(json.data, json.len) == NULL &&
		nesting(json) <= TRIED_NESTING)
		fail("not JSON, but we wrote it", json);
}

static void
check_message(const ProtobufCMessage *message, Bytes json)
{
	Bytes		packed = pack(message);
	ProtobufCMessage *again = pb_unpack(message->descriptor, packed.data,
										packed.len);
	ProtobufCBinaryData of_jsonb;

	if (again == NULL || !same_bytes(pack(again), packed))
		fail("a message that has no bytes", json);
	check_style(message, packed, PBJSON_WIRE);
	check_style(message, packed, PBJSON_READABLE);
	check_steps(message, packed);
	of_jsonb = pbjson_pack_jsonb(message->descriptor,
								 pbjson_to_jsonb(message, PBJSON_WIRE),
								 PBJSON_WIRE);
	again = pb_unpack(message->descriptor, of_jsonb.data, of_jsonb.len);
	if (again == NULL || !same_bytes(pack(again), packed))
		fail("another message by way of jsonb", json);
}

/*
 * Check a message that was not read from JSON: its JSON, read and written
 * again, must be the same text.  The packed bytes cannot be compared.  A
 * string that is not valid UTF-8 comes back as base64, and unknown fields are
 * lost.
 */
static void
check_text(const ProtobufCMessage *message, PbJsonStyle style)
{
	Bytes		json = write_json(message, style);
	ProtobufCMessage *again = read_json(message->descriptor, json, style);

	if (again == NULL)
		fail("refused what we wrote", json);
	if (!same_bytes(write_json(again, style), json))
		fail("JSON that is not all of its message", json);
}

void
fuzz_json_of(const ProtobufCMessage *message)
{
	check_text(message, PBJSON_WIRE);
	check_text(message, PBJSON_READABLE);
}

static void
check_cost(Size before, Bytes json)
{
	if (fuzz_memory_peak - before > BASE_COST + BYTE_COST * json.len)
		fail("cost too much memory", json);
}

/* Parse the input with json_try_parse(), which must never raise an error */
static void
try_any(Bytes json)
{
	Size		before = fuzz_memory_used;

	fuzz_memory_peak = before;
	(void) json_try_parse(json.data, json.len);
	check_cost(before, json);
}

static void
try_style(const ProtobufCMessageDescriptor *descriptor, Bytes json,
		  PbJsonStyle style)
{
	Size		before = fuzz_memory_used;
	ProtobufCMessage *message;

	fuzz_memory_peak = before;
	message = read_json(descriptor, json, style);
	check_cost(before, json);
	if (message == NULL)
		return;
	fuzz_json_accepted++;
	check_message(message, json);
}

void
fuzz_json(const uint8 *data, size_t len)
{
	MemoryContext old = CurrentMemoryContext;
	Size		before = fuzz_memory_used;
	const ProtobufCMessageDescriptor *descriptor;
	MemoryContext request;
	Bytes		json;

	if (len < 1)
		return;
	descriptor = fuzz_message(data[0] % fuzz_message_count());
	json.len = len - 1;
	/* so that the sanitizer detects an overrun */
	json.data = malloc(json.len);
	memcpy(json.data, data + 1, json.len);

	request = AllocSetContextCreate(old, "request", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(request);
	fuzz_stack_begins();
	try_any(json);
	try_style(descriptor, json, PBJSON_WIRE);
	try_style(descriptor, json, PBJSON_READABLE);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(request);

	if (fuzz_memory_used != before)
		fail("left memory behind", json);
	free(json.data);
}
