/*-------------------------------------------------------------------------
 *
 * spare.h
 *	  A second connection for a link that seems dead.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/spare.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SPARE_H
#define PGQ_MEMBER_SPARE_H

#include "member/links/link.h"

/* Begin to doubt a link if it is silent, and go on trying its spare */
extern void spare_tick(Link *link);

/* Doubt a link at once, as if it had been silent until now */
extern void spare_suspect(Link *link);

/* Dial a spare for a link that is doubted, and choose between the two */
extern void spare_poll(Link *link);

#endif							/* PGQ_MEMBER_SPARE_H */
