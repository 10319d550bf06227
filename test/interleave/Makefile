# Makefile for the scenarios in shared memory; see README.md.  It needs gcc.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/interleave/Makefile

PG_CONFIG ?= pg_config
WERROR ?= -Werror
TOP = ../..
SRC = $(TOP)/src
BUILD = build

# The real code of each scenario
COMMON = lockfree/parking $(addprefix member/shmem/,shared revision wakeup)
requests = $(addprefix member/requests/,answers borrow client generation owner pending propose \
	reads requests slots way_out)
watches = lockfree/ring store/mvcc/range_index watch/cursor \
	$(addprefix sql/notify/feed/,feed fill follower reader record registry)
sessions = member/leases/session_keeper member/leases/session_lease

# What that code calls only on paths that no scenario takes
UNREACHED = dsa_allocate_extended dsa_free dsa_get_address member_open_store peers_find \
	peers_queue_forward peers_queue_receipt_request quarantine_errhint relation_close sizes_get \
	space_refusal_report store_generation store_read_deferred store_read_meta

# The same for the watches, and the functions that may return 0 there and do nothing
$(BUILD)/watches: UNREACHED = AbortCurrentTransaction CommitTransactionCommand GetUserNameFromId \
	SendProcSignal StartTransactionCommand open_commit_of permit_role \
	queue_position_advance queue_position_excess relay_check relay_range relay_read
$(BUILD)/watches: IGNORED = GetDatabaseEncoding GetSessionUserId InvalidateCatalogSnapshot \
	$(addprefix dsa_,attach_in_place create_in_place create_in_place_ext detach free pin pin_mapping \
	set_size_limit) list_free list_free_deep member_store_went_back named_changed_at named_version \
	open_commits open_commits_last_revision permit_role_changes progress_note relation_close \
	store_auth_enabled timed_call_note_wait

# The same for the sessions
$(BUILD)/sessions: IGNORED = GetSessionUserId GetUserNameFromId member_reaches_leader session_set_stake

PROGRAMS = $(addprefix $(BUILD)/,requests watches sessions)
RUNTIME = $(addprefix $(BUILD)/,kernel.o memory.o scheduler.o server.o)
PROTO = $(patsubst $(TOP)/proto/%.proto,build/%.pb-c.o,$(wildcard $(TOP)/proto/*.proto))

FLAGS := -g -D_GNU_SOURCE -U_FORTIFY_SOURCE -DUSE_ASSERT_CHECKING -DUSE_FAULT_POINTS -Wall $(WERROR) \
	-fno-pie -fno-strict-aliasing -fwrapv -ffunction-sections -MD -MP \
	$(addprefix -I,$(shell $(PG_CONFIG) --includedir-server --includedir) $(SRC) $(TOP)/raft build)
# Without optimization, each access in the source is one in the program.
INTERCEPT = -O0 -include intercept.h -fsanitize=thread --param tsan-instrument-func-entry-exit=0
LIBS := $(addprefix -L,$(shell $(PG_CONFIG) --pkglibdir --libdir)) -lpgcommon -lpgport -lprotobuf-c -lm

all: $(PROGRAMS)

.SECONDEXPANSION:
tested = $(patsubst %,$(BUILD)/tested/%.o,$(COMMON) $($1))
$(PROGRAMS): $(BUILD)/%: $(BUILD)/%.o $$(call tested,$$*) $(RUNTIME) $(PROTO)
	gcc -no-pie -o $@ $^ $(LIBS) -Wl,--gc-sections,-z,now,-T,private.ld $(UNREACHED:%=-Wl,--defsym=%=0) \
		$(IGNORED:%=-Wl,--defsym=%=do_nothing)

$(BUILD)/watches: $(BUILD)/history.o
$(BUILD)/tested/sql/notify/%.o: INTERCEPT += -include small_feed.h
$(BUILD)/tested/lockfree/ring.o: INTERCEPT += -DCOPIES_MAY_RACE

$(BUILD)/tested/%.o: $(SRC)/%.c Makefile | $(PROTO)
	@mkdir -p $(@D)
	gcc $(FLAGS) $(INTERCEPT) -c -o $@ $<

$(BUILD)/%.o: %.c Makefile | $(PROTO)
	gcc $(FLAGS) $(if $(filter $@,$(RUNTIME)),-O2,$(INTERCEPT)) -c -o $@ $<

$(PROTO:.o=.c) &: $(wildcard $(TOP)/proto/*.proto)
	@mkdir -p build
	protoc-c --proto_path=$(TOP)/proto --c_out=build $^

$(PROTO): %.o: %.c
	gcc -w -Ibuild -c -o $@ $<

-include $(wildcard $(BUILD)/*.d $(addprefix $(BUILD)/tested/*/,*.d */*.d */*/*.d))

clean:
	rm -rf build

.PHONY: all clean
