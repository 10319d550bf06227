/*-------------------------------------------------------------------------
 *
 * inbox.c
 *	  Messages from other members: checking the sender, and the ring buffer.
 *
 * The raft worker reads most connections itself (streams.c).  Where a backend
 * has to read the connection (serve.c), it checks the sender and the
 * destination of each batch and copies the batch into a ring buffer in shared
 * memory.  If the buffer is full, the backend waits and does not read any
 * more.  This is the backpressure for the sender.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/inbox.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "miscadmin.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/wait_event.h"

#include "member/links/admission.h"
#include "member/links/inbox.h"
#include "member/links/peers.h"
#include "member/shared/wakeup.h"
#include "member/shared/open_store.h"
#include "member/shared/shared.h"
#include "settings/settings.h"
#include "compat.h"

/* How long a backend waits for space in the ring buffer, in ms */
#define INBOX_FULL_TIMEOUT		5000

/* A ring buffer of bytes, with many producers and one consumer */
typedef struct InboxRing
{
	LWLock		lock;			/* held by the producer that writes */
	ConditionVariable space;	/* signalled when the worker has read a batch */
	pg_atomic_uint64 head;		/* position up to which the worker has read */
	pg_atomic_uint64 tail;		/* position up to which it has been written */
	uint64		size;
	char		bytes[FLEXIBLE_ARRAY_MEMBER];
} InboxRing;

/* What precedes each batch in the ring buffer */
typedef struct InboxItem
{
	uint32		len;
	bool		first;			/* of its connection */
} InboxItem;

/* The result of checking the head of a batch */
typedef enum Verdict
{
	WELCOME,
	MALFORMED,
	NOT_READY,
	NOT_YET,					/* this instance has not joined the cluster
								 * yet */
	OTHER_CLUSTER,
	OTHER_NAMESAKE,				/* another cluster with the same names and
								 * token */
	OTHER_MEMBER,
	OTHER_INSTANCE,				/* for another instance with this member id */
	QUARANTINED,
	OTHER_SENDER,				/* another instance is this member */
	STALE_SENDER,				/* this member was heard with a later
								 * incarnation */
	TWIN_SENDER,				/* another instance uses the same id and
								 * incarnation */
	COPY_SENDER					/* the member is running at its address, and
								 * this is a copy */
} Verdict;

static InboxRing *inbox;

static Size
ring_size(void)
{
	return mul_size((Size) setting_queue_size, 1024);
}

