/*-------------------------------------------------------------------------
 *
 * author.h
 *	  Who is recorded as the author of a session's writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/author.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REQUESTS_AUTHOR_H
#define PGQ_MEMBER_REQUESTS_AUTHOR_H

/* What a proxy says of its caller: "role@database application", or empty */
extern char *setting_proxy_caller;

/*
 * The author of this session's next write.  Outside of a transaction it is that
 * of the last one.  Valid until the next call.
 */
extern char *session_author(void);

#endif							/* PGQ_MEMBER_REQUESTS_AUTHOR_H */
