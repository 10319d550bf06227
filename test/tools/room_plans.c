/*-------------------------------------------------------------------------
 *
 * room_plans.c
 *	  Checks the promises of src/room/README.md for drawn sizes and settings.
 *
 * usage: room_plans SEED ROUNDS
 *
 * It prints how often each promise was put to the test, or the first case that
 * breaks one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/room_plans.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "common/pg_prng.h"

#include "room/room.h"

#define MB			((uint64) 1024 * 1024)
#define GB			(1024 * MB)

/* As the manual gives them */
#define LEAST_RESERVE	(48 * MB)
#define MOST_RESERVE	(256 * MB)
#define LEAST_LOG		(2 * MB)

typedef enum Promise
{
	WAL_FITS_VOLUME,
	WAL_FITS_BESIDE_LOG,
	LOG_FITS,
	STORE_FITS,
	MARGINS_ARE_EXACT,
	MORE_IS_NO_WORSE,
	NO_STATE_IS_SKIPPED,
	ALERTS_AGREE,
	CHECKPOINT_COMES_FIRST,
	RESERVE_ENDS_TROUBLE,
	GIVING_BACK_SUFFICES,
	CATCHING_UP_FITS,
	MAJORITY_RETURNS,
	DELETIONS_HAVE_ROOM,
	STATE_RESTS,
	NO_RESERVE_NO_LIMITS
} Promise;

static const char *const names[] = {
	[WAL_FITS_VOLUME] = "the WAL fits its volume",
	[WAL_FITS_BESIDE_LOG] = "the WAL and the log together leave the reserve",
	[LOG_FITS] = "the log leaves each reserve",
	[STORE_FITS] = "the store can reach its allowance",
	[MARGINS_ARE_EXACT] = "the spare and the usable bytes are exact",
	[MORE_IS_NO_WORSE] = "more space is no worse",
	[NO_STATE_IS_SKIPPED] = "a volume that fills skips no state",
	[ALERTS_AGREE] = "the alerts agree with the state",
	[CHECKPOINT_COMES_FIRST] = "a checkpoint is requested before writes wait",
	[RESERVE_ENDS_TROUBLE] = "the whole reserve ends each refusal",
	[GIVING_BACK_SUFFICES] = "a member frees its reserve if it can",
	[CATCHING_UP_FITS] = "a member that catches up gets through",
	[MAJORITY_RETURNS] = "a member that is needed takes part",
	[DELETIONS_HAVE_ROOM] = "the WAL has room for deletions",
	[STATE_RESTS] = "the same sizes give the same state again",
	[NO_RESERVE_NO_LIMITS] = "a reserve of 0 limits nothing"
};

static long tested[lengthof(names)];

/* The case of this round */
static Sizes drawn;

static void
print_size(const char *name, uint64 bytes)
{
	printf("%s " INT64_FORMAT "\n", name, (int64) bytes);
}

#define PRINT_SIZE(field) print_size(#field, drawn.field)

static void
expect(Promise promise, bool holds)
{
	tested[promise]++;
	if (holds)
		return;
	printf("broken: %s\n", names[promise]);
	for (int use = 0; use < VOLUME_USES; use++)
	{
		PRINT_SIZE(disks.volumes[use].size);
		PRINT_SIZE(disks.volumes[use].free);
	}
	PRINT_SIZE(disks.reserve);
	PRINT_SIZE(disks.has_other_tables);
	PRINT_SIZE(disks.wal_segment);
	PRINT_SIZE(disks.wal_files);
	PRINT_SIZE(disks.min_wal);
	PRINT_SIZE(disks.max_wal);
	PRINT_SIZE(member.was);
	PRINT_SIZE(member.is_alone);
	PRINT_SIZE(member.is_needed);
	PRINT_SIZE(member.log_file);
	PRINT_SIZE(member.log_unused);
	PRINT_SIZE(member.store_used);
	PRINT_SIZE(member.store_unused);
	PRINT_SIZE(member.leader_store);
	PRINT_SIZE(quota);
	exit(1);
}

/* ---------- what the manual says ---------- */

static uint64
reserve_of(const Sizes *sizes, Volume volume)
{
	if (sizes->disks.reserve >= 0)
		return sizes->disks.reserve;
	return Min(Max(volume.size / 8, LEAST_RESERVE), MOST_RESERVE);
}

static uint64
reserve_for_wal(const Sizes *sizes)
{
	uint64		reserve = reserve_of(sizes, sizes->disks.volumes[VOLUME_WAL]);

	return sizes->disks.has_other_tables ? Min(reserve, MOST_RESERVE) : reserve;
}

