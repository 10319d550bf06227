/*-------------------------------------------------------------------------
 *
 * options.c
 *	  The options of the sanitizers; for make SANITIZE=1.
 *
 * Variables of the environment would not do: Debian's tools and the tests on
 * hosts start servers without them.  AddressSanitizer starts with the program
 * postgres, so test/instrument/instrument.sh adds this file to that as a
 * library.  UndefinedBehaviorSanitizer finds it in the extension.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/instrument/options.c
 *
 *-------------------------------------------------------------------------
 */

/* NOLINTBEGIN(bugprone-reserved-identifier): the sanitizers call these names */
extern const char *__asan_default_options(void);
extern const char *__ubsan_default_options(void);

/*
 * PostgreSQL frees nothing at its exit.  Some tests preload a library of their
 * own.  A small quarantine keeps the many servers of a run small.  A failure of
 * malloc() is for its caller to handle.
 */
const char *
__asan_default_options(void)
{
	return "log_path=" REPORTS "/address detect_leaks=0 "
		"verify_asan_link_order=0 quarantine_size_mb=8 "
		"allocator_may_return_null=1 detect_stack_use_after_return=0";
}

const char *
__ubsan_default_options(void)
{
	return "log_path=" REPORTS "/undefined print_stacktrace=1";
}

/* NOLINTEND(bugprone-reserved-identifier) */