Size
inbox_shmem_size(void)
{
	return add_size(offsetof(InboxRing, bytes), ring_size());
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
inbox_shmem_init(void)
{
	bool		found;

	inbox = ShmemInitStruct("pg_quorum inbox", inbox_shmem_size(), &found);
	if (!found)
	{
		LWLockInitialize(&inbox->lock,
						 pgq_new_lock_tranche("pg_quorum inbox"));
		ConditionVariableInit(&inbox->space);
		pg_atomic_init_u64(&inbox->head, 0);
		pg_atomic_init_u64(&inbox->tail, 0);
		inbox->size = ring_size();
	}
}

/*
 * Compare a sender with what is known about the member that it claims to be.
 * The caller must hold the mutex.
 */
static Verdict
judge_identity(const PeerHead *head, ClockTime now)
{
	MemberShared *s = member_shared;
	PeerIdentity *who = NULL;
	int			i;

	for (i = 0; i < s->nidentities && who == NULL; i++)
		if (s->identities[i].id == head->from)
			who = &s->identities[i];
	if (who == NULL)
		return WELCOME;
	if (who->instance != head->from_instance)
		return OTHER_SENDER;
	if (head->incarnation < who->incarnation)
		return STALE_SENDER;
	if (head->incarnation == who->incarnation && who->nonce != 0 &&
		head->nonce != who->nonce)
		return TWIN_SENDER;
	/* the worker decides about a start that it does not know yet */
	if (head->incarnation > who->incarnation)
		return head->nonce == who->copy ? COPY_SENDER : WELCOME;
	who->last_heard = now;
	return WELCOME;
}

/*
 * Check the head of a batch.  The worker records the sender when it takes the
 * batch (instances.c).
 */
static Verdict
judge_sender(const PeerHead *head)
{
	MemberShared *s = member_shared;
	Verdict		verdict = WELCOME;
	ClockTime	now;

	if (head->magic != PEER_MAGIC ||
		head->version < PEER_VERSION(CLUSTER_VERSION_OLDEST) ||
		head->version > PEER_VERSION(CLUSTER_VERSION_NEWEST))
		return MALFORMED;

	now = clock_now();
	SpinLockAcquire(&s->mutex);
	if (s->status.role == MEMBER_STOPPED || s->status.role == MEMBER_IDLE)
		verdict = NOT_READY;
	/*
	 * an instance that has not joined yet does not know its cluster's id, nor
	 * its own
	 */
	else if (head->to != 0 && s->status.role == MEMBER_JOINING &&
			 (s->status.cluster_id == 0 || head->to != s->status.member_id))
		verdict = NOT_YET;
	else if (head->cluster_id != s->status.cluster_id &&
			 !(head->to == 0 &&
			   (head->cluster_id == 0 || s->status.cluster_id == 0)))
		verdict = OTHER_CLUSTER;
	else if (head->to != 0 && head->cluster_uid != 0 &&
			 s->status.cluster_uid != 0 &&
			 head->cluster_uid != s->status.cluster_uid)
		verdict = OTHER_NAMESAKE;
	else if (head->to != 0 && head->to == s->status.member_id &&
			 head->to_instance != 0 && head->to_instance != s->status.instance)
		verdict = OTHER_INSTANCE;
	else if (s->status.role == MEMBER_QUARANTINED)
		verdict = QUARANTINED;
	/* an instance that asks to join is no member yet */
	else if (head->to != 0)
	{
		/*
		 * Look at the sender first.  The ids that it has for the other members
		 * may all have been replaced while it was away, and it must still learn
		 * that it is no member any more.
		 */
		verdict = judge_identity(head, now);
		if (verdict == WELCOME && head->to != s->status.member_id)
			verdict = OTHER_MEMBER;
	}
	SpinLockRelease(&s->mutex);
	return verdict;
}

/*
 * inbox_sender_is_welcome() -- may a batch with this head be accepted?
 *
 * If it is only refused because it is for another member of the cluster,
 * *misdirected is set.  admission_refusal() may have a better reason then.
 */
bool
inbox_sender_is_welcome(const PeerHead *head, bool *misdirected)
{
	Verdict		verdict = judge_sender(head);

	*misdirected = verdict == OTHER_MEMBER;
	return verdict == WELCOME;
}

/*
 * inbox_check_sender() -- raise an ERROR if a batch with this head must not be
 * accepted.
 *
 * This is so if the batch is for another member or cluster, or if another
 * instance now uses the sender's member id.
 */
void
inbox_check_sender(const PeerHead *head)
{
	MemberStatus status;
	Verdict		verdict = judge_sender(head);

	member_get_status(&status);
	switch (verdict)
	{
		case WELCOME:
			break;
		case MALFORMED:
			ereport(ERROR,
					(errcode(ERRCODE_PROTOCOL_VIOLATION),
					 errmsg("invalid message from another member"),
					 errdetail("It has magic number %08X and version %u, this member knows versions %u to %u.",
							   head->magic, head->version,
							   PEER_VERSION(CLUSTER_VERSION_OLDEST),
							   PEER_VERSION(CLUSTER_VERSION_NEWEST))));
			break;
		case NOT_READY:
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errmsg("member is not ready to receive messages")));
			break;
		case NOT_YET:
			admission_raise(PEER_NOT_YET " member has not joined the cluster yet",
							head);
			break;
		case OTHER_CLUSTER:
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("message from another cluster"),
					 errdetail("The message belongs to cluster %016llx, this member to %016llx.",
							   (unsigned long long) head->cluster_id,
							   (unsigned long long) status.cluster_id),
					 errhint("Check pg_quorum.initial_cluster and pg_quorum.initial_cluster_token on both members.")));
			break;
		case OTHER_MEMBER:
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("message for another member"),
					 errdetail("The message is for member %016llx, this member is %016llx.",
							   (unsigned long long) head->to,
							   (unsigned long long) status.member_id)));
			break;
		case QUARANTINED:
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("member is quarantined")));
			break;
		case OTHER_NAMESAKE:
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("message from another cluster"),
					 errdetail("The two clusters have the same token and the same first members."),
					 errhint("Check the address of member %016llx in the other cluster.",
							 (unsigned long long) head->to)));
			break;
		case OTHER_INSTANCE:
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("message for another instance"),
					 errdetail("The message is for member %016llx, but this is not the instance that the sender knows as this member.",
							   (unsigned long long) head->to)));
			break;
		case OTHER_SENDER:
		case STALE_SENDER:
		case TWIN_SENDER:
		case COPY_SENDER:
			/* PEER_TWIN tells the sender that it must stop (link.c) */
			ereport(ERROR,
					(errcode(MAKE_SQLSTATE('P', 'Q', '0', '0', '1')),
					 errmsg("identity of member %016llx is held by another instance",
							(unsigned long long) head->from),
					 verdict == OTHER_SENDER ?
					 errdetail("This instance has lost the data of the member, or belongs to another cluster.") :
					 verdict == STALE_SENDER ?
					 errdetail("A later incarnation of this member has been seen.") :
					 verdict == COPY_SENDER ?
					 errdetail("The member is running at its address, and this instance is a copy of it.") :
					 errdetail("Another instance with the same incarnation has been seen."),
					 admission_prove(PEER_TWIN, head)));
			break;
	}
}

