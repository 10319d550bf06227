/*-------------------------------------------------------------------------
 *
 * credential.c
 *	  What identifies a certificate of the cluster's own authority.
 *
 * Each machine that ever was a member has the authority's key, and can write
 * anything into a certificate.  So a client is known by the digest of its whole
 * certificate.  A member signs its own again when it nears its end, so it is
 * known by the digest of its key, which counts for no other subject.
 *
 * The comment of a member's certificate has its vouchers, the latest first:
 *
 *     vouched KEY.SIGNATURE KEY.SIGNATURE ...
 *
 * Each is a public key and its signature, in hexadecimal.  It signs the digest
 * of the key before it in the list, or of the certificate's own.  Certificates.pm
 * makes vouchers too, and src/member/registry/README.md says what they are for.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/credential.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "utils/builtins.h"

#include "authority/credential.h"
#include "authority/folder.h"
#include "util/ssl_reason.h"

#define VOUCHED			"vouched"
#define HEX_DIGITS		"0123456789abcdef"

/* A digest follows.  So no signature of a TLS handshake is a voucher. */
#define STATEMENT		"pg_quorum member key "
#define STATEMENT_BYTES	(sizeof(STATEMENT) - 1 + PG_SHA256_DIGEST_LENGTH)

/* Enough for an operator's RSA key of 4096 bits */
#define FIELD_BYTES		1024

typedef struct Field
{
	size_t		len;
	uint8		bytes[FIELD_BYTES];
} Field;

static bool
has_subject(const X509 *certificate, const char *start, size_t len)
{
	char		name[128] = "";

	X509_NAME_oneline(X509_get_subject_name(certificate), name, sizeof(name));
	return strncmp(name, start, len) == 0;
}

static void
write_statement(uint8 statement[STATEMENT_BYTES], const uint8 *digest)
{
	memcpy(statement, STATEMENT, sizeof(STATEMENT) - 1);
	memcpy(statement + sizeof(STATEMENT) - 1, digest, PG_SHA256_DIGEST_LENGTH);
}

static bool
encode_key(EVP_PKEY *key, Field *field)
{
	int			len = key != NULL ? i2d_PUBKEY(key, NULL) : 0;
	uint8	   *at = field->bytes;

	field->len = len;
	return len > 0 && len <= FIELD_BYTES && i2d_PUBKEY(key, &at) == len;
}

static bool
add_key(Credential *credential, EVP_PKEY *key)
{
	Field		field;

	if (!encode_key(key, &field) ||
		!EVP_Digest(field.bytes, field.len,
					credential->digests[credential->ndigests], NULL,
					EVP_sha256(), NULL))
		return false;
	credential->ndigests++;
	return true;
}

/* Read the digits after a separator, and go on behind them */
static bool
read_field(const char **text, char separator, Field *field)
{
	size_t		digits;

	if (**text != separator)
		return false;
	digits = strspn(++*text, HEX_DIGITS);
	if (digits % 2 != 0 || digits / 2 > FIELD_BYTES)
		return false;
	field->len = hex_decode(*text, digits, (char *) field->bytes);
	*text += digits;
	return true;
}

static bool
has_signed(EVP_PKEY *key, const Field *signature, const uint8 *digest)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	uint8		statement[STATEMENT_BYTES];
	bool		is_valid;

	write_statement(statement, digest);
	is_valid = context != NULL &&
		EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
		EVP_DigestVerify(context, signature->bytes, signature->len, statement,
						 sizeof(statement)) == 1;
	EVP_MD_CTX_free(context);
	return is_valid;
}

/* Add the key of the next voucher, if that is for the last key so far */
static bool
add_voucher(Credential *credential, const char **text)
{
	Field		encoded;
	Field		signature;
	const uint8 *at = encoded.bytes;
	EVP_PKEY   *key;
	bool		is_added;

	if (!read_field(text, ' ', &encoded) || !read_field(text, '.', &signature))
		return false;
	key = d2i_PUBKEY(NULL, &at, (long) encoded.len);
	is_added = key != NULL &&
		has_signed(key, &signature,
				   credential->digests[credential->ndigests - 1]) &&
		add_key(credential, key);
	EVP_PKEY_free(key);
	return is_added;
}

