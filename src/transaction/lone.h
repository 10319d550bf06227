/*-------------------------------------------------------------------------
 *
 * lone.h
 *	  Writes that are a transaction by themselves.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/lone.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TRANSACTION_LONE_H
#define PGQ_TRANSACTION_LONE_H

#include "nodes/nodes.h"

/* When a write of keys is sent */
typedef enum WriteMode
{
	WRITE_PENDING,				/* at the commit */
	WRITE_LONE,					/* at once, since only the commit follows */
	WRITE_IMMEDIATE				/* at once, and no rollback undoes it */
} WriteMode;

/*
 * Is this node all that the client's transaction does, so that nothing can fail
 * after it?  It is the FuncExpr of a call that is being executed, or the
 * ModifyTable of a change without AFTER triggers.  False for NULL.  The caller
 * must know that no write of keys is pending.
 */
extern bool is_lone(const Node *writer);

#endif							/* PGQ_TRANSACTION_LONE_H */
