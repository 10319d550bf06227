/*-------------------------------------------------------------------------
 *
 * red_zones.c
 *	  Shows AddressSanitizer the chunks of palloc(); for make SANITIZE=1.
 *
 * The sanitizer knows only the blocks that a memory context gets from malloc().
 * This file wraps the methods of all AllocSet contexts of the process.  It
 * poisons the bytes after the requested size of a chunk, and chunks that were
 * freed or reset.  The sizes of chunks stay as they are, because the extension
 * counts its memory.
 *
 * PostgreSQL 16 has another layout of chunks.  With it and later versions, the
 * sanitizer sees only the blocks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/instrument/red_zones.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#if PG_VERSION_NUM < 160000

#include <malloc.h>
#include <sanitizer/asan_interface.h>
#include <sys/mman.h>
#include <unistd.h>

#include "utils/memutils.h"

/*
 * The header of a chunk begins with its size, which only the allocator reads.
 * That is the red zone of the chunk before it.  The header ends with the
 * context, which inline functions read.
 */
#define RED_ZONE				sizeof(Size)
#define OWNER					sizeof(MemoryContext)

static MemoryContextMethods plain;
static Size header_size;

/* From a context to its first chunk, in the block that a reset keeps */
static Size first_chunk;

static Size
capacity(MemoryContext context, void *chunk)
{
	return plain.get_chunk_space(context, chunk) - header_size;
}

static void *
guarded_alloc(MemoryContext context, Size size)
{
	char	   *chunk = plain.alloc(context, size);

	if (chunk != NULL)
	{
		ASAN_POISON_MEMORY_REGION(chunk, capacity(context, chunk) + RED_ZONE);
		ASAN_UNPOISON_MEMORY_REGION(chunk - OWNER, OWNER + size);
	}
	return chunk;
}

static void
guarded_free(MemoryContext context, void *chunk)
{
	ASAN_POISON_MEMORY_REGION(chunk, capacity(context, chunk));
	plain.free_p(context, chunk);
}

/* The chunk always moves, so every use of its old address is found. */
static void *
guarded_realloc(MemoryContext context, void *chunk, Size size)
{
	Size		kept = Min(size, capacity(context, chunk));
	void	   *moved = guarded_alloc(context, size);

	if (moved != NULL)
	{
		ASAN_UNPOISON_MEMORY_REGION(chunk, kept);
		memcpy(moved, chunk, kept);
		guarded_free(context, chunk);
	}
	return moved;
}

static void
guarded_reset(MemoryContext context)
{
	plain.reset(context);
	ASAN_POISON_MEMORY_REGION((char *) context + first_chunk,
							  malloc_usable_size(context) - first_chunk);
}

/* Runs when PostgreSQL loads the library. */
static void
__attribute__((constructor))
guard_contexts(void)
{
	MemoryContext sample = AllocSetContextCreate(TopMemoryContext, "sample",
												 ALLOCSET_DEFAULT_SIZES);
	char	   *chunk = MemoryContextAlloc(sample, 64);
	MemoryContextMethods *methods = (MemoryContextMethods *) sample->methods;
	Size		in_page = (uintptr_t) methods % sysconf(_SC_PAGESIZE);

	header_size = GetMemoryChunkSpace(chunk) - 64;
	first_chunk = chunk - (char *) sample;
	MemoryContextDelete(sample);

	if (mprotect((char *) methods - in_page, in_page + sizeof(*methods),
				 PROT_READ | PROT_WRITE) != 0)
		elog(FATAL, "could not change the methods of memory contexts: %m");
	plain = *methods;
	methods->alloc = guarded_alloc;
	methods->free_p = guarded_free;
	methods->realloc = guarded_realloc;
	methods->reset = guarded_reset;
}

#endif
