/*-------------------------------------------------------------------------
 *
 * window.c
 *	  A limit on the work that is under way, and the queues before it.
 *
 * Work enters while less than the size is under way, however large it is itself.
 * So no request is too large, and one that fills the window is alone in it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/window.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/admission/window.h"

Window *
window_create(int64 size)
{
	Window	   *window = palloc0(sizeof(Window));

	window->size = size;
	for (int length = 0; length < WORK_LENGTHS; length++)
		window->waiting[length] = fair_queue_create();
	return window;
}

static bool
has_room(const Window *window, const Work *work)
{
	return window->under_way[work_length(work)] < window->size;
}

/* A modest application would else wait for a round trip of the others' work */
static bool
is_modest(const Window *window, const Work *work)
{
	return work_length(work) == WORK_SHORT &&
		window->short_work[work->application].under_way < WINDOW_MIN;
}

bool
window_lets_pass(Window *window, const Work *work)
{
	if (is_modest(window, work))
		return window->short_work[work->application].waiting == 0;
	return has_room(window, work) &&
		fair_queue_first(window->waiting[work_length(work)]) == NULL;
}

static void
count_waiting(Window *window, const Work *work, int n)
{
	if (work_length(work) == WORK_SHORT)
		window->short_work[work->application].waiting += n;
}

static void
count_under_way(Window *window, const Work *work, int64 cost)
{
	window->under_way[work_length(work)] += cost;
	if (work_length(work) == WORK_SHORT)
		window->short_work[work->application].under_way += cost;
}

void
window_wait(Window *window, Work *work)
{
	fair_queue_add(window->waiting[work_length(work)], work);
	count_waiting(window, work, 1);
}

void
window_stop_waiting(Window *window, Work *work)
{
	fair_queue_remove(window->waiting[work_length(work)], work);
	count_waiting(window, work, -1);
}

bool
window_has_waiting(Window *window)
{
	return fair_queue_first(window->waiting[WORK_SHORT]) != NULL ||
		fair_queue_first(window->waiting[WORK_LONG]) != NULL;
}

Work *
window_next(Window *window, WorkLength length)
{
	Work	   *work = fair_queue_first(window->waiting[length]);

	return work != NULL && (has_room(window, work) || is_modest(window, work)) ?
		work : NULL;
}

void
window_enter(Window *window, Work *work)
{
	if (fair_item_waits(work))
	{
		fair_queue_take(window->waiting[work_length(work)], work);
		count_waiting(window, work, -1);
	}
	count_under_way(window, work, work->cost);
}

void
window_leave(Window *window, const Work *work)
{
	count_under_way(window, work, -work->cost);
}
