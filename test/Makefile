# Makefile for the tools of the TAP tests: a load generator that records what
# it did, a checker that decides whether the record is linearizable, links that
# can be cut, sessions that listen, that contend for a lock, or that count, and a
# time of day and a name server that can be set.
#
#   make            build them into build/
#   make check      prove that the checker tells good histories from bad ones
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/Makefile

PG_CONFIG ?= pg_config
CC ?= cc
WERROR ?= -Werror
CFLAGS ?= -O2 -g
PGQ_CFLAGS = $(CFLAGS) -std=gnu2x -D_GNU_SOURCE -Wall -Wextra -Wmissing-prototypes \
	-Wdeclaration-after-statement $(WERROR)

PROGRAMS = build/load build/linearize build/make_history build/proxy build/watchers build/lockers \
	build/counters build/paces build/room_plans build/rulings build/start_decisions \
	build/timeofday.so build/slowdisk.so build/names.so \
	build/failing.so build/badsector.so build/statfs.so build/renames.so build/diskgate build/volatile_disk

vpath %.c tools
vpath %.h tools

all: $(PROGRAMS)

# Debian keeps libpq-fe.h where pg_config of a moved server may not look.
build/load: load.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -pthread -I"$$($(PG_CONFIG) --includedir)" -I/usr/include/postgresql -o $@ $< \
		-L"$$($(PG_CONFIG) --libdir)" -lpq

build/watchers: watchers.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -I"$$($(PG_CONFIG) --includedir)" -I/usr/include/postgresql -o $@ $< \
		-L"$$($(PG_CONFIG) --libdir)" -lpq

build/lockers: lockers.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -I"$$($(PG_CONFIG) --includedir)" -I/usr/include/postgresql -o $@ $< \
		-L"$$($(PG_CONFIG) --libdir)" -lpq

build/counters: counters.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -pthread -I"$$($(PG_CONFIG) --includedir)" -I/usr/include/postgresql -o $@ $< \
		-L"$$($(PG_CONFIG) --libdir)" -lpq

build/linearize: linearize.c search.c history.c history.h Makefile | build
	$(CC) $(PGQ_CFLAGS) -o $@ $(filter %.c,$^)

build/volatile_disk: volatile_disk.c write_cache.c write_cache.h Makefile | build
	$(CC) $(PGQ_CFLAGS) -o $@ $(filter %.c,$^)

build/make_history: make_history.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -o $@ $<

build/paces: paces.c ../src/member/reports/pace.c ../src/member/reports/pace.h ../src/member/shmem/status.h
build/room_plans: room_plans.c ../src/room/room.c ../src/room/room.h
build/rulings: rulings.c ../src/judge/judge.c ../src/judge/judge.h
build/start_decisions: start_decisions.c ../src/member/start/decision.c ../src/member/start/decision.h
build/paces build/room_plans build/rulings build/start_decisions: Makefile | build
	$(CC) $(CFLAGS) -D_GNU_SOURCE -Wall $(WERROR) -I../src -isystem "$$($(PG_CONFIG) --includedir-server)" -o $@ $(filter %.c,$^) \
		-L"$$($(PG_CONFIG) --pkglibdir)" -L"$$($(PG_CONFIG) --libdir)" -lpgcommon -lpgport -lm

build/proxy build/diskgate: build/%: %.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -o $@ $<

build/timeofday.so build/slowdisk.so build/names.so build/failing.so build/badsector.so build/statfs.so \
		build/renames.so: build/%.so: %.c Makefile | build
	$(CC) $(PGQ_CFLAGS) -fPIC -shared -o $@ $< -ldl

build:
	mkdir -p build

check: $(PROGRAMS)
	tools/check_linearize

clean:
	rm -rf build

.PHONY: all check clean
