/*-------------------------------------------------------------------------
 *
 * interleave.h
 *	  What the scheduler, the model of memory and the scenarios share.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/interleave.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef INTERLEAVE_H
#define INTERLEAVE_H

#define MAX_PROCESSES			6

#define check(condition) \
	((condition) ? (void) 0 : fail("%s:%d: %s", __FILE__, __LINE__, #condition))

/* Each scenario has this: it makes its shared memory and its processes */
extern void scenario_begin(void);

/* ---------- scheduler.c ---------- */

extern int	me;					/* the number of this process, or -1 */
extern bool crashed;			/* has a process been killed? */

extern void fail(const char *format, ...)
			pg_attribute_printf(1, 2) __attribute__((noreturn));
extern int	random_below(int n);
extern bool one_in(int n);

/* A run ends when all clients have returned.  Workers never return */
extern void start_client(void (*function) (void));
extern void start_worker(void (*function) (void));

/* Here another process may run, and this one may be signalled or killed */
extern void step(void);
extern void step_to_lock(void);
extern void yield(void);
extern void wait_until(const bool *condition);

/*
 * The same for a wait with a timeout.  It never times out because nothing else
 * can happen, so that no timeout hides a lost wake-up.
 */
extern bool wait_or_time_out(const bool *condition);

/* Replace this process by a new one */
extern void restart(void) __attribute__((noreturn));

/* ---------- memory.c ---------- */

extern void *memory_allocate(Size size);
extern void *memory_copy(void *to, const void *from, Size len);

/* The same, but each shared byte is an atomic */
extern void memory_copy_racing(void *to, const void *from, Size len);

extern void atomic_create(const volatile void *address, uint64 value);
extern uint64 atomic_read(const volatile void *address);
extern uint64 atomic_latest(const volatile void *address);
extern void atomic_write(const volatile void *address, uint64 value);
extern uint64 atomic_add(const volatile void *address, int64 amount);

extern void barrier_read(void);
extern void barrier_write(void);
extern void barrier_full(void);

extern void lock_acquire(const volatile void *address);
extern void lock_release(const volatile void *address);

/* ---------- kernel.c ---------- */

extern void kernel_advance_clock(int64 ms);

/* As sockets_wait(): sleep until wake_worker(), unless there is work */
extern void kernel_worker_waits(bool has_work);

/* ---------- server.c ---------- */

extern void server_begin(void);
extern void server_begin_process(void);
extern void server_end_process(void);

/* This process gets SIGINT or SIGTERM */
extern void server_signal(bool terminate);

/* Run a function as a statement.  Returns the SQLSTATE of its error, or 0 */
extern int	server_statement(void (*function) (void));

#endif							/* INTERLEAVE_H */
