#-------------------------------------------------------------------------
#
# Makefile for the tests of the state machine
#
#   make            build the test module: src/store and src/storage, and SQL
#                   functions that run the tests
#   make ASSERT=    the same without assertions, for the benchmark
#   ./run.sh        build, and run the tests on a temporary server; must not
#                   run as root; installs nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/store/Makefile
#
#-------------------------------------------------------------------------

PG_CONFIG ?= pg_config
WERROR ?= -Werror

TOP = ../..
SOURCES = $(sort $(wildcard *.c))
TESTED = $(sort $(shell find $(TOP)/src/store $(TOP)/src/storage -name "*.c")) \
	$(TOP)/src/util/progress.c $(TOP)/src/util/pbmem.c $(TOP)/src/settings/prefix.c
PROTO = $(sort $(wildcard $(TOP)/proto/*.proto))
PROTO_C = $(PROTO:$(TOP)/proto/%.proto=build/proto/%.pb-c.c)
PROTO_H = $(PROTO_C:.c=.h)
PROTO_OBJS = $(PROTO_C:.c=.o)
TESTED_OBJS = $(TESTED:$(TOP)/src/%.c=build/%.o)
OBJS = $(SOURCES:.c=.o) $(TESTED_OBJS) $(PROTO_OBJS)

MODULE_big = store_test

PG_CFLAGS = -Wall -Wextra -Wno-unused-parameter $(WERROR)
PG_CPPFLAGS = -MD -MP -idirafter $(TOP)/src -idirafter build/proto
ASSERT ?= 1
ifneq ($(ASSERT),)
PG_CPPFLAGS += -DUSE_ASSERT_CHECKING
endif

# The tests wrap these functions of the tree, to make them fail and to count
# their calls.
SHLIB_LINK = -lprotobuf-c -lcrypt -Wl,--wrap=tree_apply -Wl,--wrap=tree_next
EXTRA_CLEAN = build $(SOURCES:.c=.d)
include $(TOP)/test/instrument/sanitize.mk

ifndef LLVM
override with_llvm := no
endif

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

build/proto/%.pb-c.c build/proto/%.pb-c.h: $(TOP)/proto/%.proto
	@$(MKDIR_P) build/proto
	protoc-c --proto_path=$(TOP)/proto --c_out=build/proto $<

$(PROTO_OBJS): private CFLAGS += -w
$(OBJS): build/flags | $(PROTO_H)

# If the flags have changed, rebuild everything.
build/flags: FORCE
	@$(MKDIR_P) build
	@echo '$(subst ','\'',$(CC) $(CFLAGS) $(CPPFLAGS))' >build/flags.new
	@cmp -s build/flags.new $@ || cp build/flags.new $@
	@rm -f build/flags.new
.PHONY: FORCE

build/%.o: $(TOP)/src/%.c
	@$(MKDIR_P) $(@D)
	$(CC) $(CFLAGS) $(CPPFLAGS) -c -o $@ $<

-include $(wildcard $(OBJS:.o=.d))
