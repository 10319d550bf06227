/*-------------------------------------------------------------------------
 *
 * inbox.h
 *	  The ring buffer for messages from other members that backends read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/inbox.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_INBOX_H
#define PGQ_MEMBER_INBOX_H

#include "member/links/streams.h"

/* What precedes each message in the ring buffer */
typedef struct InboxItem
{
	StreamId	stream;
	uint32		len;
	bool		first;			/* of its connection */
} InboxItem;

extern Size inbox_shmem_size(void);
extern void inbox_shmem_init(void);

extern void inbox_put(const InboxItem *item, const char *bytes);

/* For the worker: the next message, palloc'd; NULL if there is none */
extern char *inbox_take(InboxItem *item);
extern bool inbox_empty(void);

#endif							/* PGQ_MEMBER_INBOX_H */
