/*-------------------------------------------------------------------------
 *
 * grpc.h
 *	  A client of gRPC, and the workloads that use it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/grpc.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef GRPC_H
#define GRPC_H

#include "load.h"
#include "protobuf.h"

#define KV_DELETE		"/etcdserverpb.KV/DeleteRange"
#define KV_PUT			"/etcdserverpb.KV/Put"
#define KV_RANGE		"/etcdserverpb.KV/Range"
#define KV_TXN			"/etcdserverpb.KV/Txn"
#define LEASE_GRANT		"/etcdserverpb.Lease/LeaseGrant"
#define LEASE_KEEPALIVE	"/etcdserverpb.Lease/LeaseKeepAlive"
#define WATCH			"/etcdserverpb.Watch/Watch"

#define WARM_UP			(SECOND * 3 / 10)

typedef struct Connection Connection;
typedef struct Call Call;

/* The answer is valid until the function returns. */
typedef void (*TakeAnswer) (void *arg, Slice answer);

extern Connection *open_connection(void);
extern Connection *connection_of_client(int number);

/* Begin a message; each call sends the one that was begun last. */
extern Bytes *new_request(void);
extern void next_request(void);

extern void call(Connection *connection, const char *method, TakeAnswer take,
				 void *arg);
extern void call_unchecked(Connection *connection, const char *method,
						   TakeAnswer take, void *arg);
extern Call *open_stream(Connection *connection, const char *method,
						 TakeAnswer take, void *arg);
extern Call *open_ending_stream(Connection *connection, const char *method,
								TakeAnswer take, void *arg);
extern void send_on_stream(Call *stream);

extern int	calls_in_flight(void);
extern void pump(int timeout_ms);
extern void finish_calls(void);

/* keys.c */
extern void add_key(Bytes *message, int field, int64_t number);
extern void add_put(Bytes *message, int64_t number);
extern void add_put_on_success(Bytes *txn, int64_t number);
extern void expect_keys(Slice answer, int expected);
extern int64_t revision_of(Slice answer);

/* fill.c, pages.c, renewals.c, kubernetes.c */
extern void run_fill(void);
extern void run_pages(bool old);
extern void run_renewals(void);
extern void fill_kubernetes(void);
extern void run_kubernetes(void);

#endif							/* GRPC_H */
