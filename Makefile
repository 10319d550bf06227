#-------------------------------------------------------------------------
#
# Makefile for pg_quorum
#
#   make                  build the extension
#   make install          install it into the PostgreSQL of PG_CONFIG
#   make installcheck     pg_regress (sql/, expected/), then TAP (t/), each on
#                         servers of their own; not as root
#   make tools            build the load generator and other tools of the tests
#   make sim              build the simulator of the member (test/sim/README.md)
#   make test-modules     build the modules of test/storage and test/store
#   make dist             make the archive for PGXN, from the last commit
#   make coverage         run the tests (or TESTS), and report lines and branches
#   make compile_commands.json   for clangd and clang-tidy
#   make ASSERT=1         with the extension's assertions compiled in
#   make FAULT_POINTS=1   with places where tests can make a worker fail
#   make SANITIZE=1       with sanitizers; only for SANITIZE=1 scripts/test
#   make COVERAGE=1       with gcov's counters; only for COVERAGE=1 scripts/test
#   make LLVM=1           also build bitcode for inlining (needs clang)
#   make CC=clang         with another compiler than that of PostgreSQL
#   make WERROR=-Werror   treat warnings as errors, as ASSERT and FAULT_POINTS do
#   make WEBSOCKETS=no    without wslay; libraries.mk has this and other choices
#
# The consensus core in raft/ is compiled into the module; it also has a
# Makefile of its own, which needs no PostgreSQL.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   Makefile
#
#-------------------------------------------------------------------------

PG_CONFIG ?= pg_config
# Another compiler has other warnings, which must not stop a user's build.
WERROR ?= $(if $(ASSERT)$(FAULT_POINTS),-Werror)

include libraries.mk