static uint64
least_wal(const Sizes *sizes)
{
	return Max(32 * MB, 2 * sizes->disks.wal_segment);
}

/* Could each volume take so many bytes, and keep its reserve? */
static bool
leaves_reserves(const Sizes *sizes, int64 bytes)
{
	for (int use = 0; use < VOLUME_USES; use++)
	{
		Volume		volume = sizes->disks.volumes[use];

		if (volume.size > 0 &&
			(int64) volume.free - bytes < (int64) reserve_of(sizes, volume))
			return false;
	}
	return true;
}

/* ---------- drawing ---------- */

static uint64
up_to(uint64 most)
{
	return pg_prng_uint64_range(&pg_global_prng_state, 0, most);
}

static bool
one_in(int n)
{
	return up_to(n - 1) == 0;
}

/* Each order of magnitude is as likely as any other */
static uint64
between(uint64 least, uint64 most)
{
	double		ratio = (double) most / (double) least;

	return (uint64) ((double) least *
					 pow(ratio, pg_prng_double(&pg_global_prng_state)));
}

static Volume
draw_volume(const Sizes *sizes)
{
	uint64		size = between(64 * MB, one_in(4) ? GB << 20 : 8 * GB);
	Volume		volume = {TYPEALIGN64(4096, size), 0};
	uint64		reserve = reserve_of(sizes, volume);

	if (one_in(3))
		volume.free = between(4096, volume.size);
	else if (one_in(2))
		volume.free = up_to(2 * reserve);
	else
	{
		/* each threshold is a number of twelfths; hit it, or miss by a byte */
		volume.free = reserve * up_to(24) / 12 + up_to(2);
		volume.free -= Min(volume.free, 1);
	}

	/* in whole blocks, so that half of the reserve is exact */
	volume.size = TYPEALIGN64(4096, Max(volume.size, volume.free));
	return volume;
}

static void
draw_disks(Sizes *sizes)
{
	DiskSizes  *disks = &sizes->disks;
	bool		is_one_volume = !one_in(3);

	disks->reserve = ROOM_DEFAULT_RESERVE;
	if (one_in(3))
		disks->reserve = (int64) (between(1, one_in(4) ? GB : 2048) * MB);
	disks->has_other_tables = one_in(3);
	disks->wal_segment = one_in(3) ? MB << up_to(10) : 16 * MB;
	disks->wal_files = disks->wal_segment * between(1, 200);
	disks->min_wal = disks->wal_segment * between(2, 16);
	disks->max_wal = disks->wal_segment * between(2, 1000);
	disks->volumes[VOLUME_DATA] = draw_volume(sizes);
	for (int use = VOLUME_WAL; use < VOLUME_USES; use++)
		disks->volumes[use] = is_one_volume ?
			disks->volumes[VOLUME_DATA] : draw_volume(sizes);

	/* before the raft worker has told where the store is */
	if (!is_one_volume && one_in(4))
		disks->volumes[VOLUME_STORE] = (Volume) {0, 0};
}

static Sizes
draw_sizes(void)
{
	Sizes		sizes = {0};
	MemberSizes *member = &sizes.member;

	draw_disks(&sizes);
	member->was = (RoomState) up_to(ROOM_FULL);
	member->is_alone = one_in(6);
	member->is_needed = one_in(3);
	member->log_file = between(8192, 16 * GB);
	member->log_unused = one_in(2) ? 0 : up_to(member->log_file);
	member->store_used = between(8192, 64 * GB);
	member->store_unused = one_in(2) ? 0 : between(8192, 8 * GB);
	member->leader_store = one_in(2) ? 0 : between(8192, GB);
	sizes.quota = one_in(2) ? 0 : between(MB, 64 * GB);
	return sizes;
}

/* ---------- changing ---------- */

/* Write to all volumes; a negative number frees space */
static Sizes
after_writing(Sizes sizes, int64 bytes)
{
	for (int use = 0; use < VOLUME_USES; use++)
	{
		Volume	   *volume = &sizes.disks.volumes[use];

		volume->free = (uint64) Max((int64) volume->free - bytes, 0);
	}
	return sizes;
}

static RoomState
state_after_writing(Sizes sizes, int64 bytes)
{
	sizes = after_writing(sizes, bytes);
	return room_plan(&sizes).state;
}

static bool
has_one_volume(const Sizes *sizes)
{
	const Volume *volumes = sizes->disks.volumes;

	return memcmp(&volumes[0], &volumes[1], 2 * sizeof(Volume)) == 0;
}

