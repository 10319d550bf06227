#-------------------------------------------------------------------------
#
# Makefile for the tests of the state machine
#
# The module has src/store and src/storage, and SQL functions that run the tests.
# "make test-modules ASSERT=1" at the top builds it, and run.sh runs them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/store/Makefile
#
#-------------------------------------------------------------------------

MODULE_big = store_test
TESTED = src/store src/storage src/migration/entry_rules.c proto/build \
	src/settings/bcrypt_cost.c src/settings/prefix.c \
	src/settings/prefix_catalog.c \
	$(addprefix src/util/,fault.c pbmem.c progress.c subxact.c)

# The tests wrap these functions, to make them fail and to count their calls.
SHLIB_LINK = -lprotobuf-c -lcrypt -Wl,--wrap=tree_apply -Wl,--wrap=tree_next \
	-Wl,--wrap=tree_lookup_head -Wl,--wrap=memcmp

include ../module.mk
