# replaced.mk - all that the simulator replaces.  Anything else fails its build.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/sim/replaced.mk

# Files of ours that are left out.  The simulator implements their headers, as
# far as the member uses them.
SIM_REPLACED_FILES = \
	src/main.c \
	src/backup/etcd_dir.c \
	src/lockfree/parking.c \
	src/member/courier/detour.c \
	src/member/damage/damage_file.c \
	src/member/membership/fence.c \
	src/member/membership/powerloss.c \
	src/member/network/outgoing.c \
	src/member/network/streams.c \
	src/member/process/launcher.c \
	src/member/reports/ages_file.c \
	src/member/requests/author.c \
	src/member/shmem/usage_session.c \
	src/member/shmem/wakeup.c \
	src/member/trust/certificates.c \
	src/member/world/world.c \
	src/storage/extend.c \
	src/storage/gate.c \
	src/storage/open.c \
	src/storage/recent.c \
	src/storage/truncate.c \
	src/store/copy/export_lock.c \
	src/util/fault.c \
	src/util/subxact.c

# Of PostgreSQL and libc, for our code only: relations and pages (buffers.c)
SIM_REPLACED_SYMBOLS = BufferGetBlockNumber GetAccessStrategy LocalBufferBlockPointers \
	LockBuffer LockBufferInternal MarkBufferDirty NLocBuffer PrefetchBuffer ReadBuffer \
	ReadBufferExtended RelationGetNumberOfBlocksInFork ReleaseBuffer UnlockBuffer \
	UnlockReleaseBuffer relation_close
# the WAL (disk.c)
SIM_REPLACED_SYMBOLS += RecoveryInProgress XLogBeginInsert XLogInsert XLogRegisterBufData \
	XLogRegisterBuffer XLogCheckBufferNeedsBackup
# time and chance (clocks.c, world.c)
SIM_REPLACED_SYMBOLS += GetCurrentTimestamp clock_gettime pg_strong_random
# shared memory (server.c, world.c)
SIM_REPLACED_SYMBOLS += ShmemInitStruct dsa_allocate_extended dsa_free dsa_get_address
# the process (backend.c, trace.c)
SIM_REPLACED_SYMBOLS += ExceptionalCondition MyProc MyProcNumber before_shmem_exit pg_usleep

# Functions of ours that run as they are.  Before a call from another file, the
# simulator's __wrap_NAME() makes a check or lets time pass.
SIM_OBSERVED = pagelog_admit_readers pagelog_finish publish_revision raft_persisted raft_propose \
	store_apply tree_next
