# Makefile for the fuzz targets of the gateway's protocols and of JSON.  The
# files under test are compiled unchanged, without a server, with the address
# and undefined behaviour sanitizers.
#
#   make               build/fuzz, with gcc or any compiler that has the sanitizers
#   make check         run a limited number of inputs for each target
#   make libfuzzer     build/libfuzzer_TARGET, with clang (CLANG=clang-14)
#
# json.dict is libFuzzer's dictionary for the target json.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/fuzz/Makefile

PG_CONFIG ?= pg_config
CC ?= cc
CLANG ?= $(firstword $(wildcard /usr/bin/clang /usr/bin/clang-[0-9]*))
WERROR ?= -Werror
RUNS ?= 20000
SEED ?= 1

TOP = ../..
include $(TOP)/libraries.mk
LLHTTP_CFLAGS = -O1 -g $(SANITIZE)

TARGETS = http1 http2 grpc message json websocket bolt
GATEWAY = $(TOP)/src/gateway
# All of the transport but what needs a socket, and the calls without what they ask the member for
TRANSPORT = $(TOP)/src/util/timers.c $(filter-out $(UNUSED_SOURCES),$(wildcard $(GATEWAY)/http/*.c)) \
	$(filter-out %/listen.c %/poll.c %/tls.c,$(wildcard $(GATEWAY)/transport/*.c)) $(wildcard $(GATEWAY)/memory/*.c) \
	$(addprefix $(GATEWAY)/call/,call.c client_version.c grpc.c json.c method.c origin.c overload.c route.c run.c server_call.c)
PROTO = $(patsubst $(TOP)/proto/%.proto,$(TOP)/proto/build/%.pb-c.c,$(wildcard $(TOP)/proto/*.proto))
EVERY = build/every.pb-c.c
SOURCES = $(EVERY) bolt.c fuzz.c json.c json_make.c jsonb.c numeric.c postgres.c services.c $(TRANSPORT) \
	$(wildcard $(TOP)/src/json/*.c $(TOP)/src/bolt/*.c) $(TOP)/src/util/pbmem.c $(PROTO) $(LLHTTP_OBJS)
HEADERS = $(EVERY:.c=.h) $(wildcard *.h $(TOP)/src/*/*.h $(TOP)/src/*/*/*.h $(TOP)/proto/build/*.h)

SANITIZE = -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
PGQ_CFLAGS = -O1 -g -std=gnu2x -D_GNU_SOURCE -DUSE_ASSERT_CHECKING -Wall -Wextra -Wno-unused-parameter \
	-Wno-missing-field-initializers -Wno-missing-braces -Wno-sign-compare -Wno-clobbered $(WERROR) -fno-strict-aliasing -fwrapv $(HTTP_CPPFLAGS) \
	-I"$$($(PG_CONFIG) --includedir-server)" -I"$$($(PG_CONFIG) --includedir)/internal" -I. -Ibuild -idirafter $(TOP)/src -idirafter $(TOP)/raft -idirafter $(TOP)/proto/build
# PostgreSQL's own JSON parser comes from its library for client programs.
LIBS = -L"$$($(PG_CONFIG) --pkglibdir)" -L"$$($(PG_CONFIG) --libdir)" -lpgcommon -lpgport $(HTTP_LIBS) -lz -lcrypto -lprotobuf-c \
	-Wl,--wrap=clock_gettime

all: build/fuzz

build/fuzz: $(SOURCES) $(HEADERS) Makefile | build
	$(CC) $(PGQ_CFLAGS) $(UNION_CFLAGS) $(SANITIZE) -o $@ $(SOURCES) $(LIBS)

# A program's target is its position in TARGETS, as in fuzz.c.
libfuzzer: $(SOURCES) $(HEADERS) Makefile | build
	@test -n "$(CLANG)" || { echo "libFuzzer needs clang"; exit 1; }
	n=0; for target in $(TARGETS); do \
		$(CLANG) $(filter-out -Wno-clobbered,$(PGQ_CFLAGS)) -Wno-ignored-attributes -Wno-unknown-warning-option -DLIBFUZZER=$$n $(SANITIZE) -fsanitize=fuzzer -o build/libfuzzer_$$target $(SOURCES) $(LIBS) || exit 1; \
		n=$$((n + 1)); \
	done

$(PROTO):
	$(MAKE) -C $(TOP) PG_CONFIG='$(PG_CONFIG)' $(@:$(TOP)/%=%)

build/every.pb-c.c build/every.pb-c.h: every.proto | build
	$(PROTOC) --c_out=build $<

build:
	mkdir -p build

# The current input is kept in a file, which shows the input that failed.
check: build/fuzz
	@passed=0; failed=0; for target in $(TARGETS); do \
		if ./build/fuzz $$target --seed $(SEED) --runs $(RUNS) --keep build/input_$$target; then passed=$$((passed + 1)); \
		else failed=$$((failed + 1)); echo "fuzz $$target failed; its input is test/fuzz/build/input_$$target"; fi; \
	done; echo "$$passed passed, $$failed failed"; test $$failed -eq 0

clean:
	rm -rf build

.PHONY: all check clean libfuzzer
