/*-------------------------------------------------------------------------
 *
 * withhold.c
 *	  Keeps events from a poll's response until their rows are visible.
 *
 * Who gets an event must see the rows that its SQL transaction has written.  But
 * that COMMIT can take any time, and a poll must not.  So after a short wait, the
 * answer of such a watch ends before the event, or is left out.  The other items
 * are not affected.
 *
 * The rows are on the client's server.  So this works on a finished response,
 * which on a proxy has come from a member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/withhold.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/proc.h"

#include "sql/poll/items.h"
#include "sql/poll/withhold.h"
#include "transaction/open_commits.h"

/*
 * A poll that only looks waits until a commit is so many ms old.  Otherwise it
 * would never get past a stream of commits that overlap.
 */
#define SLOW_COMMIT_MS			250

/* Greatest wait_ms while events are withheld */
#define MAX_RETRY_MS			500

/* The answer of a watch that has news */
typedef struct WatchNews
{
	Quorum__PollAnswer *answer;
	bool		is_reload;		/* the client had the keys, and gets them anew */
	bool		is_ordered;		/* by revision, unlike the keys of a load */
} WatchNews;

/* A list of WatchNews.  The answers are in the order of their items. */
static List *
find_news(const Quorum__PollRequest *request, Quorum__PollResponse *response)
{
	List	   *all = NIL;
	size_t		next = 0;

	for (size_t i = 0; i < response->n_items; i++)
	{
		Quorum__PollAnswer *answer = response->items[i];
		const Quorum__PollItem *item;
		WatchNews  *news;

		do
		{
			if (next == request->n_items)
				elog(ERROR, "answer %u belongs to no item", answer->id);
			item = request->items[next++];
		} while (item->id != answer->id);
		if (answer->n_events == 0 && !answer->reset)
			continue;

		news = palloc(sizeof(WatchNews));
		news->answer = answer;
		news->is_reload = answer->reset && item->position[0] != '\0';
		news->is_ordered = item->kind_case == ITEM_WATCH && !item->watch->latest;
		all = lappend(all, news);
	}
	return all;
}

/*
 * The first of these commits that the news may tell of, or NULL.  *nvisible is
 * the number of events before it.
 */
static const OpenCommit *
find_commit(const WatchNews *news, const List *commits, size_t *nvisible)
{
	const Quorum__PollAnswer *answer = news->answer;
	const OpenCommit *commit = NULL;

	/* a reload tells of deletions without their events */
	*nvisible = 0;
	if (news->is_reload)
		return open_commit_of(commits, 1, answer->revision);

	for (; *nvisible < answer->n_events; (*nvisible)++)
	{
		int64		revision = answer->events[*nvisible]->kv->mod_revision;

		commit = open_commit_of(commits, revision, revision);
		if (commit != NULL)
			break;
	}
	return commit;
}

/* When the newest commit began that holds up any of the news; 0 without one */
static ClockTime
newest_obstacle(const List *all_news, const List *commits)
{
	ClockTime	newest = 0;
	ListCell   *lc;

	foreach(lc, all_news)
	{
		size_t		nvisible;
		const OpenCommit *commit = find_commit(lfirst(lc), commits, &nvisible);

		if (commit != NULL)
			newest = Max(newest, commit->began);
	}
	return newest;
}

/* Does the request neither renew nor change a key? */
static bool
only_looks(const Quorum__PollRequest *request)
{
	for (size_t i = 0; i < request->n_items; i++)
	{
		const Quorum__PollItem *item = request->items[i];

		if (item->kind_case == ITEM_KEY ||
			(item->kind_case == ITEM_LOCK && (!item->peek || item->leave)))
			return false;
	}
	return true;
}

/*
 * Wait a little for the commits that hold up the news.  Returns the commits that
 * are open then, or NIL if none of them does.
 *
 * Even a commit that is known to be slow is awaited briefly.  That slows down a
 * client which sends its unanswered item again at once.
 */
static List *
await_commits(const Quorum__PollRequest *request, const List *all_news,
			  ClockTime answered_at)
{
	int			patience_ms = only_looks(request) ? SLOW_COMMIT_MS : 0;

	if (StatementTimeout > 0)
		patience_ms = Min(patience_ms, StatementTimeout / 8);
	for (;;)
	{
		List	   *commits = open_commits(answered_at);
		ClockTime	obstacle = newest_obstacle(all_news, commits);
		ClockTime	now = clock_now();

		if (obstacle == 0)
			return NIL;
		if (clock_exceeds(answered_at, now, OPEN_COMMIT_BRIEF_MS) &&
			clock_exceeds(obstacle, now, patience_ms))
			return commits;
		list_free_deep(commits);
		open_commits_pause();
	}
}

/* Let an answer end before the revision of its event with this index. */
static void
truncate_answer(Quorum__PollAnswer *answer, size_t nevents)
{
	uint64		cluster = strtou64(answer->position, NULL, 16);

	answer->revision = answer->events[nevents]->kv->mod_revision - 1;
	answer->position = psprintf(WAKE_POSITION, (unsigned long long) cluster,
								(long long) answer->revision);
	answer->n_events = nevents;
	answer->more = true;
}

/* Shorten or remove the answers whose news is held up by these commits. */
static void
withhold(Quorum__PollResponse *response, const List *all_news,
		 const List *commits)
{
	ListCell   *next = list_head(all_news);
	size_t		kept = 0;

	for (size_t i = 0; i < response->n_items; i++)
	{
		Quorum__PollAnswer *answer = response->items[i];
		const WatchNews *news = next != NULL ? lfirst(next) : NULL;
		size_t		nvisible;

		if (news != NULL && news->answer == answer)
		{
			next = lnext(all_news, next);
			if (find_commit(news, commits, &nvisible) != NULL)
			{
				if (nvisible == 0 || !news->is_ordered)
					continue;
				truncate_answer(answer, nvisible);
			}
		}
		response->items[kept++] = answer;
	}
	response->n_items = kept;
}

bool
poll_withhold_events(const Quorum__PollRequest *request,
					 Quorum__PollResponse *response, ClockTime began)
{
	ClockTime	answered_at = clock_now();
	List	   *all_news;
	List	   *commits;
	long		age_ms;

	if (response->revision == 0)
		return false;
	open_commits_note_read(response->revision, began);
	if (open_commits(answered_at) == NIL)
		return false;
	all_news = find_news(request, response);
	commits = await_commits(request, all_news, answered_at);
	if (commits == NIL)
		return false;

	/* the longer a commit has taken, the longer it is likely to take */
	age_ms = clock_ms_between(newest_obstacle(all_news, commits), clock_now());
	response->wait_ms = (uint32) Min(age_ms, MAX_RETRY_MS);
	withhold(response, all_news, commits);
	return true;
}
