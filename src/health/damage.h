/*-------------------------------------------------------------------------
 *
 * damage.h
 *	  Findings about damaged data.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/damage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HEALTH_DAMAGE_H
#define PGQ_HEALTH_DAMAGE_H

#include "health/diagnosis.h"

/* Add findings for damaged and repaired data, of this member and the others */
extern void examine_damage(Diagnosis *d);

#endif							/* PGQ_HEALTH_DAMAGE_H */
