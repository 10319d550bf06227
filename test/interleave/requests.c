/*-------------------------------------------------------------------------
 *
 * requests.c
 *	  Scenario: backends and the gateway send requests to the raft worker.
 *
 * Each command has a tag, and the log is a list of tags.  A command must be in
 * it at most once, after the earlier ones of its session, and as its client was
 * told.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/requests.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "storage/ipc.h"
#include "storage/latch.h"

#include "util/fault.h"
#include "interleave.h"
#include "member/links/peers.h"
#include "member/admission/admission.h"
#include "member/reports/time_of_day.h"
#include "member/requests/author.h"
#include "member/requests/borrow.h"
#include "member/requests/generation.h"
#include "member/requests/owner.h"
#include "member/requests/requests_int.h"
#include "member/shmem/open_store.h"
#include "member/shmem/stats.h"
#include "member/shmem/wakeup.h"
#include "member/world/world.h"
#include "util/pbmem.h"

#define BACKENDS				3
#define GATEWAY_SLOTS			2
#define TAGS					40
#define ENTRIES					1000

typedef struct Tag
{
	int			sender;
	bool		detached;
	bool		refused;		/* its client was told that it is in no log */
	bool		logged;
	bool		applied;
} Tag;

static Tag	tags[TAGS];
static int	ntags;
static int	favourite;			/* the most frequent kind of request */
static int	variety;
static int	current[MAX_PROCESSES]; /* the tag of each backend's request */
static int	last_logged[MAX_PROCESSES];

/* These outlast a worker */
static Quorum__Command *entries[ENTRIES];
static int	nentries;
static int	applied;

/* These do not */
static uint64 rounds;
static bool round_runs;
static bool has_work;

int			setting_queue_size = 1;
int			setting_request_timeout = 5000;
int			setting_election_timeout = 1000;
int			setting_heartbeat_interval = 100;
int			setting_max_request_bytes = 1000;
double		setting_quota_bytes;

static int
new_tag(void)
{
	tags[ntags].sender = me;
	return ntags++;
}

static Quorum__Command *
command_for(int tag)
{
	Quorum__Command *command = palloc(sizeof(Quorum__Command));

	quorum__command__init(command);
	command->op_case = QUORUM__COMMAND__OP_LEASE_REVOKE;
	command->lease_revoke = palloc(sizeof(*command->lease_revoke));
	etcdserverpb__lease_revoke_request__init(command->lease_revoke);
	command->lease_revoke->id = tag;
	return command;
}

static void
note_refusal(int tag)
{
	check(!tags[tag].logged);
	tags[tag].refused = true;
}

/* ---------- the owners ---------- */

static void
backend_request(void)
{
	int			tag = current[me];
	uint64		earlier_rounds = rounds + round_runs;
	uint32		len;

	switch (one_in(variety) ? random_below(8) : favourite)
	{
		case 0:
		case 1:
			member_read_barrier(-1);
			check(rounds > earlier_rounds);
			break;
		case 2:
			check(*(int *) member_ask_leader(QUESTION_LEASE_KEEPALIVE,
											 (char *) &tag, sizeof(tag), -1,
											 &len) == tag);
			break;
		case 3:
			tags[tag].detached = true;
			if (!member_execute_detached(command_for(tag)))
				note_refusal(tag);
			break;
		case 4:
			member_rejoin(false);
			break;
		default:
			check(member_execute(command_for(tag))->revision == tag);
			check(tags[tag].applied);
	}
}

static void
backend_main(void)
{
	member_prepare_requests();
	while (ntags < TAGS)
	{
		current[me] = new_tag();
		if (server_statement(backend_request) == ERRCODE_CANNOT_CONNECT_NOW)
			note_refusal(current[me]);
	}
}

/* Returns the number of answers.  A tag of -1 stands for a slot without one */
static int
gateway_take_answers(int *sent)
{
	int			answers = 0;

	for (int n = queue_collect(QUEUE_TO_GATEWAY); n > 0; n--)
	{
		RequestSlot *slot = queue_pop(QUEUE_TO_GATEWAY);
		int		   *tag = &sent[slot->index - BACKENDS];

		if (*tag < 0 || !owner_has_answer(slot))
			continue;
		if (slot->outcome == MEMBER_CALL_DONE)
			check(owner_result(slot)->revision == *tag && tags[*tag].applied);
		*tag = -1;
		answers++;
	}
	return answers;
}

