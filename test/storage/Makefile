#-------------------------------------------------------------------------
#
# Makefile for the tests of the storage layer
#
# The module has only the storage layer, and SQL functions that test it.
# "make test-modules ASSERT=1" at the top builds it.
#
#   make install    install it into the PostgreSQL of PG_CONFIG
#   ./run.sh        run the tests, on temporary servers; not as root
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/storage/Makefile
#
#-------------------------------------------------------------------------

MODULE_big = quorum_storage_test
EXTENSION = quorum_storage_test
DATA = quorum_storage_test--1.0.sql
TESTED = src/storage src/util/fault.c src/util/progress.c src/util/subxact.c

include ../module.mk

# for extend.c
SHLIB_LINK += -Wl,--wrap=posix_fallocate,--wrap=fstatfs
