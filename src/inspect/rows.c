/*-------------------------------------------------------------------------
 *
 * rows.c
 *	  Reads the rows of quorum.export() that psql has written.
 *
 * Each row has one value of type bytea.  The file is in COPY's binary format, or
 * has a line for each row: \x and hexadecimal digits, as in CSV and the output
 * of "psql -At".  COPY's text format doubles the backslash.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/rows.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "utils/memutils.h"

#include "inspect/rows.h"
#include "inspect/runtime.h"
#include "util/bytes.h"

/* The binary format begins with this, including its zero byte. */
static const char signature[] = "PGCOPY\n\377\r\n";

/* It ends with this in place of a row's number of columns. */
#define BINARY_TRAILER		0xFFFF

/* A line must begin with so many digits to be taken for a row. */
#define HEAD_DIGITS			10

static bool is_binary;
static bool lacks_newline;
static uint64 bytes_read;
static uint64 rows_read;

/* The last row or line, from malloc() as getline() needs it */
static char *buffer;
static size_t allocated;

/* The length of \x or \\x at the beginning; 0 if there is neither */
static size_t
prefix_length(const char *bytes, size_t len)
{
	if (bytes_begin_with(bytes, len, "\\\\x"))
		return 3;
	return bytes_begin_with(bytes, len, "\\x") ? 2 : 0;
}

bool
rows_recognize(const void *bytes, size_t len)
{
	const uint8 *head = bytes;
	size_t		prefix = prefix_length(bytes, len);

	if (prefix == 0)
		return bytes_equal(head, Min(len, sizeof(signature)),
						   signature, sizeof(signature));
	for (size_t i = prefix; i < prefix + HEAD_DIGITS; i++)
	{
		if (i >= len || !isxdigit(head[i]))
			return false;
	}
	return true;
}

void
rows_quit_incomplete(void)
{
	quit(EXIT_DAMAGED, "is not a complete copy: it has %llu bytes",
		 (unsigned long long) bytes_read);
}

bool
rows_may_be_cut(void)
{
	return lacks_newline;
}

static void
quit_unless_at_end(void)
{
	if (!feof(stdin))
		quit_unreadable();
}

/* Read so many bytes into the buffer */
static void
read_bytes(size_t len)
{
	size_t		count;

	if (len > MaxAllocSize)
		quit_if_damaged("A length in it is not valid.");
	if (len > allocated)
	{
		free(buffer);
		buffer = malloc(len);
		allocated = len;
		if (buffer == NULL)
			quit(EXIT_TROUBLE, "out of memory");
	}
	count = fread(buffer, 1, len, stdin);
	bytes_read += count;
	if (count < len)
	{
		quit_unless_at_end();
		rows_quit_incomplete();
	}
}

/* Read a big-endian number of two or four bytes */
static uint32
read_number(size_t len)
{
	uint32		number = 0;

	read_bytes(len);
	for (size_t i = 0; i < len; i++)
		number = number << 8 | (uint8) buffer[i];
	return number;
}

static bool
next_binary_row(ProtobufCBinaryData *row)
{
	uint32		columns;
	uint32		len;

	if (bytes_read == 0)
	{
		/* the signature, the flags, and the extension of the header */
		read_bytes(sizeof(signature) + 4);
		read_bytes(read_number(4));
	}
	columns = read_number(2);
	if (columns == BINARY_TRAILER)
		return false;
	if (columns != 1)
		quit_if_damaged(psprintf("Row %llu has %u columns.",
								 (unsigned long long) rows_read, columns));
	len = read_number(4);
	read_bytes(len);
	*row = bytes_of(buffer, len);
	return true;
}

/* The value of a hexadecimal digit */
static inline uint8
digit_value(uint8 digit)
{
	return (digit & 0x0F) + 9 * (digit >> 6);
}

/*
 * Read the next line that is not blank, and return its length without the white
 * space at its end; 0 at the end of the file.
 */
static size_t
read_line(void)
{
	ssize_t		len = 0;

	while (len == 0)
	{
		len = getline(&buffer, &allocated, stdin);
		if (len < 0)
		{
			quit_unless_at_end();
			return 0;
		}
		bytes_read += len;
		lacks_newline = buffer[len - 1] != '\n';
		while (len > 0 && isspace((uint8) buffer[len - 1]))
			len--;
	}
	return len;
}

static bool
next_text_row(ProtobufCBinaryData *row)
{
	size_t		len = read_line();
	size_t		prefix;
	size_t		digits;
	bool		has_only_digits;

	if (len == 0)
		return false;
	prefix = prefix_length(buffer, len);
	digits = strspn(buffer + prefix, "0123456789abcdefABCDEF");
	has_only_digits = prefix > 0 && prefix + digits == len;
	if (lacks_newline && has_only_digits && digits % 2 != 0)
		rows_quit_incomplete();
	if (!has_only_digits || digits % 2 != 0)
		quit_if_damaged(psprintf("Row %llu is not hexadecimal.",
								 (unsigned long long) rows_read));
	*row = bytes_of(buffer, digits / 2);
	for (size_t i = 0; i < row->len; i++)
		row->data[i] = digit_value(buffer[prefix + 2 * i]) << 4 |
			digit_value(buffer[prefix + 2 * i + 1]);
	return true;
}

bool
rows_next(ProtobufCBinaryData *row)
{
	if (rows_read++ == 0)
		is_binary = ungetc(getc(stdin), stdin) == signature[0];
	return is_binary ? next_binary_row(row) : next_text_row(row);
}

void
rows_print_bytea(ProtobufCBinaryData bytes)
{
	static const char digits[] = "0123456789abcdef";

	fputs("\\\\x", stdout);
	for (size_t i = 0; i < bytes.len; i++)
	{
		putchar_unlocked(digits[bytes.data[i] >> 4]);
		putchar_unlocked(digits[bytes.data[i] & 0x0F]);
	}
}