/* Fills its slots, and gives up what is not answered in time */
static void
gateway_main(void)
{
	int			sent[GATEWAY_SLOTS] = {-1, -1};

	while (ntags < TAGS)
	{
		bool		wake = false;
		int			waiting = 0;

		for (int i = 0; i < GATEWAY_SLOTS; i++)
		{
			bool		has_left;
			bool		is_free = owner_release(slot_at(BACKENDS + i),
												&has_left);
			SlotRequest request;

			if (sent[i] >= 0 && !has_left)
				note_refusal(sent[i]);
			sent[i] = -1;
			if (!is_free || ntags == TAGS)
				continue;
			sent[i] = new_tag();
			request = owner_command(command_for(sent[i]));
			check(owner_submit(slot_at(BACKENDS + i), &request, &wake));
			waiting++;
		}
		if (wake)
			wake_worker();
		else if (crashed)
			return;
		while (waiting > 0 &&
			   WaitLatch(MyLatch, WL_TIMEOUT, 1, 0) != WL_TIMEOUT)
		{
			ResetLatch(MyLatch);
			waiting -= gateway_take_answers(sent);
		}
	}
}

/* Answers questions beside the raft worker, or fails to */
static void
courier_main(void)
{
	for (int i = 0; i < TAGS && ntags < TAGS; i++)
	{
		int			index = random_below(BACKENDS + GATEWAY_SLOTS);
		int			tag;
		uint32		len;
		uint64		number = borrow_question(index, QUESTION_LEASE_KEEPALIVE,
											 (char *) &tag, &len);

		yield();
		if (number != 0 && one_in(2))
			borrow_answer(number, QUESTION_LEASE_KEEPALIVE, (char *) &tag, len);
	}
}

/* ---------- the raft worker ---------- */

/* The steps of member/worker/apply.c */
static void
apply_entry(void)
{
	uint64		number = entries[applied]->request;
	Quorum__Result result = QUORUM__RESULT__INIT;

	result.revision = entries[applied]->lease_revoke->id;
	(void) requests_note_result(number, applied + 1,
								requests_result_wanted(number) ?
								&result : NULL);
	FAULT_POINT("noted");
	tags[result.revision].applied = true;
	worker->applied = ++applied;
	FAULT_POINT("published");
	requests_answer(number);
}

static void
worker_leaves(int code, Datum arg)
{
	requests_worker_leaves();
}

static void
worker_main(void)
{
	worker = palloc0(sizeof(Worker));
	worker->raft = (struct raft *) worker;
	worker->cause = CAUSE_CLUSTER_EXISTS;	/* so that it may rejoin */
	worker->meta.term = worker->applied_term = 1;
	requests_create(NULL);
	before_shmem_exit(worker_leaves, 0);

	/* nobody has asked for a new cluster */
	check(requests_take_way_out() != WAY_OUT_NEW_CLUSTER);
	requests_adopt(applied, 1);
	for (;;)
	{
		has_work = false;
		if (round_runs && one_in(2))
		{
			rounds++;
			round_runs = false;
		}
		reads_answer();
		check(requests_take() != WAY_OUT_NEW_CLUSTER);
		requests_joined();
		while (applied < nentries && !one_in(3))
			apply_entry();
		if (one_in(10))
			(void) history_needed();
		requests_wake_clients();
		kernel_worker_waits(has_work || round_runs || applied < nentries);
		kernel_advance_clock(random_below(200));
	}
}

void
scenario_begin(void)
{
	/* a lost wake-up shows only if no request follows, so many runs are short */
	ntags = one_in(2) ? 0 : TAGS - 2 - random_below(8);
	favourite = random_below(8);
	variety = 1 << random_below(4);
	MaxBackends = BACKENDS + GATEWAY_SLOTS;
	requests_shmem_init();
	MaxBackends = member_shared->caller_procno = BACKENDS;
	for (int i = 0; i < BACKENDS; i++)
		start_client(backend_main);
	start_client(gateway_main);
	start_worker(worker_main);
	if (one_in(3))
		start_client(courier_main);
}

/* ---------- a cluster that this member leads ---------- */

void
raft_status(const struct raft *raft, struct raft_status *status)
{
	*status = (struct raft_status) {.role = RAFT_LEADER, .term = 1};
}

