/*-------------------------------------------------------------------------
 *
 * peer_certificate.c
 *	  Which certificates other members may have.
 *
 * PostgreSQL and libpq verify a certificate against their authorities.  This
 * file adds the conditions that etcd knows for peers.  As there, the allowed
 * names hold in both directions, the others for a member that logs in.
 * Whether a connection needs TLS is for pg_hba.conf and sslmode to say.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_certificate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "connect/resolve.h"
#include "member/registry/registry_file.h"
#include "member/trust/crl.h"
#include "member/trust/peer_certificate.h"
#include "member/trust/peer_role.h"
#include "settings/settings.h"
#include "util/trim.h"

/* ---------- allowed names ---------- */

static bool
has_common_name(X509 *certificate, const char *wanted)
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	unsigned char *name = NULL;
	int			last = -1;
	int			next;
	int			len;
	bool		equal;

	/* of several, the last one counts, as in etcd */
	while ((next = X509_NAME_get_index_by_NID(subject, NID_commonName,
											  last)) >= 0)
		last = next;
	if (last < 0)
		return false;
	len = ASN1_STRING_to_UTF8(&name,
							  X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
	equal = len == (int) strlen(wanted) && memcmp(name, wanted, len) == 0;
	OPENSSL_free(name);
	return equal;
}

static bool
names_host(X509 *certificate, const char *host)
{
	return X509_check_ip_asc(certificate, host, 0) == 1 ||
		X509_check_host(certificate, host, 0,
						X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
						X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
}

/* Is the list empty, or has the certificate, which may be NULL, an item? */
static bool
is_allowed(X509 *certificate, const char *list,
		   bool (*has) (X509 *, const char *))
{
	if (list[0] == '\0')
		return true;
	while (certificate != NULL && *list != '\0')
	{
		size_t		len = strcspn(list, ",");
		char	   *item = trimmed(list, len);

		if (item[0] != '\0' && has(certificate, item))
			return true;
		list += len + (list[len] == ',');
	}
	return false;
}

static const char *
name_problem(X509 *certificate)
{
	if (!is_allowed(certificate, setting_peer_cert_allowed_cn,
					has_common_name))
		return "it has no certificate with a common name in pg_quorum.peer_cert_allowed_cn";
	if (!is_allowed(certificate, setting_peer_cert_allowed_hostname,
					names_host))
		return "it has no certificate for a host in pg_quorum.peer_cert_allowed_hostname";
	return NULL;
}

const char *
peer_certificate_of_server(PGconn *conn)
{
	SSL		   *ssl = PQsslStruct(conn, "OpenSSL");
	Credential	credential;

	if (ssl == NULL)
		return NULL;

	/* a removed machine can make a certificate for any member's address */
	credential = credential_of_chain(SSL_get0_verified_chain(ssl));
	if (registry_file_judge(&credential) != REGISTRY_ACCEPTS)
		return "its key is not on record as that of a member";

	/* for a client, the chain begins with the server's certificate */
	return name_problem(sk_X509_value(SSL_get_peer_cert_chain(ssl), 0));
}

#ifdef USE_OPENSSL

/* ---------- revocation ---------- */

const char *
peer_certificate_revocation(const SSL *ssl)
{
	CrlFile    *file;
	bool		revoked;

	if (setting_peer_crl_file[0] == '\0')
		return NULL;
	file = crl_read(setting_peer_crl_file);
	if (file == NULL)
		return "the revocation list in pg_quorum.peer_crl_file cannot be read";
	revoked = crl_revokes(file, SSL_get0_verified_chain(ssl),
						  SSL_get_peer_cert_chain(ssl));
	crl_free(file);
	return revoked ? "its certificate is revoked" : NULL;
}

/* ---------- the client's address ---------- */

/* An address as text, without a zone; "" if it cannot be written */
static char *
address_text(const struct sockaddr *address, socklen_t len)
{
	char		text[NI_MAXHOST] = "";

	(void) getnameinfo(address, len, text, sizeof(text), NULL, 0,
					   NI_NUMERICHOST);
	return pnstrdup(text, strcspn(text, "%"));
}

static bool
resolves_to(const char *host, const char *address)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found;
	bool		equal = false;

	if (host[0] == '*' || getaddrinfo(host, NULL, &hints, &found) != 0)
		return false;
	for (const struct addrinfo *a = found; a != NULL; a = a->ai_next)
		equal |= strcmp(address_text(a->ai_addr, a->ai_addrlen), address) == 0;
	freeaddrinfo(found);
	return equal;
}

/*
 * Is this the address of a member, by the links' last lookup of a name that the
 * certificate has?  So members need no name server to connect again.
 */
static bool
was_looked_up(X509 *certificate, const char *address)
{
	ListCell   *lc;

	foreach(lc, resolve_names_of(address))
	{
		if (names_host(certificate, lfirst(lc)))
			return true;
	}
	return false;
}

/*
 * Does the certificate name the client's address, or a host with it, or no
 * host at all?  See checkCertSAN() in etcd's client/pkg/transport.
 */
static bool
fits_address(X509 *certificate, const SockAddr *client)
{
	const struct sockaddr *socket_address = (struct sockaddr *) &client->addr;
	char	   *address = address_text(socket_address, client->salen);
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name,
											NULL, NULL);
	bool		fits = X509_check_ip_asc(certificate, address, 0) == 1 ||
		was_looked_up(certificate, address);
	bool		has_addresses = false;
	bool		has_hosts = false;
	char		host[NI_MAXHOST];

	for (int i = 0; !fits && i < sk_GENERAL_NAME_num(names); i++)
	{
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		has_addresses |= name->type == GEN_IPADD;
		if (name->type != GEN_DNS)
			continue;
		has_hosts = true;
		fits = resolves_to(pnstrdup((const char *) ASN1_STRING_get0_data(name->d.dNSName),
									ASN1_STRING_length(name->d.dNSName)),
						   address);
	}
	GENERAL_NAMES_free(names);
	if (fits || !has_hosts)
		return fits || !has_addresses;
	return getnameinfo(socket_address, client->salen, host, sizeof(host), NULL,
					   0, NI_NAMEREQD) == 0 && names_host(certificate, host);
}

/* ---------- logins ---------- */

static const char *
login_problem(const Port *port)
{
	const char *problem = name_problem(port->peer);

	if (problem != NULL || port->peer == NULL)
		return problem;
	if (setting_peer_verify_client_san &&
		!fits_address(port->peer, &port->raddr))
		return "its certificate does not name the address that it comes from";
	return peer_certificate_revocation(port->ssl);
}

#endif							/* USE_OPENSSL */

/*
 * Superusers have the privileges of quorum_peer too, but are not checked: they
 * are seldom members, and could change the settings.
 */
void
peer_certificate_check_login(const Port *port)
{
#ifdef USE_OPENSSL
	Oid			role;
	const char *problem;

	if (!port->ssl_in_use ||
		(setting_peer_cert_allowed_cn[0] == '\0' &&
		 setting_peer_cert_allowed_hostname[0] == '\0' &&
		 setting_peer_crl_file[0] == '\0' && !setting_peer_verify_client_san))
		return;
	role = get_role_oid(port->user_name, true);
	if (!peer_role_is_granted(role) || superuser_arg(role))
		return;
	problem = login_problem(port);
	if (problem != NULL)
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
				 errmsg("client is not accepted as a member: %s", problem)));
#endif
}
