/*-------------------------------------------------------------------------
 *
 * coroutine.c
 *	  A function that can pause, and continue later.
 *
 * It runs on a stack of its own.  PostgreSQL's variables that belong to a stack
 * are exchanged with it: the handler and the context of errors, the base for
 * check_stack_depth(), and the current memory context.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/coroutine.c
 *
 *-------------------------------------------------------------------------
 */

/* its siglongjmp() refuses to go to another stack */
#undef _FORTIFY_SOURCE

#include "postgres.h"

#include <sys/mman.h>
#include <ucontext.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

#include "miscadmin.h"

#include "coroutine.h"

/*
 * As much as Linux gives a process.  Only the pages that are used cost memory
 */
#define STACK_BYTES		((size_t) 8 * 1024 * 1024)

/* Its lowest part cannot be accessed, so an overflow destroys nothing */
#define GUARD_BYTES		((size_t) 64 * 1024)

typedef struct Stack
{
	ucontext_t	registers;
	sigjmp_buf	left_at;
	bool		was_left;
	const void *bottom;
	size_t		size;
} Stack;

struct Coroutine
{
	void		(*function) (void);
	Stack		own;
	Stack		caller;
	bool		paused;
	bool		failed;
	MemoryContextCallback at_end;
};

/* makecontext() cannot pass a pointer */
static Coroutine *starting;

#ifndef __SANITIZE_ADDRESS__
/* swapcontext() would make a system call each time, for the signal mask */
static pg_noinline void
jump(Stack *from, Stack *to)
{
	from->was_left = true;
	if (sigsetjmp(from->left_at, 0) != 0)
		return;
	if (to->was_left)
		siglongjmp(to->left_at, 1);
	(void) setcontext(&to->registers);
	elog(FATAL, "could not switch stacks: %m");
}
#endif

static void
switch_stacks(Stack *from, Stack *to)
{
	sigjmp_buf *handler = PG_exception_stack;
	ErrorContextCallback *error_context = error_context_stack;
	MemoryContext memory = CurrentMemoryContext;
	pg_stack_base_t base = set_stack_base();

#ifdef __SANITIZE_ADDRESS__
	/* the sanitizer must be told, and warns of any swapcontext() */
	volatile bool back = false;
	void	   *frames;

	__sanitizer_start_switch_fiber(&frames, to->bottom, to->size);
	(void) getcontext(&from->registers);
	if (!back)
	{
		back = true;
		(void) setcontext(&to->registers);
	}
	__sanitizer_finish_switch_fiber(frames, &to->bottom, &to->size);
#else
	jump(from, to);
#endif
	restore_stack_base(base);
	MemoryContextSwitchTo(memory);
	error_context_stack = error_context;
	PG_exception_stack = handler;
}

static void
coroutine_main(void)
{
	Coroutine  *coroutine = starting;

#ifdef __SANITIZE_ADDRESS__
	__sanitizer_finish_switch_fiber(NULL, &coroutine->caller.bottom,
									&coroutine->caller.size);
#endif
	(void) set_stack_base();
	error_context_stack = NULL;
	PG_TRY();
	{
		for (;;)
		{
			coroutine->function();
			switch_stacks(&coroutine->own, &coroutine->caller);
		}
	}
	PG_CATCH();
	{
		/* a long jump must not leave its stack */
		coroutine->failed = true;
		switch_stacks(&coroutine->own, &coroutine->caller);
	}
	PG_END_TRY();
}

static void
free_stack(void *stack)
{
#ifdef __SANITIZE_ADDRESS__
	ASAN_UNPOISON_MEMORY_REGION(stack, STACK_BYTES);
#endif
	(void) munmap(stack, STACK_BYTES);
}

Coroutine *
coroutine_create(void (*function) (void))
{
	Coroutine  *coroutine = palloc0(sizeof(Coroutine));
	ucontext_t *registers = &coroutine->own.registers;
	void	   *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
							 MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);

	if (stack == MAP_FAILED || mprotect(stack, GUARD_BYTES, PROT_NONE) != 0 ||
		getcontext(registers) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("could not create a stack: %m")));
	coroutine->at_end.func = free_stack;
	coroutine->at_end.arg = stack;
	MemoryContextRegisterResetCallback(CurrentMemoryContext,
									   &coroutine->at_end);
	coroutine->function = function;
	coroutine->own.bottom = registers->uc_stack.ss_sp = stack;
	coroutine->own.size = registers->uc_stack.ss_size = STACK_BYTES;
	makecontext(registers, coroutine_main, 0);
	return coroutine;
}

bool
coroutine_run(Coroutine *coroutine)
{
	Assert(!coroutine->failed);
	starting = coroutine;
	coroutine->paused = false;
	switch_stacks(&coroutine->caller, &coroutine->own);
	if (coroutine->failed)
		PG_RE_THROW();
	return !coroutine->paused;
}

void
coroutine_pause(Coroutine *coroutine)
{
	Assert(InterruptHoldoffCount == 0 && CritSectionCount == 0);
	coroutine->paused = true;
	switch_stacks(&coroutine->own, &coroutine->caller);
}
