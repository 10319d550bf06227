# libraries.mk - what the build takes from the system, where systems differ.
#
# The variables are found out here.  To choose, set them for make:
#
#   HTTP_PARSER   llhttp, node-llhttp or http-parser; see llhttp.mk
#   WEBSOCKETS    yes or no; they need wslay
#   PROTOC        the compiler of protobuf-c
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   libraries.mk

has_program = $(shell command -v $(1))

# PostgreSQL names the compiler that has built it, which only that machine may have.
# Another one may refuse the options for its warnings.
POSTGRES_CC := $(shell $(PG_CONFIG) --cc)
ifeq ($(origin CC),command line)
USABLE_CC := $(CC)
else ifneq ($(call has_program,$(firstword $(POSTGRES_CC))),)
USABLE_CC := $(POSTGRES_CC)
else
USABLE_CC := cc
FOREIGN_WARNINGS := $(filter-out -Wall -Wno-%,$(filter -W%,$(shell $(PG_CONFIG) --cflags)))
endif

POSTGRES_CPPFLAGS := $(shell $(PG_CONFIG) --cppflags)
has_header = $(shell $(USABLE_CC) $(POSTGRES_CPPFLAGS) -E -include $(1) -x c /dev/null >/dev/null 2>&1 && echo yes)

# Later versions of protobuf-c can be without protoc-c, and are a plugin of protoc.
ifndef PROTOC
PROTOC := $(if $(call has_program,protoc-c),protoc-c,protoc)
endif

# protobuf-c initialises the union of a oneof with {0}, which from GCC 15 on clears only
# the first member.  The library would free what it finds in the rest of a longer one.
UNION_CFLAGS := $(shell $(USABLE_CC) -Werror -fzero-init-padding-bits=unions -E -x c /dev/null \
	>/dev/null 2>&1 && echo -fzero-init-padding-bits=unions)

include $(dir $(lastword $(MAKEFILE_LIST)))llhttp.mk

# For the files of src/gateway/http
HTTP_CPPFLAGS = $(LLHTTP_CPPFLAGS)
HTTP_LIBS = -lnghttp2 $(LLHTTP_LIBS)

ifndef WEBSOCKETS
WEBSOCKETS := $(or $(call has_header,wslay/wslay.h),no)
endif
ifeq ($(WEBSOCKETS),yes)
HTTP_LIBS += -lwslay
else ifeq ($(WEBSOCKETS),no)
HTTP_CPPFLAGS += -DNO_WEBSOCKETS
UNUSED_SOURCES += %/http/websocket.c %/http/websocket_send.c
else
$(error WEBSOCKETS must be yes or no, not "$(WEBSOCKETS)")
endif
