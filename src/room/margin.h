/*-------------------------------------------------------------------------
 *
 * margin.h
 *	  The last part of the store's room, which no application gets alone.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/room/margin.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ROOM_MARGIN_H
#define PGQ_ROOM_MARGIN_H

#include "room/room.h"

/* A write of up to so many bytes, such as that of a lock, is small */
#define MARGIN_SMALL_WRITE		4096

typedef struct Margin
{
	uint64		size;
	uint64		left;			/* of all the room; may be ROOM_UNLIMITED */
} Margin;

#define MARGIN_NONE				((Margin) {.left = ROOM_UNLIMITED})

/* A quota of 0 is none */
extern Margin margin_of_quota(uint64 quota, uint64 used);
extern Margin margin_of_disks(uint64 reserve, uint64 used, uint64 left);

/* The one that a growing store reaches first */
extern Margin margin_nearer(Margin a, Margin b);

/* When the store has grown by so many bytes */
extern Margin margin_after(Margin margin, uint64 bytes);

static inline bool
margin_is_reached(Margin margin)
{
	return margin.left < margin.size;
}

/* May whoever has taken so much of the margin take more? */
extern bool margin_has_share(Margin margin, uint64 taken, uint64 wanted);

/* Whoever wants it: is that not too large for what is left? */
extern bool margin_takes_size(Margin margin, uint64 wanted);

#endif							/* PGQ_ROOM_MARGIN_H */
