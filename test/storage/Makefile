#-------------------------------------------------------------------------
#
# Makefile for the tests of the storage layer
#
#   make            build the test module: only the storage layer, and SQL
#                   functions that test it
#   make install    install it into the PostgreSQL of PG_CONFIG
#   ./run.sh        run the tests, on temporary servers; not as root
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/storage/Makefile
#
#-------------------------------------------------------------------------

PG_CONFIG ?= pg_config
WERROR ?= -Werror

SOURCES = $(sort $(wildcard *.c))
STORAGE = $(sort $(wildcard ../../src/storage/*.c ../../src/storage/*/*.c))
OBJS = $(SOURCES:.c=.o) $(patsubst ../../src/%.c,build/%.o,$(STORAGE)) build/util/progress.o

MODULE_big = quorum_storage_test
EXTENSION = quorum_storage_test
DATA = quorum_storage_test--1.0.sql

PG_CFLAGS = -Wall -Wextra -Wno-unused-parameter $(WERROR)
PG_CPPFLAGS = -MD -MP -idirafter ../../src
ifdef ASSERT
PG_CPPFLAGS += -DUSE_ASSERT_CHECKING
endif
EXTRA_CLEAN = build $(SOURCES:.c=.d)
include ../instrument/sanitize.mk

ifndef LLVM
override with_llvm := no
endif

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

$(OBJS): build/flags

build/flags: FORCE
	@$(MKDIR_P) build
	@echo '$(subst ','\'',$(CC) $(CFLAGS) $(CPPFLAGS))' >build/flags.new
	@cmp -s build/flags.new $@ || cp build/flags.new $@
	@rm -f build/flags.new
.PHONY: FORCE

build/%.o: ../../src/%.c
	@mkdir -p $(@D)
	$(CC) $(CFLAGS) $(CPPFLAGS) -c -o $@ $<

-include $(OBJS:.o=.d)
