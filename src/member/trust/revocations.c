/*-------------------------------------------------------------------------
 *
 * revocations.c
 *	  Which certificates of clients are withdrawn.
 *
 * The registry lacks certificates of other authorities, so all are withdrawn
 * by name.  A revocation has a stamp, and refuses the certificates with a lower
 * one.  The command writes the stamp of the name's last revocation into the
 * serial number (cli/PgQuorum/Command/Revoke.pm).  Each revocation raises the
 * stamp, so this works whatever the clocks say.
 *
 * Stamps are also times, in microseconds since 1970.  So they go on rising
 * after a recovery has lost some, and any other certificate has one too: the
 * beginning of its validity.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/revocations.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/x509.h>

#include "port/pg_bswap.h"
#include "utils/timestamp.h"

#include "member/trust/revocations.h"
#include "store/policy.h"

/* Such a serial number is this word, the stamp, and random bytes */
#define SERIAL_WORD		"quorum"
#define SERIAL_BYTES	20

static int64
stamp_of(const X509 *certificate)
{
	const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
	const unsigned char *bytes = ASN1_STRING_get0_data(serial);
	struct tm	begin;
	uint64		stamp;

	if (ASN1_STRING_length(serial) == SERIAL_BYTES &&
		memcmp(bytes, SERIAL_WORD, strlen(SERIAL_WORD)) == 0)
	{
		memcpy(&stamp, bytes + strlen(SERIAL_WORD), sizeof(stamp));
		return (int64) (pg_ntoh64(stamp) & PG_INT64_MAX);
	}
	if (ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begin) != 1)
		return 0;
	return Max(timegm(&begin), 0) * USECS_PER_SEC;
}

ClientCertificate
revocations_identify(X509 *certificate)
{
	ClientCertificate result = {0};
	const X509_NAME *subject;
	const X509_NAME_ENTRY *entry = NULL;
	unsigned char *name = NULL;
	int			at = -1;
	int			len;

	if (certificate == NULL)
		return result;
	subject = X509_get_subject_name(certificate);
	/* of several, the last one counts, as in etcd */
	while ((at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0)
		entry = X509_NAME_get_entry(subject, at);
	len = entry == NULL ? -1 :
		ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(entry));
	if (len > 0 && len < NAMEDATALEN)
		memcpy(result.name, name, len);
	OPENSSL_free(name);
	result.stamp = stamp_of(certificate);
	return result;
}

bool
revocations_refuse(List *revocations, const ClientCertificate *certificate)
{
	return certificate->stamp <
		policy_find_stamp(revocations, certificate->name);
}

int64
revocations_next_stamp(List *revocations, const char *name)
{
	int64		last = policy_find_stamp(revocations, name);

	/* the command's certificates begin with the year 2000, which is time 0 */
	int64		now = Max(GetCurrentTimestamp(), 1) - time_t_to_timestamptz(0);

	return Max(now, last + 1);
}
