#-------------------------------------------------------------------------
#
# Makefile for the consensus core and its tests; needs no PostgreSQL
#
#	make -C raft			library, tests
#	make -C raft mutate		check that the tests detect known bugs
#	make -C raft check		run the unit tests, and the scenario files in the
#							folder SCENARIOS, if there are any
#
# raft/Makefile
#
#-------------------------------------------------------------------------

CC ?= cc
CFLAGS ?= -O2 -g
CFLAGS_ALL = -std=c2x -Wall -Wextra -Werror -Wno-unused-parameter \
	-Wdeclaration-after-statement -Wvla -Wshadow -Wstrict-prototypes \
	-Wmissing-prototypes $(CFLAGS)
CPPFLAGS_ALL = -I. -D_DEFAULT_SOURCE -MMD -MP $(CPPFLAGS)

B = build
SRCS = $(sort $(wildcard *.c))
OBJS = $(SRCS:%.c=$(B)/%.o)
BREAK_OBJS = $(SRCS:%.c=$(B)/break/%.o)
DD_OBJS = $(patsubst %.c,$(B)/%.o,$(sort $(wildcard test/dd_*.c)))
UNIT_OBJS = $(patsubst %.c,$(B)/%.o,$(sort $(wildcard test/unit_*.c)))

# Scenario files of etcd-raft, not part of this project
SCENARIOS ?= ../../shared/etcd-raft-testdata

PROGRAMS =
ifneq ($(strip $(DD_OBJS)),)
PROGRAMS += $(B)/datadriven
endif
ifneq ($(strip $(UNIT_OBJS)),)
PROGRAMS += $(B)/unit
endif

all: programs

include test/sim.mk

programs: $(B)/libraft.a $(B)/libraft_break.a $(PROGRAMS)

$(B)/libraft.a: $(OBJS)
	rm -f $@
	$(AR) rcs $@ $(OBJS)

$(B)/libraft_break.a: $(BREAK_OBJS)
	rm -f $@
	$(AR) rcs $@ $(BREAK_OBJS)

$(B)/datadriven: $(DD_OBJS) $(B)/libraft.a
	$(CC) $(CFLAGS_ALL) -o $@ $(DD_OBJS) $(B)/libraft.a $(LDFLAGS)

$(B)/unit: $(UNIT_OBJS) $(B)/libraft.a
	$(CC) $(CFLAGS_ALL) -o $@ $(UNIT_OBJS) $(B)/libraft.a $(LDFLAGS)

$(B)/%.o: %.c
	@mkdir -p $(@D)
	$(CC) $(CPPFLAGS_ALL) $(CFLAGS_ALL) -c -o $@ $<

$(B)/break/%.o: %.c
	@mkdir -p $(@D)
	$(CC) $(CPPFLAGS_ALL) -DRAFT_BREAK $(CFLAGS_ALL) -c -o $@ $<

check: all
	$(B)/unit
	@files=$$(find -L $(SCENARIOS) -name '*.txt' 2>/dev/null | sort); \
	if [ -n "$$files" ]; then $(B)/datadriven $$files; \
	else echo "no scenario files in $(SCENARIOS)"; fi

clean:
	rm -rf $(B)

-include $(wildcard $(B)/*.d $(B)/test/*.d $(B)/break/*.d $(B)/break/test/*.d)

.PHONY: all programs check clean
