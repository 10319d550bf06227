/*-------------------------------------------------------------------------
 *
 * client_report.h
 *	  What a member tells the others of its clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/client_report.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CLIENT_REPORT_H
#define PGQ_MEMBER_CLIENT_REPORT_H

#include "member/shmem/clients.h"
#include "peer.pb-c.h"

/* NULL stands for an empty report.  The message points into the struct. */
extern Quorum__ClientReport *client_report_encode(ClientReport *report);

/* Replace a peer's report, and tell the table of clients what is new in it */
extern void client_report_take(const Quorum__ClientReport *message,
							   ClientReport *report);

#endif							/* PGQ_MEMBER_CLIENT_REPORT_H */
