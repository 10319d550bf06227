/*-------------------------------------------------------------------------
 *
 * quantity.h
 *	  Durations and sizes as the users of etcd write them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/quantity.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_QUANTITY_H
#define PGQ_SETTINGS_QUANTITY_H

/*
 * Parse a duration such as "10m", "1.5h" or "2h0m0s".  PostgreSQL's units are
 * accepted too.  False if the text is none; each number needs a unit.
 */
extern bool quantity_parse_duration(const char *text, double *ms);

/*
 * A value of the setting in PostgreSQL's spelling, palloc'd.  NULL if it has
 * that already, or is no duration or size as the setting needs it.
 */
extern char *quantity_respell(const char *setting, const char *text);

#endif							/* PGQ_SETTINGS_QUANTITY_H */
