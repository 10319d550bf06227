/*-------------------------------------------------------------------------
 *
 * budget.h
 *	  How pg_quorum.client_memory is divided.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/budget.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_BUDGET_H
#define PGQ_GATEWAY_BUDGET_H

/* Answers wait for memory in classes by size, so small ones pass large ones */
typedef enum SizeClass
{
	SIZE_SMALL,
	SIZE_LARGE
} SizeClass;

#define SIZE_CLASSES		(SIZE_LARGE + 1)

/* The largest small answer */
#define SMALL_BYTES			((size_t) 1024 * 1024)

/* What a call may have for its client even while memory is short */
#define SHORT_BYTES			((size_t) 32 * 1024)

/*
 * What a stream adds between two checks for congestion, with the default size
 * of requests: a megabyte of keys, one more key, and room to build that.
 */
#define MESSAGE_BYTES		((size_t) 4 * 1024 * 1024)

/* Levels of the memory that all clients hold together, in ascending order */
typedef enum MemoryLevel
{
	LEVEL_SHORT,				/* beyond it, memory is taken back */
	LEVEL_LARGE_ANSWERS,		/* beyond it, a large answer waits */
	LEVEL_ANSWERS,				/* and streams pause */
	LEVEL_LIMIT					/* the setting */
} MemoryLevel;

extern size_t budget_level(MemoryLevel level);

/* Would the memory stay within a level if clients held this much more? */
extern bool budget_allows(MemoryLevel level, size_t more);

/* No further answer of a class begins while its connection has this much */
extern size_t budget_of_connection(SizeClass size_class);

/* What must stay free if a connection and its application hold so much */
extern size_t budget_reserve(size_t of_connection, size_t of_application);

/* The most that is kept of events which further watches may want */
extern size_t budget_of_events(void);

/* The most that writes may hold while they wait for the raft worker */
extern size_t budget_of_writes(void);

/* The most that the large requests of one connection may hold */
extern size_t budget_of_requests(void);

/*
 * Does a kind of memory take a good part of the whole?  Bytes that several
 * connections share are counted for each of them, so this alone does not mean
 * that memory is short.
 */
extern bool budget_is_much(size_t bytes);

/* Is it a part that hardly keeps others from theirs? */
extern bool budget_is_little(size_t bytes);

#endif							/* PGQ_GATEWAY_BUDGET_H */