/*
 * inbox_require_worker() -- raise ERROR 57P03 unless the worker is running and
 * accepts messages.
 */
void
inbox_require_worker(void)
{
	MemberStatus status;

	member_get_status(&status);
	if (status.role == MEMBER_STOPPED || status.role == MEMBER_IDLE)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("member is not ready to receive messages")));
}

/*
 * Copy bytes into the ring buffer at position pos, continuing at its beginning
 * if they reach its end.
 */
static void
ring_write(uint64 pos, const char *src, uint64 len)
{
	uint64		at = pos % inbox->size;
	uint64		first = Min(len, inbox->size - at);

	memcpy(inbox->bytes + at, src, first);
	if (first < len)
		memcpy(inbox->bytes, src + first, len - first);
}

static void
ring_read(uint64 pos, char *dst, uint64 len)
{
	uint64		at = pos % inbox->size;
	uint64		first = Min(len, inbox->size - at);

	memcpy(dst, inbox->bytes + at, first);
	if (first < len)
		memcpy(dst + first, inbox->bytes, len - first);
}

/*
 * member_receive() -- check a batch of messages and put it into the ring
 * buffer.
 *
 * Returns when the batch is in the buffer.  Raises ERROR 53000 if there was no
 * space in time, and various errors if the batch is not accepted
 * (inbox_check_sender(), admission_raise()).
 */
void
member_receive(const char *bytes, uint32 len)
{
	static uint32 wait_event = 0;
	static bool heard = false;
	InboxItem	item = {len, !heard};
	PeerHead	head = {0};
	Relation	store;
	bool		misdirected;
	const char *refusal = admission_too_old(bytes, len);
	uint64		need = sizeof(item) + (uint64) len;
	uint64		tail;
	ClockTime	give_up = 0;

	if (refusal != NULL)
		admission_raise(refusal, &head);
	if (len < sizeof(PeerHead))
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("invalid message from another member"),
				 errdetail("It has %u bytes, the head alone has %zu.", len,
						   sizeof(PeerHead))));
	memcpy(&head, bytes, sizeof(PeerHead));
	if (!inbox_sender_is_welcome(&head, &misdirected) && !misdirected)
		inbox_check_sender(&head);
	if (head.to == 0 || !admission_is_peer(head.from))
	{
		store = member_open_store();
		refusal = admission_refusal(store, &head, bytes + sizeof(PeerHead),
									len - sizeof(PeerHead));
		relation_close(store, AccessShareLock);
		if (refusal != NULL)
			admission_raise(refusal, &head);
	}
	if (misdirected)
		inbox_check_sender(&head);

	if (len > PEER_MESSAGE_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("message from another member is too large"),
				 errdetail("It has %u bytes.", len)));

	for (;;)
	{
		LWLockAcquire(&inbox->lock, LW_EXCLUSIVE);
		tail = pg_atomic_read_u64(&inbox->tail);
		if (inbox->size - (tail - pg_atomic_read_u64(&inbox->head)) >= need)
			break;
		LWLockRelease(&inbox->lock);

		if (give_up == 0)
		{
			give_up = clock_plus_ms(clock_now(), INBOX_FULL_TIMEOUT);
			ConditionVariablePrepareToSleep(&inbox->space);
			continue;
		}
		if (clock_now() >= give_up)
		{
			ConditionVariableCancelSleep();
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
					 errmsg("queue for messages from other members is full")));
		}
		(void) ConditionVariableTimedSleep(&inbox->space, 100,
										   pgq_wait_event(&wait_event,
														  "QuorumInbox"));
	}

	ring_write(tail, (const char *) &item, sizeof(item));
	ring_write(tail + sizeof(item), bytes, len);
	pg_write_barrier();
	pg_atomic_write_u64(&inbox->tail, tail + need);
	LWLockRelease(&inbox->lock);
	if (give_up != 0)
		ConditionVariableCancelSleep();

	heard = true;
	wake_worker();
}

bool
inbox_empty(void)
{
	return pg_atomic_read_u64(&inbox->head) == pg_atomic_read_u64(&inbox->tail);
}

/*
 * inbox_take() -- for the worker: take the next batch out of the ring buffer.
 *
 * Returns it palloc'd, or NULL if there is none.
 */
char *
inbox_take(uint32 *len)
{
	uint64		head = pg_atomic_read_u64(&inbox->head);
	InboxItem	item;
	char	   *bytes;

	if (head == pg_atomic_read_u64(&inbox->tail))
		return NULL;
	pg_read_barrier();
	ring_read(head, (char *) &item, sizeof(item));
	*len = item.len;
	bytes = palloc(*len);
	ring_read(head + sizeof(item), bytes, *len);
	pg_memory_barrier();
	pg_atomic_write_u64(&inbox->head, head + sizeof(item) + *len);
	ConditionVariableBroadcast(&inbox->space);
	if (item.first)
		peers_came_back(((const PeerHead *) bytes)->from);
	return bytes;
}
