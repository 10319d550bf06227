# Builds the load generators; called by bench/common.sh.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/tools/Makefile

PG_CONFIG ?= pg_config
CFLAGS ?= -O2
CFLAGS += -D_GNU_SOURCE -Wall -Wextra -Wno-unused-parameter

all: grpcload sqlload nowork flushes

grpcload: grpcload.o fill.o pages.o renewals.o watchers.o watches.o kubernetes.o keys.o grpc.o protobuf.o load.o
	$(CC) $(CFLAGS) -o $@ $^ -lnghttp2

sqlload: sqlload.o watchers.o sqlwatches.o load.o
	$(CC) $(CFLAGS) -o $@ $^ -L"$$($(PG_CONFIG) --libdir)" -lpq

nowork: nowork.o
	$(CC) $(CFLAGS) -o $@ $^ -lnghttp2

flushes: flushes.o
	$(CC) $(CFLAGS) -o $@ $^

%.o: %.c $(wildcard *.h) Makefile
	$(CC) $(CFLAGS) -I"$$($(PG_CONFIG) --includedir)" -c -o $@ $<

clean:
	rm -f grpcload sqlload nowork flushes *.o

.PHONY: all clean
