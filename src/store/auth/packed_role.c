/*-------------------------------------------------------------------------
 *
 * packed_role.c
 *	  Adds a permission to a role without unpacking it.
 *
 * To unpack and pack thousands of permissions for each further one would keep
 * the raft worker busy for most of the time in which a large role is set up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/packed_role.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/auth/packed_role.h"
#include "util/pbmem.h"
#include "util/pbwire.h"

/* The first bytes of the fields of a Role, and of a Permission */
#define TAG_NAME			(1 << 3 | WIRE_BYTES)
#define TAG_PERMISSION		(2 << 3 | WIRE_BYTES)
#define TAG_TYPE			(1 << 3 | WIRE_VARINT)
#define TAG_KEY				(2 << 3 | WIRE_BYTES)
#define TAG_RANGE_END		(3 << 3 | WIRE_BYTES)

/* Take the next field of *rest if it has this tag; its value is empty if not */
static inline bool
take_field(ProtobufCBinaryData *rest, uint8 tag, ProtobufCBinaryData *value)
{
	const uint8 *end = rest->data + rest->len;
	const uint8 *start;
	uint64		len;

	*value = bytes_of("", 0);
	if (rest->len == 0 || rest->data[0] != tag)
		return false;
	start = varint_get(rest->data + 1, end, &len);
	if (tag == TAG_TYPE)
		len = 0;
	if (start == NULL || len > (uint64) (end - start))
		return false;
	*value = bytes_of(start, len);
	*rest = bytes_of(start + len, end - start - len);
	return true;
}

/* The offset after the last permission whose key is not greater; or -1 */
static int64
find_place(ProtobufCBinaryData role, const Authpb__Permission *permission)
{
	ProtobufCBinaryData rest = role;
	ProtobufCBinaryData fields;
	int64		place;

	(void) take_field(&rest, TAG_NAME, &fields);
	place = role.len - rest.len;
	while (take_field(&rest, TAG_PERMISSION, &fields))
	{
		ProtobufCBinaryData key;
		ProtobufCBinaryData range_end;
		int			order;

		(void) take_field(&fields, TAG_TYPE, &key);
		(void) take_field(&fields, TAG_KEY, &key);
		(void) take_field(&fields, TAG_RANGE_END, &range_end);
		order = bytes_order(key, permission->key);
		if (fields.len > 0 ||
			(order == 0 && bytes_same(range_end, permission->range_end)))
			return -1;
		if (order <= 0)
			place = role.len - rest.len;
	}
	return rest.len == 0 ? place : -1;
}

ProtobufCBinaryData
packed_role_add(ProtobufCBinaryData role, const Authpb__Permission *permission)
{
	int64		place = find_place(role, permission);
	StringInfoData result;
	size_t		len;
	char	   *packed;

	if (place < 0)
		return bytes_of(NULL, 0);
	packed = pb_pack(&permission->base, &len);
	initStringInfo(&result);
	appendBinaryStringInfo(&result, (char *) role.data, (int) place);
	appendStringInfoChar(&result, TAG_PERMISSION);
	pb_append_varint(&result, len);
	appendBinaryStringInfo(&result, packed, (int) len);
	appendBinaryStringInfo(&result, (char *) role.data + place,
						   (int) (role.len - place));
	return bytes_of(result.data, result.len);
}
