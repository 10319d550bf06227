/*-------------------------------------------------------------------------
 *
 * audit.h
 *	  Finds the settings that PostgreSQL has refused.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/audit.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_AUDIT_H
#define PGQ_SETTINGS_AUDIT_H

/* For settings_define(), before and after it defines the settings */
extern void audit_remember(void);
extern void audit_start(void);

/*
 * Read the configuration files, and update the three results below.  A worker
 * calls this at its start and after each reload.  With "report" it logs what is
 * wrong.
 */
extern void settings_audit(bool report);

/*
 * Each returns sentences that name a setting and the cause, or "".  The member
 * or proxy must not work; the gateway must not serve; anything is wrong.
 */
extern const char *settings_member_obstacle(void);
extern const char *settings_gateway_obstacle(void);
extern const char *settings_problem(void);

/* Has somebody chosen the value of pg_quorum.disk_reserve? */
extern bool settings_reserve_is_set(void);

/* For sessions: ERROR 57P03 while the member or proxy must not work */
extern void settings_require_right(void);

#endif							/* PGQ_SETTINGS_AUDIT_H */