/* The vouchers in a comment, which may be NULL, each after a space */
static const char *
vouchers_in(const ASN1_IA5STRING *comment)
{
	/* OpenSSL ends a string that it has parsed with a zero byte */
	const char *text = comment != NULL ?
		(const char *) ASN1_STRING_get0_data(comment) : "";

	return strncmp(text, VOUCHED, strlen(VOUCHED)) == 0 ?
		text + strlen(VOUCHED) : "";
}

static ASN1_IA5STRING *
comment_of(const X509 *certificate)
{
	return X509_get_ext_d2i(certificate, NID_netscape_comment, NULL, NULL);
}

Credential
credential_of(X509 *certificate)
{
	Credential	credential = {0};

	/* the caller may be in a handshake, whose errors are in the same queue */
	(void) ERR_set_mark();
	credential.is_member =
		has_subject(certificate, MEMBER_SUBJECT, sizeof(MEMBER_SUBJECT)) &&
		add_key(&credential, X509_get0_pubkey(certificate));
	if (credential.is_member)
	{
		ASN1_IA5STRING *comment = comment_of(certificate);
		const char *text = vouchers_in(comment);

		while (credential.ndigests <= VOUCHERS_MAX)
			if (!add_voucher(&credential, &text))
				break;
		ASN1_IA5STRING_free(comment);
	}
	else
	{
		/* after a failure the digest is zero, which is not on record */
		(void) X509_digest(certificate, EVP_sha256(), credential.digests[0],
						   NULL);
		credential.ndigests = 1;
	}
	(void) ERR_pop_to_mark();
	return credential;
}

Credential
credential_of_chain(const STACK_OF(X509) *chain)
{
	/* not only the issuer: the key can make an authority with any name */
	for (int i = 0; i < sk_X509_num(chain); i++)
	{
		if (has_subject(sk_X509_value(chain, i), AUTHORITY_SUBJECT,
						strlen(AUTHORITY_SUBJECT)))
			return credential_of(sk_X509_value(chain, 0));
	}
	return (Credential) {0};
}

X509 *
credential_own_certificate(void)
{
	List	   *chain = folder_is_used() ?
		pem_certificates(folder_read(MEMBER_CERTIFICATES)) : NIL;

	return chain != NIL ? linitial(chain) : NULL;
}

static char *
in_hex(const Field *field)
{
	char	   *text = palloc0(2 * field->len + 1);

	(void) hex_encode((const char *) field->bytes, field->len, text);
	return text;
}

static bool
sign(EVP_PKEY *key, const uint8 *digest, Field *signature)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	uint8		statement[STATEMENT_BYTES];
	bool		is_signed;

	write_statement(statement, digest);
	signature->len = FIELD_BYTES;
	is_signed = context != NULL &&
		EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
		EVP_DigestSign(context, signature->bytes, &signature->len, statement,
					   sizeof(statement)) == 1;
	EVP_MD_CTX_free(context);
	return is_signed;
}

char *
credential_vouch(const uint8 *digest)
{
	X509	   *own = credential_own_certificate();
	EVP_PKEY   *key = own != NULL ? pem_key(folder_read(MEMBER_KEY)) : NULL;
	ASN1_IA5STRING *comment;
	Field		encoded;
	Field		signature;
	char	   *text;

	if (key == NULL)
		return pstrdup("");
	if (!encode_key(key, &encoded) || !sign(key, digest, &signature))
		ereport(ERROR,
				(errmsg("could not sign: %s", ssl_reason("unknown error"))));
	comment = comment_of(own);
	text = psprintf("%s.%s%s", in_hex(&encoded), in_hex(&signature),
					vouchers_in(comment));
	ASN1_IA5STRING_free(comment);
	return text;
}