/* What the flusher and the upkeep do with a plan */
static Sizes
after_giving_back(Sizes sizes)
{
	Room		room = room_plan(&sizes);
	uint64		wal = Min(sizes.disks.wal_files, room.wal.kept);
	uint64		log = Min(sizes.member.log_file, room.log);
	uint64		unused = room.store_must_shrink ? 0 : sizes.member.store_unused;

	sizes = after_writing(sizes, (int64) (wal - sizes.disks.wal_files));
	sizes = after_writing(sizes, (int64) (log - sizes.member.log_file));
	sizes = after_writing(sizes, (int64) (unused - sizes.member.store_unused));
	sizes.disks.wal_files = wal;
	sizes.member.log_file = log;
	sizes.member.log_unused = 0;
	sizes.member.store_unused = unused;
	sizes.member.was = room.state;
	return sizes;
}

/* ---------- the allowances fit together ---------- */

static void
check_wal_and_log(Sizes sizes, Room room)
{
	uint64		possible = sizes.disks.wal_files +
		sizes.disks.volumes[VOLUME_WAL].free;
	uint64		log_growth = room.log - Min(sizes.member.log_file, room.log);

	expect(WAL_FITS_VOLUME, room.wal.allowance <= possible &&
		   room.wal.allowance % sizes.disks.wal_segment == 0 &&
		   room.wal.kept >= room.wal.allowance);
	if (room.wal.allowance > least_wal(&sizes))
		expect(WAL_FITS_BESIDE_LOG,
			   room.wal.allowance + log_growth + reserve_for_wal(&sizes) <=
			   possible);
	if (room.log > LEAST_LOG)
		expect(LOG_FITS, leaves_reserves(&sizes, (int64) log_growth));
}

static void
check_store(Sizes sizes, Room room)
{
	uint64		file = sizes.member.store_used + sizes.member.store_unused;

	if (sizes.quota > 0 && room.state == ROOM_AMPLE)
		expect(STORE_FITS, room.store == sizes.quota);
	else if (room.store > sizes.member.store_used)
		expect(STORE_FITS,
			   leaves_reserves(&sizes, (int64) (room.store - file)) &&
			   (sizes.quota == 0 || room.store <= sizes.quota));
}

static void
check_margins(Sizes sizes, Room room)
{
	sizes.member = (MemberSizes) {.was = ROOM_LOW};
	expect(MARGINS_ARE_EXACT, leaves_reserves(&sizes, room.spare) &&
		   !leaves_reserves(&sizes, room.spare + 1));
	expect(MARGINS_ARE_EXACT,
		   state_after_writing(sizes, room.usable - 1) < ROOM_FULL &&
		   state_after_writing(sizes, room.usable + 1) == ROOM_FULL);
}

static void
check_more_space(Sizes sizes, Room room)
{
	Sizes		larger = after_writing(sizes, -(int64) between(1, GB));
	Room		more = room_plan(&larger);

	expect(MORE_IS_NO_WORSE, more.log >= room.log && more.store >= room.store &&
		   more.wal.allowance >= room.wal.allowance);
	if (room.state <= ROOM_SHORT)
		expect(MORE_IS_NO_WORSE, more.state <= room.state);
}

/* ---------- a warning comes before each refusal ---------- */

/* A window of WAL takes its bytes once more in the log and the store */
static void
check_filling(Sizes sizes, Room room)
{
	static const RoomState next[] = {
		[ROOM_AMPLE] = ROOM_SHORT,
		[ROOM_SHORT] = ROOM_LOW,
		[ROOM_LOW] = ROOM_FULL
	};

	if (room.state != ROOM_AMPLE || room.reserve < LEAST_RESERVE)
		return;
	while (room.state != ROOM_FULL && room.free > 0)
	{
		sizes.member.was = room.state;
		sizes = after_writing(sizes, 2 * (int64) room.window);
		room = room_plan(&sizes);
		if (room.state != sizes.member.was)
			expect(NO_STATE_IS_SKIPPED, room.state == next[sizes.member.was]);
	}
}

/* QuorumDiskLow and QuorumQuotaNear of monitoring/alerts.yml */
static void
check_alerts(Sizes sizes, Room room)
{
	if (room.free < room.reserve * 3 / 2)
		expect(ALERTS_AGREE, room.state != ROOM_AMPLE);
	else
		expect(ALERTS_AGREE, room.state == ROOM_AMPLE);
	if (room.state >= ROOM_LOW)
		expect(ALERTS_AGREE, room.store <= sizes.member.store_used);
}

