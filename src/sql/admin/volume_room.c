/*-------------------------------------------------------------------------
 *
 * volume_room.c
 *	  Tells the command how much it may write to a volume.
 *
 * The extension does not declare this function; cli/PgQuorum/Backup/Room.pm
 * does, for one call.  It needs no worker, so it also serves a stopped member
 * in single-user mode.  The command measures the volume, because the server may
 * not be allowed into the folder.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/volume_room.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "fmgr.h"
#include "funcapi.h"

#include "member/volume/disks.h"

/*
 * The arguments are the size and the free bytes of a volume, and whether it is
 * this member's.  Another volume gets the default reserve, for the members that
 * it may have.
 */
PG_FUNCTION_INFO_V1(quorum_volume_room);
Datum
quorum_volume_room(PG_FUNCTION_ARGS)
{
	int64		size = PG_GETARG_INT64(0);
	int64		free_bytes = PG_GETARG_INT64(1);
	bool		is_own = PG_GETARG_BOOL(2);
	Sizes		sizes = disk_sizes((Volume) {Max(size, 0), Max(free_bytes, 0)});
	Room		room;
	TupleDesc	columns;
	Datum		values[2];
	bool		nulls[2] = {false, false};

	if (get_call_result_type(fcinfo, NULL, &columns) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	if (!is_own)
		sizes.disks.reserve = ROOM_DEFAULT_RESERVE;
	room = room_plan(&sizes);
	values[0] = Int64GetDatum(room.spare);
	values[1] = Int64GetDatum(room.usable);
	return HeapTupleGetDatum(heap_form_tuple(columns, values, nulls));
}
