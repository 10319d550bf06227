/*-------------------------------------------------------------------------
 *
 * client_identity.c
 *	  Describes a client by its socket and its certificates.
 *
 * A name is whatever its maker has chosen, and ends up in logs, labels of
 * metrics and terminals.  So it is made printable here, once for all of them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/client_identity.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "datatype/timestamp.h"
#include "libpq/libpq-be.h"

#include "authority/credential.h"
#include "member/trust/client_identity.h"

/*
 * An end is near in the last 30 days, but only in the last quarter of a short
 * life: tools such as cert-manager renew when a third is left.
 */
#define NEAR_SECONDS	((pg_time_t) 30 * SECS_PER_DAY)
#define NEAR_DIVISOR	4

#define ESCAPE_BYTES	(sizeof("\\xff") - 1)
#define ELLIPSIS		"..."

static void
read_address(KnownClient *client, int socket)
{
	struct sockaddr_storage from = {0};
	socklen_t	len = sizeof(from);

	strlcpy(client->address, "[local]", CLIENT_ADDRESS_LEN);
	if (getpeername(socket, (struct sockaddr *) &from, &len) != 0)
		strlcpy(client->address, "[unknown]", CLIENT_ADDRESS_LEN);
	else if (from.ss_family == AF_INET)
		(void) inet_ntop(AF_INET, &((struct sockaddr_in *) &from)->sin_addr,
						 client->address, CLIENT_ADDRESS_LEN);
	else if (from.ss_family == AF_INET6)
		(void) inet_ntop(AF_INET6, &((struct sockaddr_in6 *) &from)->sin6_addr,
						 client->address, CLIENT_ADDRESS_LEN);
}

/*
 * cli/PgQuorum/Cluster/Connected.pm spells the names of users in the same way
 */
static void
set_name(KnownClient *client, const unsigned char *bytes, int len)
{
	size_t		at = 0;

	client->name[0] = '\0';
	for (int i = 0; i < len; i++)
	{
		unsigned char c = bytes[i];
		bool		is_plain = c >= ' ' && c <= '~' && c != '"' && c != '\\';

		if (at + ESCAPE_BYTES + sizeof(ELLIPSIS) > CLIENT_NAME_LEN)
		{
			strlcat(client->name, ELLIPSIS, CLIENT_NAME_LEN);
			return;
		}
		at += snprintf(client->name + at, CLIENT_NAME_LEN - at,
					   is_plain ? "%c" : "\\x%02x", c);
	}
}

/* Of several common names the last one counts, as in etcd */
static void
read_name(KnownClient *client, const X509 *certificate)
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	const X509_NAME_ENTRY *entry = NULL;
	unsigned char *name = NULL;
	int			at = -1;
	int			len;

	while ((at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0)
		entry = X509_NAME_get_entry(subject, at);
	len = entry == NULL ? 0 :
		ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(entry));
	set_name(client, name, len);
	OPENSSL_free(name);
}

static void
read_fingerprint(KnownClient *client, const X509 *certificate)
{
	unsigned char digest[EVP_MAX_MD_SIZE] = {0};

	(void) X509_digest(certificate, EVP_sha256(), digest, NULL);
	memcpy(&client->fingerprint, digest, sizeof(client->fingerprint));
	client->fingerprint |= 1;
}

static void
read_digest(KnownClient *client, const STACK_OF(X509) *chain)
{
	Credential	credential = credential_of_chain(chain);

	client->has_digest = credential.ndigests > 0 && !credential.is_member;
	memcpy(client->digest, credential.digests[0], sizeof(client->digest));
}

static void
read_issuer(KnownClient *client, X509 *authority)
{
	const ASN1_OCTET_STRING *id = X509_get0_subject_key_id(authority);
	size_t		len = id != NULL ? ASN1_STRING_length(id) : 0;

	for (size_t i = 0; i < Min(len, CLIENT_ISSUER_LEN / 2); i++)
		snprintf(client->issuer + 2 * i, CLIENT_ISSUER_LEN - 2 * i, "%02x",
				 ASN1_STRING_get0_data(id)[i]);
}

static pg_time_t
seconds_of(const ASN1_TIME *time)
{
	struct tm	parts;

	return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

static void
read_validity(KnownClient *client, const STACK_OF(X509) *chain)
{
	client->expires = client->renew_from = PG_INT64_MAX;
	for (int i = 0; i < sk_X509_num(chain); i++)
	{
		const X509 *certificate = sk_X509_value(chain, i);
		pg_time_t	end = seconds_of(X509_get0_notAfter(certificate));
		pg_time_t	life = end - seconds_of(X509_get0_notBefore(certificate));
		pg_time_t	near = Min(NEAR_SECONDS, life / NEAR_DIVISOR);

		client->expires = Min(client->expires, end);
		client->renew_from = Min(client->renew_from, end - near);
	}
}

KnownClient
client_identify(int socket, const STACK_OF(X509) *chain, bool is_proven)
{
	KnownClient client = {0};

	read_address(&client, socket);
	if (sk_X509_num(chain) <= 0)
		return client;
	read_name(&client, sk_X509_value(chain, 0));
	read_fingerprint(&client, sk_X509_value(chain, 0));
	read_validity(&client, chain);
	client.is_proven = is_proven;
	if (!is_proven)
		return client;
	read_issuer(&client, sk_X509_value(chain, sk_X509_num(chain) - 1));
	read_digest(&client, chain);
	return client;
}

KnownClient
client_of_session(const Port *port)
{
	const		STACK_OF(X509) *chain = NULL;
	KnownClient client;

#ifdef USE_OPENSSL
	if (port->peer != NULL)
		chain = SSL_get0_verified_chain(port->ssl);
#endif
	client = client_identify(port->sock, chain, true);
	client.uses_sql = true;

	/* of several common names, PostgreSQL looks at the first */
	if (port->peer_cn != NULL)
		set_name(&client, (const unsigned char *) port->peer_cn,
				 (int) strlen(port->peer_cn));
	return client;
}
