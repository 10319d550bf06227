# sim.mk - "make sim" builds the simulator; included by the main Makefile.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/sim/sim.mk

include test/sim/replaced.mk

SIM_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard test/sim/*.c)))
SIM_KEPT_OBJS = $(filter-out $(SIM_REPLACED_FILES:.c=.o),$(CORE_OBJS) $(PROTO_OBJS) $(HOST_OBJS))

# From the archive the linker takes only what is needed: not the gateway or the
# SQL functions, and no object for which it has got a planted copy.
SIM_LINK = $(CC) $(CFLAGS) -shared $(SIM_OBJS) $(PLANTED) build/sim/kept.a \
	$(filter build/sanitize_%,$(OBJS)) $(LDFLAGS) $(SHLIB_LINK) $(SIM_OBSERVED:%=-Wl,--wrap=%)

sim: build/sim/sim.so

build/sim/kept.a: $(shlib) $(SIM_REPLACED_FILES) test/sim/replaced.mk
	@$(MKDIR_P) $(@D)
	rm -f $@
	$(AR) crsT $@ $(SIM_KEPT_OBJS)

build/sim/sim.so: $(SIM_OBJS) build/sim/kept.a
	test/sim/check-replaced '$(bindir)/postgres' build/sim/kept.a '$(SIM_REPLACED_SYMBOLS)' $(SIM_OBJS)
	$(SIM_LINK) -o $@

# For test/sim/plant: the commands that compile a changed copy and link it.  To
# run make for each bug would take longer than they do.
sim-commands: PLANTED = "$$@"
sim-commands:
	$(info $(CC) $(CFLAGS) -O0 -g0 -w $(CPPFLAGS) -c "$$@")
	$(info $(SIM_LINK) -Wl,--strip-debug)

$(SIM_OBJS): build/flags | $(PROTO_H)
-include $(wildcard $(SIM_OBJS:.o=.d))

clean: clean-sim
clean-sim:
	rm -f test/sim/*.o test/sim/*.d test/sim/*.gcno

.PHONY: sim sim-commands clean-sim
