# sim.mk - "make sim" builds the simulator; included by the main Makefile.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/sim/sim.mk

SIM_OBJS = $(patsubst %.c,%.o,$(sort $(wildcard test/sim/*.c)))

# The library has all objects of the extension.  Of two functions with one name
# the first counts, which is the simulator's.
SIM_LINK = $(CC) $(CFLAGS) -shared $(SIM_OBJS) $(PLANTED) $(OBJS) $(LDFLAGS) $(SHLIB_LINK) \
	-Wl,--allow-multiple-definition,--wrap=tree_next,--wrap=publish_revision,--wrap=raft_persisted

sim: build/sim/sim.so

build/sim/sim.so: $(SIM_OBJS) $(shlib)
	@$(MKDIR_P) $(@D)
	$(SIM_LINK) -o $@

# For test/sim/plant, which writes changed copies of source files.
sim-planted: $(PLANTED)
	$(SIM_LINK) -Wl,--strip-debug -o build/sim/planted.so

build/sim/planted/%.o: build/sim/planted/%.c FORCE
	$(CC) $(CFLAGS) -O0 -g0 -w $(CPPFLAGS) -iquote $(dir $*) -c -o $@ $<

$(SIM_OBJS): build/flags | $(PROTO_H)
-include $(wildcard $(SIM_OBJS:.o=.d))

clean: clean-sim
clean-sim:
	rm -f test/sim/*.o test/sim/*.d test/sim/*.gcno

.PHONY: sim sim-planted clean-sim
