# module.mk - builds a test module from the C files of its folder, and from the
# objects of the extension in TESTED.  "make test-modules" at the top builds both.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/module.mk

PG_CONFIG ?= pg_config
WERROR ?= -Werror

OBJS = $(patsubst %.c,%.o,$(sort $(wildcard *.c)))
TESTED_OBJS = $(patsubst %.c,%.o,$(sort $(shell find $(TESTED:%=../../%) -name '*.c')))

PG_CFLAGS = -Og -Wall -Wextra -Wno-unused-parameter $(WERROR)
PG_CPPFLAGS = -MD -MP -idirafter ../../src -idirafter ../../proto/build
ifdef ASSERT
PG_CPPFLAGS += -DUSE_ASSERT_CHECKING
endif
SHLIB_LINK := $(TESTED_OBJS) $(SHLIB_LINK)
EXTRA_CLEAN = build $(OBJS:.o=.d)
include ../instrument/sanitize.mk

override with_llvm := no
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

$(shlib): $(TESTED_OBJS)
$(OBJS): ../../build/flags | build

$(TESTED_OBJS): %.o: %.c
	$(error $@ is out of date: run "make test-modules" at the top)

build:
	$(MKDIR_P) $@

-include $(wildcard $(OBJS:.o=.d))
