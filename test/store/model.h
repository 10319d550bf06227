/*-------------------------------------------------------------------------
 *
 * model.h
 *	  A simple model of the state machine, with which the tests compare it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TEST_MODEL_H
#define PGQ_TEST_MODEL_H

#include "copy.pb-c.h"
#include "store/store.h"

/* A change of a key.  The model keeps all of them. */
typedef struct ModelChange
{
	int			key;			/* index into Model.keys */
	int			previous;		/* the key's change before this one, or -1 */
	int64		main;
	int64		sub;
	bool		deleted;
	int64		create_revision;
	int64		version;
	int64		lease;
	char	   *value;
	uint32		value_len;
} ModelChange;

typedef struct ModelKey
{
	char	   *data;
	uint32		len;
	int			newest;			/* index into Model.changes */
} ModelKey;

typedef struct ModelMember
{
	uint64		id;
	char	   *packed;
	size_t		len;
} ModelMember;

/* A lease that exists or has existed */
typedef struct ModelLease
{
	int64		id;
	int64		ttl;
	int64		remaining;
	uint64		changed;		/* index of the last command that changed it */
	bool		exists;
} ModelLease;

/* The current import */
typedef struct ModelImport
{
	uint64		copy;			/* 0: no import */
	Quorum__CopyChunk *chunks[4096];
	int			nchunks;
	int64		planned;		/* revision afterwards; 0: not known yet */
	bool		keys_only;
} ModelImport;

/* The parts of a transaction that have come so far.  None has any effect yet. */
typedef struct ModelStage
{
	uint64		id;				/* 0: there is none */
	int64		revision;
	int64		began_at;		/* the revision before its first part */
	int64		time;			/* of its last part */
	List	   *parts;			/* of Etcdserverpb__TxnRequest * */
} ModelStage;

/* When a revision was made, and by whom.  The model keeps all of them. */
typedef struct ModelRecord
{
	int64		revision;
	int64		time;
	const char *author;			/* empty: not known */
} ModelRecord;

typedef struct Model
{
	uint64		index;			/* number of commands so far */
	MemoryContext context;
	ModelKey   *keys;			/* every key ever written, not sorted */
	int			nkeys;
	ModelChange *changes;		/* every change, in order */
	int			nchanges;
	int64		revision;
	int64		compacted;
	int64		max_txn_keys;	/* see STORE_MAX_TXN_KEYS; 0: no limit */
	ModelMember *members;
	int			nmembers;
	struct
	{
		uint64		member;
		int			kind;
	}			alarms[64];
	int			nalarms;
	ModelLease *leases;			/* every lease ever granted, not sorted */
	int			nleases;
	ModelImport import;
	ModelStage	stage;
	List	   *records;		/* of ModelRecord *, in order */
	bool		is_version_3;	/* which keeps no records */
	struct ModelAuth *auth;		/* model_auth.c */
} Model;

extern Model *model_create(void);
extern Quorum__Result *model_apply(Model *model,
								   const Quorum__Command *command);
extern void model_record_member(Model *model, const Quorum__Member *member);
extern void model_drop_member(Model *model, uint64 id);

extern StoreError model_range(Model *model,
							  const Etcdserverpb__RangeRequest *request,
							  bool in_txn,
							  Etcdserverpb__RangeResponse **response);
extern StoreError model_validate_txn(const Etcdserverpb__TxnRequest *txn);
extern Quorum__Result *model_read_txn(Model *model,
									  const Etcdserverpb__TxnRequest *txn);
extern Mvccpb__KeyValue *model_kv(Model *model, const ModelChange *change);
extern ModelChange *model_version(Model *model, int key, int64 revision);
extern ModelChange *model_get(Model *model, ProtobufCBinaryData key);
extern bool model_in_range(const char *key, uint32 len,
						   ProtobufCBinaryData start, ProtobufCBinaryData end);
extern uint32 model_hash(Model *model, int64 revision, int64 compacted);
extern void model_drop_alarms(Model *model, uint64 member);
extern bool model_alarm(Model *model, int kind);
extern int64 model_live_keys(Model *model);
extern ModelLease *model_lease(Model *model, int64 id);
extern ModelChange **model_lease_keys(Model *model, int64 id, int64 revision,
									  int *n);
extern int	model_compare_bytes(const void *a, size_t a_len, const void *b,
								size_t b_len);

/* model_stage.c: has no key of the stage changed since its first part? */
extern bool model_stage_is_intact(Model *model);
extern bool model_guard_holds(Model *model, const Quorum__Guard *guard);

/* model_provenance.c: the first or the last record of a revision, or NULL */
extern const ModelRecord *model_record(Model *model, int64 revision, bool last);

#endif							/* PGQ_TEST_MODEL_H */