static void
check_checkpoint(Sizes sizes, Room room)
{
	if (room.wal.allowance >= sizes.disks.wal_segment + ROOM_WAL_MARGIN &&
		sizes.disks.volumes[VOLUME_WAL].free >= MB)
		expect(CHECKPOINT_COMES_FIRST,
			   room.wal.checkpoint_at <= room.wal.allowance - ROOM_WAL_MARGIN);
}

/* ---------- there is a way back, and it has room ---------- */

static void
check_giving_back(Sizes sizes)
{
	uint64		wal = Max(least_wal(&sizes), sizes.disks.min_wal);
	uint64		held = sizes.disks.wal_files + sizes.member.log_file +
		sizes.member.store_unused;
	Volume		volume = sizes.disks.volumes[VOLUME_DATA];

	if (!has_one_volume(&sizes) || leaves_reserves(&sizes, 0) ||
		reserve_for_wal(&sizes) < reserve_of(&sizes, volume) ||
		!leaves_reserves(&sizes, (int64) (wal + LEAST_LOG - held)))
		return;

	/* the WAL learns what the others have freed at the next measurement */
	sizes = after_giving_back(sizes);
	sizes = after_giving_back(sizes);
	expect(GIVING_BACK_SUFFICES, room_plan(&sizes).state <= ROOM_SHORT);
}

static void
check_catching_up(Sizes sizes, Room room)
{
	int64		theirs = (int64) sizes.member.leader_store;
	int64		ours = (int64) sizes.member.store_used;

	if (sizes.member.was != ROOM_FULL || room.state != ROOM_CATCHING_UP ||
		!has_one_volume(&sizes))
		return;
	sizes.member.was = ROOM_CATCHING_UP;
	expect(CATCHING_UP_FITS,
		   state_after_writing(sizes, theirs) == ROOM_CATCHING_UP &&
		   state_after_writing(sizes, theirs - ours) <= ROOM_SHORT);
}

static void
check_ways_back(Sizes sizes, Room room)
{
	uint64		possible = sizes.disks.wal_files +
		sizes.disks.volumes[VOLUME_WAL].free;
	uint64		file = sizes.disks.wal_segment;

	expect(RESERVE_ENDS_TROUBLE,
		   state_after_writing(sizes, room.spare) <= ROOM_SHORT);
	if (sizes.member.is_alone || (sizes.member.is_needed && room.usable > 0))
		expect(MAJORITY_RETURNS, room.state != ROOM_FULL);

	/* after a checkpoint, the WAL can be at the end of its first file */
	if (possible >= least_wal(&sizes))
		expect(DELETIONS_HAVE_ROOM,
			   room.wal.allowance >= Max(2 * file, file + ROOM_WAL_MARGIN));
	if (room.state != ROOM_FULL)
	{
		sizes.member.was = room.state;
		expect(STATE_RESTS, room_plan(&sizes).state == room.state);
	}
}

static void
check_no_reserve(Sizes sizes)
{
	Room		room;

	sizes.disks.reserve = 0;
	room = room_plan(&sizes);
	expect(NO_RESERVE_NO_LIMITS, room.state == ROOM_AMPLE &&
		   room.wal.allowance == ROOM_UNLIMITED && room.log == 8 * GB);

	/* nor does a volume that cannot be measured */
	sizes.disks = (DiskSizes) {.reserve = drawn.disks.reserve};
	room = room_plan(&sizes);
	expect(NO_RESERVE_NO_LIMITS, room.state == ROOM_AMPLE &&
		   room.wal.allowance == ROOM_UNLIMITED && room.log == 8 * GB &&
		   room.store == (sizes.quota > 0 ? sizes.quota : ROOM_UNLIMITED));
}

static void
check_one_case(void)
{
	Room		room;

	drawn = draw_sizes();
	room = room_plan(&drawn);
	check_wal_and_log(drawn, room);
	check_store(drawn, room);
	check_margins(drawn, room);
	check_more_space(drawn, room);
	check_filling(drawn, room);
	check_alerts(drawn, room);
	check_checkpoint(drawn, room);
	check_giving_back(drawn);
	check_catching_up(drawn, room);
	check_ways_back(drawn, room);
	check_no_reserve(drawn);
}

int
main(int argc, char **argv)
{
	if (argc != 3)
		return 2;
	pg_prng_seed(&pg_global_prng_state, strtoul(argv[1], NULL, 10));
	for (long rounds = strtol(argv[2], NULL, 10); rounds > 0; rounds--)
		check_one_case();
	for (size_t i = 0; i < lengthof(names); i++)
		printf("%ld %s\n", tested[i], names[i]);
	return 0;
}
