/*-------------------------------------------------------------------------
 *
 * bolt.c
 *	  Fuzz target for bbolt databases (src/bolt).
 *
 * The first half of the input decides what is written to a database.  Reading
 * it back must give the same.  The second half changes bytes of the database.
 * Whatever they are, the reader must come to an end and stay within its pages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/fuzz/bolt.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "bolt/page.h"
#include "bolt/reader.h"
#include "bolt/writer.h"
#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "fuzz.h"

#undef fprintf

static const char *const names[] = {"a", "bucket", "c"};

/* Generates the same items each time from the same input */
typedef struct Recipe
{
	const uint8 *data;
	size_t		len;
	size_t		at;
	uint32		number;			/* of the item in its bucket */
	uint8		key[1100];
	uint32		key_len;
	uint8		value[9000];
	uint32		value_len;
} Recipe;

/* The next item of the current bucket; false at its end */
static bool
make_item(Recipe *recipe)
{
	uint8		shape;

	if (recipe->at >= recipe->len || recipe->data[recipe->at] == 0)
	{
		recipe->at++;
		recipe->number = 0;
		return false;
	}
	shape = recipe->data[recipe->at];
	/* one byte of the input makes up to 16 items */
	if (recipe->number++ % 16 == shape % 16)
		recipe->at++;
	memset(recipe->key, shape, sizeof(recipe->key));
	recipe->key[0] = recipe->number >> 16;
	recipe->key[1] = recipe->number >> 8;
	recipe->key[2] = recipe->number;
	recipe->key_len = 3 + (shape & 0x80 ? recipe->number * 37 % 1000 : 14);
	recipe->value_len = shape & 0x40 ? recipe->number * 97 % 300 :
		shape & 0x20 ? recipe->number * 4099 % sizeof(recipe->value) : 8;
	memset(recipe->value, shape ^ recipe->number, recipe->value_len);
	return true;
}

static void
write_all(BoltWriter *writer, Recipe *recipe, BoltLayout *layout, bool values)
{
	int			i;

	recipe->at = recipe->number = 0;
	for (i = 0; i < (int) lengthof(names); i++)
	{
		bolt_writer_bucket(writer, names[i]);
		while (make_item(recipe))
			bolt_writer_put(writer, recipe->key, recipe->key_len,
							values ? recipe->value : NULL, recipe->value_len);
	}
	bolt_writer_end(writer, layout);
}

static void
output(const void *bytes, size_t len, void *arg)
{
	appendBinaryStringInfo(arg, bytes, len);
}

static void
input(uint64 offset, void *bytes, size_t len, void *arg)
{
	StringInfo	file = arg;

	if (offset + len > (uint64) file->len)
		abort();
	memcpy(bytes, file->data + offset, len);
}

static uint32 chance;

/* Now and then, bbolt has committed and reused the page that is being read. */
static void
busy_input(uint64 offset, void *bytes, size_t len, void *arg)
{
	uint8	   *front = (uint8 *) ((StringInfo) arg)->data;
	BoltMeta	meta;

	input(offset, bytes, len, arg);
	chance = chance * 1664525 + 1013904223;
	if (offset < 2 * BOLT_PAGE_BYTES || chance >> 28 != 0 ||
		!bolt_decode_meta(front, &meta))
		return;
	memset((char *) bytes + len / 2, 0xee, len - len / 2);
	meta.txid += 2;
	bolt_encode_meta(front, &meta);
}

static void
fail(const char *what)
{
	fprintf(stderr, "bbolt database: %s\n", what);
	abort();
}