static void
append_entry(const struct raft_entry *entry)
{
	Quorum__Command *command = quorum__command__unpack(NULL, entry->size,
													   entry->data);
	int			id = (int) command->lease_revoke->id;
	Tag		   *tag = &tags[id];

	check(nentries < ENTRIES);
	check(!tag->refused && (!tag->logged || tag->detached));
	check(tag->sender == BACKENDS || id >= last_logged[tag->sender]);
	for (int i = 0; i < nentries && !tag->logged; i++)
		check(entries[i]->request >> SLOT_INDEX_BITS !=
			  command->request >> SLOT_INDEX_BITS);
	tag->logged = true;
	last_logged[tag->sender] = id;
	entries[nentries++] = command;
}

enum raft_rc
raft_propose(struct raft *raft, const struct raft_entry *batch, size_t n,
			 raft_index *first)
{
	if (one_in(4))
		return RAFT_BUSY;
	for (size_t i = 0; i < n; i++)
		append_entry(&batch[i]);
	return RAFT_OK;
}

bool
admission_admits(RequestSlot *slot, const struct raft_status *status)
{
	if (!one_in(5))
		return true;
	slot_put_back(slot);
	has_work = true;
	return false;
}

bool
questions_ask(uint64 number, QuestionKind kind, const char *payload, uint32 len,
			  const struct raft_status *status)
{
	if (one_in(4))
		return one_in(2);		/* lost, or not sent */
	requests_complete(number, MEMBER_CALL_DONE, payload, len);
	return true;
}

ReadTicket
rounds_next(void)
{
	return (ReadTicket) {.round = rounds + round_runs + 1};
}

ReadTicket
rounds_join(void)
{
	ReadTicket	ticket = rounds_next();

	round_runs = true;
	return ticket;
}

/* Each timer is due in the next turn */
void
timers_add(Timers *timers, Timer *timer, ClockTime at, void (*fire) (Timer *))
{
	has_work = true;
}

static void *
allocate(void *arg, size_t size)
{
	return palloc(size);
}
static void
deallocate(void *arg, void *pointer)
{
	pfree(pointer);
}

ProtobufCAllocator pb_allocator = {allocate, deallocate, NULL};

ProtobufCMessage *
pb_unpack(const ProtobufCMessageDescriptor *type, const void *data, size_t len)
{
	return protobuf_c_message_unpack(type, &pb_allocator, len,
									 memcpy(palloc(len), data, len));
}

void
member_get_status(MemberStatus *status)
{
	*status = (MemberStatus) {.role = MEMBER_LEADER};
}

StoreCost
store_command_cost(const Quorum__Command *command, Size len)
{
	return (StoreCost) {0};
}

bool
rounds_run(void)
{
	return round_runs;
}
bool
rounds_confirmed(ReadTicket *ticket)
{
	return ticket->round <= rounds;
}
bool
rounds_passed(ReadTicket *ticket)
{
	return ticket->round <= rounds;
}
long
member_turn_overdue(void)
{
	return crashed;
}
bool
phase_takes_part(void)
{
	return true;
}
bool
worker_awaits_jump(void)
{
	return false;
}
const Quorum__StoreMeta *
store_meta(Store *store)
{
	static const Quorum__StoreMeta meta = {.format = CLUSTER_VERSION_SERVED};

	return &meta;
}
bool
store_command_is_known(const Quorum__Command *command)
{
	return true;
}
bool
settings_want_gateway(void)
{
	return false;
}
void
settings_require_right(void)
{
}
void
timer_clear(Timer *timer)
{
}
Application
usage_of_session(void)
{
	return APPLICATION_UNNAMED;
}
char *
session_author(void)
{
	return "";
}
TimestampTz
time_of_day_agreed(void)
{
	return 1;
}
void
admission_create(void)
{
}
void
admission_begin(const struct raft_status *status)
{
}
bool
admission_has_waiting(void)
{
	return false;
}
RequestSlot *
admission_next(const struct raft_status *status)
{
	return NULL;
}
void
questions_create(const QuestionType *types)
{
}
void
rounds_create(void)
{
}
void
stats_add(MemberCounter counter, uint64 n)
{
}
void
world_dsa_create(void *place, Size size)
{
}
dsa_area *
world_dsa(void *place)
{
	return NULL;
}
