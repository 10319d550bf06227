/*-------------------------------------------------------------------------
 *
 * tree_back.h
 *	  A step back in the B+tree, whose pages link only to the right.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree_back.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TREE_BACK_H
#define PGQ_TREE_BACK_H

#include "storage/tree/tree.h"

/*
 * reader: set *before to a key that is less than *key, with about one leaf of
 * items or fewer between the two.  Its bytes are palloc'd.  Returns false if
 * there was no item before *key.
 */
extern bool tree_step_back(Relation rel, TreeId tree, const TreeKey *key,
						   TreeKey *before);

#endif							/* PGQ_TREE_BACK_H */
