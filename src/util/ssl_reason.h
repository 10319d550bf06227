/*-------------------------------------------------------------------------
 *
 * ssl_reason.h
 *	  Errors of OpenSSL as text.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/ssl_reason.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SSL_REASON_H
#define PGQ_SSL_REASON_H

#include <openssl/err.h>

/*
 * Return the text of OpenSSL's first error, or "otherwise" if there is none,
 * and forget all errors.  The text is valid until the next error.
 */
static inline const char *
ssl_reason(const char *otherwise)
{
	unsigned long code = ERR_get_error();
	const char *reason = code == 0 ? NULL : ERR_reason_error_string(code);

#ifdef ERR_SYSTEM_ERROR
	/* OpenSSL 3 has no text for errors of the operating system */
	if (reason == NULL && ERR_SYSTEM_ERROR(code))
		reason = strerror(ERR_GET_REASON(code));
#endif
	ERR_clear_error();
	return reason != NULL ? reason : otherwise;
}

#endif							/* PGQ_SSL_REASON_H */
