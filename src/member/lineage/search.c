/*-------------------------------------------------------------------------
 *
 * search.c
 *	  Looking for clusters that share a past with this one.
 *
 * A member believes only what it finds at an address that it has dialed.  Each
 * inquiry has its own connection, which the answer ends.  The README says which
 * addresses are tried.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/search.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "address/address.h"
#include "member/lineage/ancestry.h"
#include "member/lineage/relative.h"
#include "member/lineage/search.h"
#include "member/reports/reach.h"
#include "member/reports/standing.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "store/read/meta.h"

/* Pauses after an inquiry that has found a relative, and a server of no use */
#define PAUSE_FOUND_MS			LINK_PAUSE_MAX_MS
#define PAUSE_IN_VAIN_MS		(6 * LINK_PAUSE_REFUSED_MS)

/* With so many places, no more are added at the wish of others */
#define PLACES_MAX				64

/* ---------- places ---------- */

static bool
is_same_address(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || address_equals(a, b);
}

static Place *
find_place(const char *address)
{
	ListCell   *lc;

	foreach(lc, worker->search->places)
		if (is_same_address(((Place *) lfirst(lc))->address, address))
			return lfirst(lc);
	return NULL;
}

static void
add_place(const char *name, const char *address, bool former)
{
	Place	   *place = find_place(address);

	if (address[0] == '\0')
		return;
	if (place == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(worker->context);

		place = palloc0(sizeof(Place));
		strlcpy(place->name, name, sizeof(place->name));
		place->address = pstrdup(address);
		worker->search->places = lappend(worker->search->places, place);
		MemoryContextSwitchTo(old);
	}
	place->former |= former;
}

static void
add_former_members(List *members)
{
	ListCell   *lc;

	foreach(lc, initial_use_configured(members))
	{
		const Quorum__Member *member = lfirst(lc);

		add_place(member->name, member->conninfo, true);
	}
}

/* The past changes only when the worker starts over */
static void
read_past(void)
{
	Search	   *search = worker->search;
	const Quorum__Lineage *lineage;
	MemoryContext old;

	/* the secret has been applied, but not written yet */
	if (ancestry_own(worker->tree_rel) == NULL)
		return;
	search->began_at = clock_now();
	old = MemoryContextSwitchTo(worker->context);
	lineage = ancestry_read(worker->tree_rel);
	search->past = list_make1(ancestry_own(worker->tree_rel));
	for (size_t i = 0; i < lineage->n_ancestors; i++)
		search->past = lappend(search->past, lineage->ancestors[i]);
	MemoryContextSwitchTo(old);

	for (size_t i = 0; i < lineage->n_ancestors; i++)
	{
		Quorum__Ancestor *ancestor = lineage->ancestors[i];

		ancestor->copied |= worker->meta.was_copy;
		for (size_t j = 0; j < ancestor->n_members; j++)
			add_former_members(list_make1(ancestor->members[j]));
	}
	if (worker->cause == CAUSE_SUPERSEDED)
		add_former_members(store_read_members(worker->tree_rel));
}

/* A superseded member goes on, so that it can tell which cluster to join */
static bool
is_searching(void)
{
	if (worker->cluster_uid == 0 ||
		(worker->phase != PHASE_RUNNING && worker->cause != CAUSE_SUPERSEDED))
		return false;
	if (worker->search->past == NIL)
		read_past();
	return worker->search->past != NIL;
}

/* The peer to which this member has links at this place, or NULL */
static Peer *
peer_at(const Place *place)
{
	for (int i = 0; i < worker->npeers; i++)
		if (!worker->peers[i].awaited &&
			is_same_address(worker->peers[i].conninfo, place->address))
			return &worker->peers[i];
	return NULL;
}

static void
hang_up(Place *place)
{
	if (place->out != NULL)
		network_close(place->out);
	place->out = NULL;
	place->sent_at = 0;
}

static void
forget(Place *place)
{
	hang_up(place);
	place->found = (Relative) {0};
	place->counts = place->supersedes = false;
}

void
search_hang_up(void)
{
	ListCell   *lc;

	foreach(lc, worker->search->places)
		hang_up(lfirst(lc));
}

/* Begin an inquiry if one is due.  Returns whether the place is needed. */
static bool
visit(Place *place)
{
	bool		is_due = place->out == NULL && clock_now() >= place->next_at;
	const Peer *peer;

	if (!is_due && place->found.relation == CONTACT_UNKNOWN)
		return true;
	peer = peer_at(place);
	place->is_suspect = peer != NULL && peer->failure == CONTACT_OTHER_CLUSTER;

	/* the links tell what is there; or it was a relative's wish, and in vain */
	if (peer != NULL ? !place->is_suspect :
		!place->former && place->found.relation == CONTACT_UNKNOWN &&
		place->ended_at != 0 && worker->cause == CAUSE_NONE)
	{
		forget(place);
		place->next_at = clock_plus_ms(clock_now(), RETRY_MS);
		return place->former;
	}
	if (is_due)
		place->out = network_open(place->name, place->address);
	return true;
}

