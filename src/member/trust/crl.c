/*-------------------------------------------------------------------------
 *
 * crl.c
 *	  Certificate revocation lists, as etcd uses them.
 *
 * The file is trusted like a setting.  So unlike with ssl_crl_file, the
 * signature of a list is not checked, a list does not expire, and an authority
 * needs none.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/crl.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "member/process/launcher.h"
#include "member/trust/crl.h"

static bool
append(CrlFile *file, X509_CRL *list)
{
	if (list != NULL && sk_X509_CRL_push(file, list) > 0)
		return true;
	X509_CRL_free(list);
	return false;
}

static bool
read_lists(BIO *in, CrlFile *file)
{
	while (append(file, PEM_read_bio_X509_CRL(in, NULL, NULL, "")))
		continue;

	/* a damaged list must not hide those after it */
	if (sk_X509_CRL_num(file) > 0)
		return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
	return BIO_seek(in, 0) == 0 && append(file, d2i_X509_CRL_bio(in, NULL));
}

CrlFile *
crl_read(const char *path)
{
	BIO		   *in = BIO_new_file(path, "rb");
	CrlFile    *file = sk_X509_CRL_new_null();

	if (in == NULL || file == NULL || !read_lists(in, file))
	{
		crl_free(file);
		file = NULL;
	}
	BIO_free(in);
	ERR_clear_error();
	return file;
}

void
crl_free(CrlFile *file)
{
	sk_X509_CRL_pop_free(file, X509_CRL_free);
}

/*
 * The lists of its issuer decide about a certificate.  etcd compares only
 * serial numbers, so in its place any list can revoke a client whose issuer
 * has none.
 */
static bool
is_revoked(CrlFile *file, X509 *certificate, bool is_client)
{
	bool		issuer_has_list = false;
	bool		serial_is_listed = false;

	for (int i = 0; i < sk_X509_CRL_num(file); i++)
	{
		X509_CRL   *list = sk_X509_CRL_value(file, i);
		X509_REVOKED *entry;

		if (X509_CRL_get0_by_cert(list, &entry, certificate) == 1)
			return true;
		if (X509_NAME_cmp(X509_CRL_get_issuer(list),
						  X509_get_issuer_name(certificate)) == 0)
			issuer_has_list = true;
		if (X509_CRL_get0_by_serial(list, &entry,
									X509_get_serialNumber(certificate)) == 1)
			serial_is_listed = true;
	}
	return is_client && serial_is_listed && !issuer_has_list &&
		launcher_is_present();
}

bool
crl_revokes(CrlFile *file, STACK_OF(X509) *chain, STACK_OF(X509) *sent)
{
	for (int i = 0; i < sk_X509_num(chain); i++)
	{
		if (is_revoked(file, sk_X509_value(chain, i), i == 0))
			return true;
	}
	for (int i = 0; i < sk_X509_num(sent); i++)
	{
		if (is_revoked(file, sk_X509_value(sent, i), false))
			return true;
	}
	return false;
}
