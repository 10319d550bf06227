# llhttp.mk - where llhttp, the parser of HTTP/1.1, comes from.
#
# Debian 12 has no library, but the sources, in the package node-llhttp.  They
# are compiled in, with the strict rules that later versions always have.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   llhttp.mk

ifeq ($(wildcard /usr/include/llhttp.h)$(wildcard /usr/share/include/llhttp),/usr/share/include/llhttp)
LLHTTP_OBJS = $(addprefix build/llhttp/,api.o http.o llhttp.o)
LLHTTP_CPPFLAGS = -isystem /usr/share/include/llhttp -DLLHTTP_STRICT_MODE=1
else
LLHTTP_LIBS = -lllhttp
endif

build/llhttp/%.o: /usr/share/llhttp/%.c
	@mkdir -p $(@D)
	$(CC) $(LLHTTP_CFLAGS) $(LLHTTP_CPPFLAGS) -w -fvisibility=hidden -c -o $@ $<
