/*-------------------------------------------------------------------------
 *
 * intercept.h
 *	  Leads atomics, barriers and spinlocks to memory.c.
 *
 * The compiler reads this before each file under test.  Ordinary reads and
 * writes come to memory.c by -fsanitize=thread.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/intercept.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef INTERLEAVE_INTERCEPT_H
#define INTERLEAVE_INTERCEPT_H

#include "postgres.h"

#include "port/atomics.h"
#include "storage/spin.h"

#include "interleave.h"

#define pg_atomic_init_u32(p, v)		atomic_create(p, v)
#define pg_atomic_init_u64(p, v)		atomic_create(p, v)
#define pg_atomic_read_u32(p)			((uint32) atomic_read(p))
#define pg_atomic_read_u64(p)			atomic_read(p)
#define pg_atomic_write_u32(p, v)		atomic_write(p, v)
#define pg_atomic_write_u64(p, v)		atomic_write(p, v)
#define pg_atomic_fetch_add_u32(p, n)	atomic_add(p, n)
#define pg_atomic_add_fetch_u64(p, n)	(atomic_add(p, n) + (n))

#undef pg_read_barrier
#undef pg_write_barrier
#undef pg_memory_barrier
#define pg_read_barrier()				barrier_read()
#define pg_write_barrier()				barrier_write()
#define pg_memory_barrier()				barrier_full()

/* On arm64, PostgreSQL's SpinLockInit() is an atomic, which memory.c lacks */
#undef SpinLockInit
#undef SpinLockAcquire
#undef SpinLockRelease
#define SpinLockInit(lock)				(*(lock) = 0)
#define SpinLockAcquire(lock)			lock_acquire(lock)
#define SpinLockRelease(lock)			lock_release(lock)

#ifdef COPIES_MAY_RACE
#define memcpy(to, from, len)			memory_copy_racing(to, from, len)
#else
#define memcpy(to, from, len)			memory_copy(to, from, len)
#endif

#endif							/* INTERLEAVE_INTERCEPT_H */