void
search_tick(void)
{
	Search	   *search = worker->search;
	ListCell   *lc;

	if (!is_searching())
		return;
	for (int i = 0; i < worker->npeers; i++)
		if (worker->peers[i].failure == CONTACT_OTHER_CLUSTER)
			add_place(worker->peers[i].name, worker->peers[i].conninfo, false);
	foreach(lc, search->places)
	{
		Place	   *place = lfirst(lc);

		if (visit(place))
			continue;
		search->places = foreach_delete_current(search->places, lc);
		pfree(place->address);
		pfree(place);
	}
}

/* ---------- asking ---------- */

static bool
send_inquiry(Place *place)
{
	const Quorum__Member *self = store_find_member(worker->tree_rel,
												   worker->meta.member_id);
	StringInfo	message;

	world_random(place->challenge, CHALLENGE_BYTES);
	message = inquiry_make(worker->search->past, place->challenge,
						   self != NULL ? address_of(self->conninfo) : "");
	place->sent_at = clock_now();
	return network_put(place->out, message->data, message->len);
}

/* The founder is still in its old cluster, so this one comes from a clone */
static void
note_copy(void)
{
	ListCell   *lc;

	for_each_from(lc, worker->search->past, 1)
		((Quorum__Ancestor *) lfirst(lc))->copied = true;
	worker->meta.was_copy = true;
	world_flush(logring_write_meta(worker->log_rel, &worker->meta,
								   sizeof(MemberMeta)));
}

static void
take_answer(Place *place, const Quorum__InquiryAnswer *answer)
{
	const Quorum__Ancestor *common = past_find(worker->search->past,
											   answer->common);
	Relative   *found = &place->found;
	bool		is_new = found->uid != answer->cluster->uid;

	if (answer->is_founder && !common->copied)
		note_copy();
	relative_decode(answer->cluster, found);
	strlcpy(found->address, address_of(place->address), sizeof(found->address));
	if (found->relation == CONTACT_PREDECESSOR)
		found->parted_at = common->revision;
	place->counts = !common->copied || answer->finds_sender;
	place->supersedes = answer->supersedes && peer_at(place) != NULL &&
		answer->common == worker->cluster_uid;
	if (!is_new)
		return;
	place->found_since = clock_now();
	place->outlived = false;
	ereport(LOG,
			(errmsg("member \"%s\" %s", found->member,
					contact_phrase(found->relation)),
			 errdetail("That is cluster %016llx.",
					   (unsigned long long) found->cluster_id)));
}

/*
 * After a change of the authority, a relative can prove nothing.  Only the
 * address tells that it may be one.
 */
static void
note_other_authority(Place *place)
{
	Relative   *found = &place->found;

	found->relation = CONTACT_CERTIFICATE;
	strlcpy(found->address, address_of(place->address), sizeof(found->address));
}

/* error is NULL if the inquiry was ignored, as older releases do */
static void
end_inquiry(Place *place, const PeerError *error)
{
	const Quorum__InquiryAnswer *answer = NULL;
	int			pause = PAUSE_IN_VAIN_MS;

	if (error != NULL && place->sent_at != 0)
		answer = inquiry_unseal(worker->search->past, place->challenge,
								error->proof);
	if (peer_at(place) != NULL ||
		(error != NULL && strcmp(error->sqlstate, PEER_RELATIVE) != 0 &&
		 reach_classify(error) <= CONTACT_NOT_READY))
		pause = LINK_PAUSE_REFUSED_MS;
	hang_up(place);
	if (answer != NULL && answer->cluster != NULL)
		take_answer(place, answer);
	else
		forget(place);
	if (error != NULL && strcmp(error->sqlstate, PEER_BAD_TLS) == 0 &&
		peer_at(place) == NULL && !worker->meta.was_copy)
		note_other_authority(place);
	place->ended_at = clock_now();
	place->next_at = clock_plus_ms(place->ended_at,
								   place->counts ? PAUSE_FOUND_MS : pause);

	/* this very member is there, and will be while it runs */
	if (answer != NULL && answer->cluster == NULL)
		place->next_at = CLOCK_NEVER;
}

void
search_poll(void)
{
	ListCell   *lc;

	foreach(lc, worker->search->places)
	{
		Place	   *place = lfirst(lc);
		OutgoingState state;

		if (!is_searching())
			forget(place);
		if (place->out == NULL)
			continue;
		state = network_poll(place->out);
		if (state == OUTGOING_FAILED ||
			(state == OUTGOING_UP && place->sent_at == 0 &&
			 !send_inquiry(place)))
			end_inquiry(place, network_error(place->out));
		else if (state == OUTGOING_UP &&
				 clock_exceeds(place->sent_at, clock_now(), LINK_TIMEOUT_MS))
			end_inquiry(place, NULL);
	}
}

