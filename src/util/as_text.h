/*-------------------------------------------------------------------------
 *
 * as_text.h
 *	  Arguments of any type as text.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/as_text.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_AS_TEXT_H
#define PGQ_AS_TEXT_H

#include "fmgr.h"

/*
 * The text of an argument that is declared as anyelement and not NULL, as
 * value::text returns it.  It is in the current memory context, or is the
 * argument itself.
 */
extern text *argument_as_text(FunctionCallInfo fcinfo, int argno);

#endif							/* PGQ_AS_TEXT_H */
