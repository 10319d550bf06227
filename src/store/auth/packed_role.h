/*-------------------------------------------------------------------------
 *
 * packed_role.h
 *	  Adds a permission to a role without unpacking it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/packed_role.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PACKED_ROLE_H
#define PGQ_STORE_PACKED_ROLE_H

#include "authpb.pb-c.h"

/*
 * The packed role with one more permission, palloc'd.  The bytes are those that
 * unpacking, inserting and packing would give.  Returns no data if the role has
 * a permission for that range, or is not as pb_pack() writes it.
 */
extern ProtobufCBinaryData packed_role_add(ProtobufCBinaryData role,
										   const Authpb__Permission *permission);

#endif							/* PGQ_STORE_PACKED_ROLE_H */