/* ---------- answering ---------- */

static const Place *
place_of_cluster(uint64 uid)
{
	ListCell   *lc;

	foreach(lc, worker->search->places)
		if (((Place *) lfirst(lc))->found.uid == uid)
			return lfirst(lc);
	return NULL;
}

/* Is the member that has founded the sender's cluster still in this one? */
static bool
has_founder(const Quorum__Inquiry__Claim *claim)
{
	Peer	   *peer = peers_find(claim->founder);

	return claim->uid == worker->cluster_uid &&
		(claim->founder == worker->meta.member_id ||
		 (peer != NULL && reach_contact(peer) <= CONTACT_ANSWERS));
}

/*
 * A relative has found this cluster first.  Look again soon, and also at the
 * address that it names, unless it is a copy.
 */
static void
look_back(const Quorum__Inquiry *inquiry, const Quorum__Inquiry__Claim *claim)
{
	ClockTime	soon = clock_plus_ms(clock_now(), RETRY_MS);
	char	   *option;
	ListCell   *lc;

	foreach(lc, worker->search->places)
	{
		Place	   *place = lfirst(lc);

		if (place->next_at != CLOCK_NEVER)
			place->next_at = Min(place->next_at, soon);
	}
	if (!claim->copied && !has_founder(claim) &&
		list_length(worker->search->places) < PLACES_MAX &&
		address_is_valid(inquiry->address, &option))
		add_place("", inquiry->address, false);
}

/* This cluster, for one that shares the past up to "common" */
static Quorum__Relative *
describe(uint64 other, uint64 common)
{
	Relative   *own = palloc0(sizeof(Relative));

	own->uid = worker->cluster_uid;
	own->cluster_id = worker->meta.cluster_id;
	own->relation = common == other ? CONTACT_SUCCESSOR :
		common == own->uid ? CONTACT_PREDECESSOR : CONTACT_SIBLING;
	own->parted_at = past_find(worker->search->past, common)->revision;
	own->works = worker->cause != CAUSE_SUPERSEDED &&
		relative_works(standing_roll(), worker->last_leader == 0);
	strlcpy(own->member, setting_member_name, sizeof(own->member));
	ancestry_describe(worker->tree_rel, own);
	return relative_encode(own);
}

static bool
is_own(const Quorum__Inquiry *inquiry)
{
	ListCell   *lc;

	foreach(lc, worker->search->places)
		if (memcmp(((Place *) lfirst(lc))->challenge, inquiry->challenge.data,
				   CHALLENGE_BYTES) == 0)
			return true;
	return false;
}

/*
 * search_answer() -- the sealed answer to an inquiry.  Empty for a stranger,
 * and for another member of this cluster.
 */
const char *
search_answer(const Quorum__Inquiry *inquiry)
{
	Quorum__InquiryAnswer answer = QUORUM__INQUIRY_ANSWER__INIT;
	List	   *past = is_searching() ? worker->search->past : NIL;
	const Quorum__Inquiry__Claim *claim = inquiry_check(past, inquiry);
	const Place *place;
	uint64		other;

	if (claim == NULL)
		return "";
	answer.common = claim->uid;
	other = inquiry->claims[0]->uid;
	if (other == worker->cluster_uid)
		return is_own(inquiry) ? inquiry_seal(past, inquiry, &answer) : "";
	place = place_of_cluster(other);
	if (place == NULL || !place->counts)
		look_back(inquiry, claim);
	answer.cluster = describe(other, claim->uid);
	answer.finds_sender = place != NULL;
	answer.is_founder = has_founder(claim) &&
		claim->founder == worker->meta.member_id;
	/* an only member whose data was moved has not meant to leave anybody */
	answer.supersedes = past_find(past, claim->uid)->n_members > 1;
	return inquiry_seal(past, inquiry, &answer);
}

/* ---------- results ---------- */

const Relative *
search_foremost(void)
{
	static const Relative none;
	const Relative *foremost = &none;
	ListCell   *lc;

	foreach(lc, worker->search->places)
	{
		const Place *place = lfirst(lc);

		if (place->counts ? relative_precedes(&place->found, foremost) :
			place->found.relation == CONTACT_CERTIFICATE && foremost == &none)
			foremost = &place->found;
	}
	return foremost;
}

Contact
search_contact(Peer *peer)
{
	Contact		contact = reach_contact(peer);
	const Place *place = contact == CONTACT_OTHER_CLUSTER ?
		find_place(peer->conninfo) : NULL;

	return place != NULL && place->found.uid != 0 ? place->found.relation :
		contact;
}
