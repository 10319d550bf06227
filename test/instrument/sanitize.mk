# sanitize.mk - what SANITIZE=1 adds to the extension and to the modules of the
# storage and store tests.  Include it before PGXS.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/instrument/sanitize.mk

ifdef SANITIZE
INSTRUMENT := $(abspath $(dir $(lastword $(MAKEFILE_LIST))))

OBJS += build/sanitize_options.o build/sanitize_red_zones.o
PG_CPPFLAGS += -DREPORTS='"$(abspath $(INSTRUMENT)/../../build/sanitizers)"'

# PostgreSQL's -fwrapv and _FORTIFY_SOURCE would hide errors.  A null pointer
# with a length of 0 is none (see the main Makefile); with another it crashes.
PG_CFLAGS += -Og -g1 -fsanitize=address,undefined -fno-sanitize=nonnull-attribute \
	-fno-wrapv -Wp,-U_FORTIFY_SOURCE

# With these flags gcc warns of the variable of PG_TRY() that is set only after
# the jump.  The ordinary build still checks our own variables.
PG_CFLAGS += -Wno-clobbered

# If it shares symbols with the runtime of AddressSanitizer, it ignores log_path.
SHLIB_LINK += -static-libubsan -Wl,-Bsymbolic

build/sanitize_%.o: $(INSTRUMENT)/%.c
	$(CC) $(CFLAGS) $(CPPFLAGS) -c -o $@ $<
endif
