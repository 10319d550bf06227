/*-------------------------------------------------------------------------
 *
 * fill.c
 *	  The workloads that prepare a store, with transactions of many puts.
 *
 *	fill			writes each key once, in their order
 *	fill_scattered	the same, each far from the one before
 *	fill_deleted	writes each key, and deletes it
 *	fill_services	writes the keys of a list, evenly spread among all
 *	fill_versions	writes the keys of a list in turn, with --keys puts in all
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/fill.c
 *
 *-------------------------------------------------------------------------
 */
#include "grpc.h"

/* Within etcd's limit for a transaction */
#define MAX_BYTES		((size_t) 1024 * 1024)

/* A prime, so that its multiples reach each key once */
#define STRIDE			INT64_C(2654435761)

/* The puts of a transaction, by their numbers */
typedef struct Batch
{
	int64_t		from;
	int64_t		to;
} Batch;

static int64_t total;
static int64_t sent;

static void start_batch(Batch *batch);

static int64_t
key_of(int64_t put)
{
	if (is_workload("fill") || is_workload("fill_deleted"))
		return options.first + put;
	if (is_workload("fill_scattered"))
		return options.first + put * STRIDE % total;
	if (is_workload("fill_services"))
		return put * ((options.keys + SERVICES - 1) / SERVICES);
	if (is_workload("fill_versions"))
		return put % SERVICES;
	fail(options.workload, "no such workload");
}

static void
end_batch(void *batch, Slice answer)
{
	count_operation(0, now_us());
	start_batch(batch);
}

static void
delete_batch(void *arg, Slice answer)
{
	Batch	   *batch = arg;
	Bytes	   *range = new_request();

	add_key(range, 1, key_of(batch->from));
	add_key(range, 2, key_of(batch->to));
	call(connection_of_client(0), KV_DELETE, end_batch, batch);
}

static void
start_batch(Batch *batch)
{
	Bytes	   *txn = new_request();

	if (sent >= total)
		return;
	batch->from = sent;
	do
		add_put_on_success(txn, key_of(sent++));
	while (sent < total && sent - batch->from < options.batch &&
		   txn->len + options.size < MAX_BYTES);
	batch->to = sent;
	call(connection_of_client(0), KV_TXN,
		 is_workload("fill_deleted") ? delete_batch : end_batch, batch);
}

void
run_fill(void)
{
	static Batch *batches;

	batches = allocate(options.clients, sizeof(Batch));
	total = is_workload("fill_services") ? SERVICES :
		options.keys - options.first;
	for (int i = 0; i < options.clients; i++)
		start_batch(&batches[i]);
	finish_calls();
}