PROTO = $(sort $(wildcard proto/*.proto))
PROTO_C = $(PROTO:proto/%.proto=proto/build/%.pb-c.c)
PROTO_H = $(PROTO_C:.c=.h)
PROTO_OBJS = $(PROTO_C:.c=.o)

# The wildcards tolerate empty folders, so that a partial tree still builds.
CORE_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard raft/*.c)))
HOST_OBJS = $(patsubst %.c,%.o,$(filter-out src/shim/% src/inspect/% $(UNUSED_SOURCES),$(sort $(wildcard src/*.c src/*/*.c src/*/*/*.c src/*/*/*/*.c))))
OBJS = $(CORE_OBJS) $(PROTO_OBJS) $(HOST_OBJS) build/console_files.o
CONSOLE = $(sort $(wildcard $(addprefix console/,*.html *.css *.svg *.js views/*.js)))

LLHTTP_CFLAGS = $(CFLAGS)

ifneq ($(strip $(HOST_OBJS)),)
MODULE_big = pg_quorum
endif

EXTENSION = $(patsubst %.control,%,$(wildcard control/*.control))
DATA = $(wildcard control/*.sql)
PGFILEDESC = "pg_quorum - a replicated key-value store inside PostgreSQL"

PG_CFLAGS = -Wall -Wextra -Wno-unused-parameter $(WERROR) $(UNION_CFLAGS)
# Empty bytes and arrays have a null pointer, as in protobuf-c, and go to memcpy()
# and memcmp() with a length of 0.  The compiler must conclude nothing from that.
PG_CFLAGS += -fno-delete-null-pointer-checks
ifdef ASSERT
PG_CPPFLAGS += -DUSE_ASSERT_CHECKING
endif
ifdef FAULT_POINTS
PG_CPPFLAGS += -DUSE_FAULT_POINTS
endif
# The version has one source, META.json.  (VERSION is that of PostgreSQL.)
QUORUM_VERSION := $(shell sed -n 's/^   "version": "\(.*\)",/\1/p' META.json)
PG_CPPFLAGS += -DPGQ_VERSION='"$(QUORUM_VERSION)"'
# The compiler gives no warnings about the headers in a folder of -idirafter.
PG_CPPFLAGS += -MD -MP -I$(libpq_srcdir) -idirafter $(srcdir)/proto/build

SHLIB_LINK = $(libpq) $(PTHREAD_LIBS) -lcrypt
# PGXS hides our symbols only from version 16 on.  Without these options, a symbol of
# another extension could take the place of ours with the same name.
PG_CFLAGS += -fno-semantic-interposition
SHLIB_LINK += -Wl,-Bsymbolic
# See src/util/reason.c.
SHLIB_LINK += -Wl,--wrap=errfinish,--wrap=err_generic_string
ifneq ($(strip $(PROTO)),)
SHLIB_LINK += -lprotobuf-c
endif
ifneq ($(wildcard src/gateway/*.c),)
SHLIB_LINK += $(LLHTTP_OBJS) $(HTTP_LIBS) -lssl -lcrypto -lz
endif

# test/instrument/instrument.sh provides the servers for SANITIZE and COVERAGE.
include test/instrument/sanitize.mk
ifdef COVERAGE
OBJS += test/instrument/counters.o
PG_CFLAGS += -O0 --coverage -fprofile-update=atomic -fdata-sections \
	-Wp,-U_FORTIFY_SOURCE
SHLIB_LINK += -Wl,-T,test/instrument/counters.ld,--wrap=__gcov_exit
PG_CPPFLAGS += -DCOUNTERS='"$(CURDIR)/build/counters"'
endif

# pg_regress runs in a temporary instance that preloads the library.
REGRESS = $(patsubst sql/%.sql,%,$(sort $(wildcard sql/*.sql)))
REGRESS_PLACES = --temp-instance=tmp_check/instance
REGRESS_OPTS = $(REGRESS_PLACES) --temp-config=test/regress.conf --encoding=UTF8
TAP_TESTS = $(if $(wildcard t/*/*.pl),1)
REGRESS_PREP = tmp_check $(if $(TAP_TESTS),tools)
PROVE_TESTS ?= t/*/*.pl
PG_PROVE_FLAGS = -I $(srcdir)/t/lib

EXTRA_CLEAN = proto/build build compile_commands.json test/instrument/counters.o \
	$(foreach suffix,d gcno gcda,$(OBJS:.o=.$(suffix)) test/instrument/counters.$(suffix))

ifndef LLVM
override with_llvm := no
endif

PGXS := $(shell $(PG_CONFIG) --pgxs)
ifeq ($(wildcard $(PGXS)),)
$(error $(PG_CONFIG) names no PGXS makefile: install the server's development package or set PG_CONFIG)
endif
include $(PGXS)
CC = $(USABLE_CC)
ifdef FOREIGN_WARNINGS
override CFLAGS := $(filter-out $(FOREIGN_WARNINGS),$(CFLAGS))
endif

# Ubuntu's PostgreSQL asks for optimization at link time, with which nothing here is tested.
ifneq ($(filter -flto%,$(CFLAGS)),)
override CFLAGS += -fno-lto
endif

# Our folders come after PostgreSQL's, so that no header of ours can stand in
# for one of its own ("storage/...").
override CPPFLAGS += -I$(srcdir)/src -I$(srcdir)/raft

# PostgreSQL passes on the options and attributes of the compiler that built it.
CLANG_CFLAGS = -Wno-unknown-warning-option -Wno-ignored-optimization-argument \
	-Wno-ignored-attributes -Wno-cast-function-type-strict
ifneq ($(findstring clang,$(CC)),)
override CFLAGS += $(CLANG_CFLAGS)
endif

# Generated code follows its generator's rules about warnings, not ours.
$(PROTO_OBJS): private CFLAGS += -w

proto/build/%.pb-c.c proto/build/%.pb-c.h: proto/%.proto
	@$(MKDIR_P) proto/build
	$(PROTOC) --proto_path=proto --c_out=proto/build $<

# The console is part of the library.  A folder changes when a file is removed.
build/console_files.c: scripts/lib/embed-console console/. console/views/. $(CONSOLE)
	@$(MKDIR_P) build
	$(SHELL) scripts/lib/embed-console $(CONSOLE) >$@.new && mv $@.new $@

# musl declares getcontext() and does not have it, which would show only when the
# server loads the library.  This file has the option that links it, if one is needed.
build/context_libs: scripts/lib/context-libs build/flags
	$(SHELL) $< $(CC) $(LDFLAGS) >$@.new && mv $@.new $@
$(shlib): build/context_libs
$(shlib): private SHLIB_LINK += $$(cat build/context_libs)

$(OBJS) $(LLHTTP_OBJS): build/flags | $(PROTO_H)
$(shlib): $(LLHTTP_OBJS)

# Other programs than the server load this too, so it gets no instruments.
SHIM = build/pg_quorum_shim$(DLSUFFIX)
$(SHIM): src/shim/shim.c build/flags
	$(CC) $(filter-out -fvisibility=% -fsanitize% --coverage -MD -MP,$(CFLAGS) $(CPPFLAGS) $(LDFLAGS)) -shared -o $@ $<
all: $(SHIM)
install: install-shim
install-shim: $(SHIM) installdirs-lib
	$(INSTALL_SHLIB) $< '$(DESTDIR)$(pkglibdir)/'
uninstall: uninstall-shim
uninstall-shim:
	rm -f '$(DESTDIR)$(pkglibdir)/$(notdir $(SHIM))'

# With this program the command reads backups.  It has the library's readers, of which the linker
# keeps only the functions that need no server, and no instruments either.
INSPECT = build/pg_quorum_inspect
INSPECT_OWN = $(wildcard src/inspect/*.c)
INSPECT_OBJS = $(patsubst %.c,build/inspect/%.o,$(INSPECT_OWN) $(PROTO_C) \
	$(addprefix src/,backup/load.c bolt/page.c bolt/reader.c migration/backups/backups.c \
	store/auth/bcrypt.c store/auth/password.c store/copy/copy.c store/provenance/block.c util/pbmem.c))
INSPECT_CFLAGS = $(filter-out -fsanitize% --coverage,$(CFLAGS)) -ffunction-sections -fdata-sections
build/inspect/%.o: %.c build/flags | $(PROTO_H)
	@$(MKDIR_P) $(@D)
	$(CC) $(INSPECT_CFLAGS) $(if $(filter proto/%,$<),-w) $(CPPFLAGS) -c -o $@ $<
$(INSPECT): $(INSPECT_OBJS)
	$(CC) $(INSPECT_CFLAGS) $(LDFLAGS) -Wl,--gc-sections -o $@ $^ -lprotobuf-c -lcrypto
all: $(INSPECT)
install: install-inspect
install-inspect: $(INSPECT) installdirs-lib
	$(INSTALL_PROGRAM) $< '$(DESTDIR)$(pkglibdir)/'
uninstall: uninstall-inspect
uninstall-inspect:
	rm -f '$(DESTDIR)$(pkglibdir)/$(notdir $(INSPECT))'

# The headers of a PostgreSQL that was built for glibc before 2.26, as that of conda-forge
# is, include xlocale.h.  Its contents are now in locale.h.
ifeq ($(call has_header,$(includedir_server)/c.h),)
override CPPFLAGS += -idirafter build/include
$(OBJS) $(SHIM) $(INSPECT_OBJS): | build/include/xlocale.h
endif
build/include/xlocale.h:
	@$(MKDIR_P) $(@D)
	echo '#include <locale.h>' >$@

# Changed flags rebuild everything, as changed headers do.
build/flags: FORCE
	@$(MKDIR_P) build
	@echo '$(subst ','\'',$(CC) $(CFLAGS) $(CPPFLAGS))' >build/flags.new
	@cmp -s build/flags.new $@ || cp build/flags.new $@
	@rm -f build/flags.new

# Another choice of libraries.mk rebuilds only the files that depend on it.
HTTP_OBJS = $(filter src/gateway/http/%,$(OBJS))
$(HTTP_OBJS): private override CPPFLAGS += $(HTTP_CPPFLAGS)
$(HTTP_OBJS): build/http_flags
build/http_flags: FORCE
	@$(MKDIR_P) build
	@echo '$(HTTP_CPPFLAGS)' | cmp -s - $@ || echo '$(HTTP_CPPFLAGS)' >$@

all: notices
notices:
ifeq ($(HTTP_PARSER),http-parser)
	@echo 'note: this build has no llhttp, and parses HTTP/1.1 with its predecessor http-parser'
endif
ifeq ($(WEBSOCKETS),no)
	@echo 'note: this build has no wslay, and so no WebSockets; gRPC, JSON and the console work'
endif
	@$(CC) $(POSTGRES_CPPFLAGS) -E -include nghttp2/nghttp2.h -x c /dev/null | grep -q stream_reset_rate_limit || \
		echo 'note: this nghttp2 is old, and may not limit a client that resets streams without end'

-include $(wildcard $(OBJS:.o=.d) $(INSPECT_OBJS:.o=.d))

include test/sim/sim.mk

tmp_check:
	$(MKDIR_P) $@

# The load generator and the history checker of the TAP tests.
tools:
	$(MAKE) -C test PG_CONFIG='$(PG_CONFIG)'
clean: clean-tools
clean-tools:
	$(MAKE) -C test clean

test-modules: $(PROTO_OBJS) $(filter $(addprefix src/,storage/% store/% util/% settings/% migration/entry%),$(OBJS))
	$(MAKE) -C test/storage
	$(MAKE) -C test/store

coverage:
	MAKEFLAGS= COVERAGE=1 PG_CONFIG='$(PG_CONFIG)' scripts/test $(or $(TESTS),regress tap)

AS_COMPILE_COMMANDS = my ($$folder, $$files, @words) = @ARGV; \
	print JSON::PP->new->pretty->canonical->encode([ map { +{ directory => $$folder, \
		file => $$_, arguments => [ @words, "-c", $$_ ] } } split(" ", $$files) ])
compile_commands.json: FORCE | $(PROTO_H)
	@perl -MJSON::PP -e '$(AS_COMPILE_COMMANDS)' '$(CURDIR)' '$(CORE_OBJS:.o=.c) $(HOST_OBJS:.o=.c) $(INSPECT_OWN)' \
		$(CC) $(filter-out -MD -MP $(UNION_CFLAGS),$(CFLAGS) $(CPPFLAGS)) $(HTTP_CPPFLAGS) $(CLANG_CFLAGS) >$@

dist:
	@$(MKDIR_P) build
	git archive --format=zip --prefix=pg_quorum-$(QUORUM_VERSION)/ -o build/pg_quorum-$(QUORUM_VERSION).zip HEAD
	@echo build/pg_quorum-$(QUORUM_VERSION).zip

.PHONY: FORCE notices tools clean-tools test-modules dist install-shim uninstall-shim \
	install-inspect uninstall-inspect
