/*-------------------------------------------------------------------------
 *
 * touch.h
 *	  Whether a command can change a key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/touch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_TOUCH_H
#define PGQ_STORE_TOUCH_H

#include "store/store.h"

/*
 * May the command put or delete this key, which exists with this lease?  True
 * in doubt.  Conditions are not evaluated.
 */
extern bool store_command_may_touch(const Quorum__Command *command,
									ProtobufCBinaryData key, int64 lease);

#endif							/* PGQ_STORE_TOUCH_H */
