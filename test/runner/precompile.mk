# precompile.mk - read after the top Makefile: gcc parses postgres.h once, and not for each file.
#
# Each file includes that header first, so the compiler's verdicts and code stay the same.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/precompile.mk

PRECOMPILED = build/precompiled/postgres.h.gch

$(PRECOMPILED): build/flags
	@$(MKDIR_P) $(@D)
	ln -sf '$(includedir_server)/postgres.h' $(@D)
	$(CC) $(CFLAGS) $(CPPFLAGS) -x c-header $(@D)/postgres.h -o $@

$(HOST_OBJS) $(SIM_OBJS): $(PRECOMPILED)
$(HOST_OBJS) $(SIM_OBJS): private CC += -iquote $(dir $(PRECOMPILED))

-include $(wildcard $(PRECOMPILED:.gch=.d))
