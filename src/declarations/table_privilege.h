/*-------------------------------------------------------------------------
 *
 * table_privilege.h
 *	  Privileges on the tables that have keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/declarations/table_privilege.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_DECLARATIONS_TABLE_PRIVILEGE_H
#define PGQ_DECLARATIONS_TABLE_PRIVILEGE_H

#include "nodes/parsenodes.h"

/* pg_class_aclcheck() without pg_read_all_data and pg_write_all_data */
extern bool table_is_granted(Oid table, Oid role, AclMode privilege);

/* Lets each statement and COPY check the same, with the grants on columns */
extern void table_privilege_install_hook(void);

#endif							/* PGQ_DECLARATIONS_TABLE_PRIVILEGE_H */