static void
compare_all(StringInfo file, Recipe *recipe, bool busy)
{
	const char *wrong;
	BoltReader *reader = bolt_reader_open(file->len, busy ? busy_input : input,
										  file, &wrong);
	BoltItem	item;
	BoltItem	last;
	int			i;

	if (reader == NULL)
		fail(wrong);
	chance = file->len;
	if (busy)
		bolt_reader_follow(reader);
	recipe->at = recipe->number = 0;
	for (i = 0; i < (int) lengthof(names); i++)
	{
		uint32		key_len = 0;

		bolt_reader_bucket(reader, names[i]);
		while (make_item(recipe))
		{
			if (!bolt_reader_next(reader, &item) ||
				item.key_len != recipe->key_len ||
				memcmp(item.key, recipe->key, item.key_len) != 0 ||
				item.value_len != recipe->value_len ||
				memcmp(item.value, recipe->value, item.value_len) != 0)
				fail("an item is not the one that was written");
			key_len = item.key_len;
		}
		if (bolt_reader_next(reader, &item))
			fail("there is an item too many");
		if (bolt_reader_last(reader, names[i], &last) != (key_len > 0) ||
			(key_len > 0 && last.key_len != key_len))
			fail("the last item is not found");
	}
	if (bolt_reader_wrong(reader) != NULL)
		fail(bolt_reader_wrong(reader));
	bolt_reader_close(reader);
}

/* Change bytes, mostly in the headers of pages, and keep the checksum valid */
static void
damage(StringInfo file, const uint8 *data, size_t len)
{
	BoltMeta	meta;
	size_t		i;

	for (i = 0; i + 4 <= len; i += 4)
	{
		uint32		page = data[i] % (file->len / BOLT_PAGE_BYTES);
		uint32		at = data[i + 1] & 0x80 ?
			(data[i + 1] << 8 | data[i + 2]) % BOLT_PAGE_BYTES :
			data[i + 1] % 64;

		file->data[page * BOLT_PAGE_BYTES + at] = data[i + 3];
	}
	if (len > 0 && data[0] & 1 &&
		bolt_get32((uint8 *) file->data + BOLT_MAGIC_OFFSET) == BOLT_MAGIC)
	{
		meta.page_size = BOLT_PAGE_BYTES >> (data[0] >> 6);
		meta.root = data[0] >> 1 & 7;
		meta.freelist = BOLT_NO_FREELIST;
		meta.pages = file->len / meta.page_size;
		meta.txid = 2;
		bolt_encode_meta((uint8 *) file->data, &meta);
	}
}

static void
read_all(StringInfo file)
{
	const char *wrong;
	BoltReader *reader = bolt_reader_open(file->len, input, file, &wrong);
	BoltItem	item;
	int			i;

	if (reader == NULL)
		return;
	for (i = 0; i < (int) lengthof(names); i++)
	{
		uint32		sum = 0;

		(void) bolt_reader_last(reader, names[i], &item);
		bolt_reader_bucket(reader, names[i]);
		while (bolt_reader_next(reader, &item))
			sum += item.key[item.key_len - 1] +
				(item.value_len > 0 ? item.value[item.value_len - 1] : 0);
		/* so that the compiler does not leave out the reads */
		if (sum == PG_UINT32_MAX)
			fail("cannot happen");
	}
	bolt_reader_close(reader);
}

void
fuzz_bolt(const uint8 *data, size_t len)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "bolt",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	static Recipe recipe;
	StringInfoData file;
	BoltLayout	layout;

	recipe.data = data;
	recipe.len = Min(len / 2, 100);
	initStringInfo(&file);
	write_all(bolt_writer_begin(NULL, NULL, NULL), &recipe, &layout, false);
	write_all(bolt_writer_begin(&layout, output, &file), &recipe, NULL, true);
	if ((uint64) file.len != layout.pages * BOLT_PAGE_BYTES)
		fail("its size is not the expected one");
	compare_all(&file, &recipe, len % 4 == 0);

	damage(&file, data + len / 2, len - len / 2);
	read_all(&file);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
}

/* Random bytes, of which more than usual end a bucket */
size_t
fuzz_bolt_make(uint32 (*below) (uint32 n), uint8 *input, size_t size)
{
	size_t		len = below(Min(size, 400));
	size_t		i;

	for (i = 0; i < len; i++)
		input[i] = below(40) == 0 ? 0 : below(256);
	return len;
}
