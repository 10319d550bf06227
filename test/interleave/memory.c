/*-------------------------------------------------------------------------
 *
 * memory.c
 *	  Shared memory of a processor with weak ordering.
 *
 * Each process has a vector clock, which tells what it is certain to see of the
 * others.  Only locks and barriers pass that knowledge on.  A read of an atomic
 * may return any value that the reader is not certain to see replaced.  Other
 * memory must be free of data races, so that the order cannot matter.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/memory.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "interleave.h"

#define SHARED_BYTES			(512 * 1024)

/* Ends a loop that touches no shared memory, and so takes no step */
#define MAX_ACCESSES			100000000

typedef struct Clock
{
	uint32		of[MAX_PROCESSES];
} Clock;

typedef struct View
{
	Clock		known;
	Clock		released;		/* known at the last write barrier */
	Clock		pending;		/* known after the next read barrier */
} View;

typedef struct Version
{
	struct Version *older;
	uint64		value;
	Clock		released;		/* by its writer */
	Clock		seen;			/* when each process first saw it; 0: never */
} Version;

typedef struct Byte
{
	Version    *latest;			/* if an atomic begins here */
	Clock		used;			/* the last accesses; of a lock, its release */
	uint32		written;
	int8		writer;
	bool		is_lock;
	bool		unlocked;
} Byte;

static char shared[SHARED_BYTES] pg_attribute_aligned(128);
static Byte bytes[SHARED_BYTES];
static Size allocated;
static int	accesses;
static View views[MAX_PROCESSES];
static Clock last_barrier;

static Byte *
byte_at(const volatile void *address)
{
	uintptr_t	offset = (uintptr_t) address - (uintptr_t) shared;

	return offset < SHARED_BYTES ? &bytes[offset] : NULL;
}

static void
merge(Clock *into, const Clock *from)
{
	for (int i = 0; i < MAX_PROCESSES; i++)
		into->of[i] = Max(into->of[i], from->of[i]);
}

static uint32
tick(void)
{
	return ++views[me].known.of[me];
}

void *
memory_allocate(Size size)
{
	char	   *start = shared + allocated;

	allocated += CACHELINEALIGN(size);
	check(allocated <= SHARED_BYTES);
	return start;
}

/* ---------- ordinary memory ---------- */

/* The process whose access is not ordered before this one, or -1 */
static int
rival(const Byte *byte, bool writes)
{
	const Clock *known = &views[me].known;

	for (int i = 0; writes && i < MAX_PROCESSES; i++)
		if (byte->used.of[i] > known->of[i])
			return i;
	return byte->written > known->of[byte->writer] ? byte->writer : -1;
}

static void
touch(const void *address, Size len, bool writes, const void *code)
{
	Byte	   *first = byte_at(address);
	uint32		now;

	if (++accesses > MAX_ACCESSES)
		fail("the run does not end");
	if (first == NULL || me < 0)
		return;
	step();
	now = tick();
	for (Byte *byte = first; byte < first + len; byte++)
	{
		if (byte->is_lock)
			continue;
		if (rival(byte, writes) >= 0)
			fail("data race with process %d at %p", rival(byte, writes), code);
		byte->used.of[me] = now;
		if (writes)
		{
			byte->written = now;
			byte->writer = me;
		}
	}
}

void *
memory_copy(void *to, const void *from, Size len)
{
	touch(from, len, false, __builtin_return_address(0));
	touch(to, len, true, __builtin_return_address(0));
	return memcpy(to, from, len);
}

/* The calls that -fsanitize=thread puts before each access */
#define HOOK(name, len, writes, ...) \
	void __tsan_##name(const void *address, ##__VA_ARGS__) \
	{ touch(address, len, writes, __builtin_return_address(0)); }
#define HOOKS(n) HOOK(read##n, n, false) HOOK(write##n, n, true)

HOOKS(1) HOOKS(2) HOOKS(4) HOOKS(8) HOOKS(16)
HOOK(read_range, len, false, Size len)
HOOK(write_range, len, true, Size len)

void
__tsan_init(void)				/* NOLINT(bugprone-reserved-identifier) */
{
}

/* ---------- barriers and locks ---------- */

void
barrier_read(void)
{
	merge(&views[me].known, &views[me].pending);
}

void
barrier_write(void)
{
	views[me].released = views[me].known;
}

void
barrier_full(void)
{
	barrier_read();
	merge(&views[me].known, &last_barrier);
	last_barrier = views[me].known;
	barrier_write();
}

/* A lock orders only its own holders, as on ARM: it is no full barrier */
void
lock_acquire(const volatile void *address)
{
	Byte	   *lock = byte_at(address);

	step_to_lock();
	if (lock->is_lock)
		wait_until(&lock->unlocked);
	lock->is_lock = true;
	lock->unlocked = false;
	merge(&views[me].known, &lock->used);
}

void
lock_release(const volatile void *address)
{
	Byte	   *lock = byte_at(address);

	step();
	check(lock->is_lock && !lock->unlocked);
	lock->used = views[me].known;
	lock->unlocked = true;
}

/* ---------- atomics ---------- */

void
atomic_create(const volatile void *address, uint64 value)
{
	Version    *version = malloc(sizeof(Version));

	*version = (Version) {.older = byte_at(address)->latest, .value = value};
	if (me >= 0)
	{
		version->released = views[me].released;
		version->seen.of[me] = tick();
	}
	byte_at(address)->latest = version;
}

static bool
is_known(const Version *version)
{
	for (int i = 0; i < MAX_PROCESSES; i++)
		if (version->seen.of[i] != 0 &&
			version->seen.of[i] <= views[me].known.of[i])
			return true;
	return version->older == NULL;
}

static uint64
see(Version *version)
{
	if (version->seen.of[me] == 0)
		version->seen.of[me] = tick();
	merge(&views[me].pending, &version->released);
	return version->value;
}

uint64
atomic_latest(const volatile void *address)
{
	return see(byte_at(address)->latest);
}

uint64
atomic_read(const volatile void *address)
{
	Version    *version;

	step();
	version = byte_at(address)->latest;
	while (!is_known(version) && one_in(2))
		version = version->older;
	return see(version);
}

void
atomic_write(const volatile void *address, uint64 value)
{
	step();
	atomic_create(address, value);
}

/* Returns the value before.  A full barrier, as port/atomics.h promises */
uint64
atomic_add(const volatile void *address, int64 amount)
{
	uint64		before;

	step();
	before = atomic_latest(address);
	barrier_full();
	atomic_create(address, before + amount);
	barrier_full();
	return before;
}

/* One step for all bytes would hide a copy that is half old and half new */
void
memory_copy_racing(void *to, const void *from, Size len)
{
	char	   *target = to;
	const char *source = from;

	for (Size i = 0; i < len; i++)
	{
		if (byte_at(to) != NULL)
			atomic_write(&target[i], (uint8) source[i]);
		else
			target[i] = (char) atomic_read(&source[i]);
	}
}
