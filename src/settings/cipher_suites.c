/*-------------------------------------------------------------------------
 *
 * cipher_suites.c
 *	  Parses pg_quorum.cipher_suites.
 *
 * The names are those that Go knows, and so etcd.  As there, the order of the
 * list does not matter, and the suites of TLS 1.3 cannot be chosen.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/cipher_suites.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/ssl.h>

#include "util/bytes.h"
#include "settings/cipher_suites.h"

#define SEPARATORS		",; \t\r\n"

/* The stronger ones first; the gateway prefers them in this order */
static const char *const suites[] = {
	"TLS_AES_128_GCM_SHA256",
	"TLS_AES_256_GCM_SHA384",
	"TLS_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
	"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
	"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
	"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
	"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
	"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
	"TLS_ECDHE_RSA_WITH_RC4_128_SHA",
	"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
	"TLS_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_RSA_WITH_AES_256_GCM_SHA384",
	"TLS_RSA_WITH_AES_128_CBC_SHA",
	"TLS_RSA_WITH_AES_256_CBC_SHA",
	"TLS_RSA_WITH_AES_128_CBC_SHA256",
	"TLS_RSA_WITH_3DES_EDE_CBC_SHA",
	"TLS_RSA_WITH_RC4_128_SHA"
};

/* The position of a suite in the table, or -1 */
static int
find_suite(const char *name, size_t len)
{
	for (int i = 0; i < (int) lengthof(suites); i++)
	{
		const char *suite = suites[i];

		if (bytes_are(name, len, suite))
			return i;
		/* Go's older names of these two lack the hash */
		if (strstr(suite, "_WITH_CHACHA20_") != NULL &&
			len == strlen(suite) - strlen("_SHA256") &&
			strncmp(name, suite, len) == 0)
			return i;
	}
	return -1;
}

const char *
cipher_suites_parse(const char *text, char ciphers[CIPHER_LIST_BYTES])
{
	bool		listed[lengthof(suites)] = {false};

	ciphers[0] = '\0';
	for (text += strspn(text, SEPARATORS); *text != '\0';
		 text += strspn(text, SEPARATORS))
	{
		size_t		len = strcspn(text, SEPARATORS);
		int			found = find_suite(text, len);

		if (found < 0)
			return psprintf("There is no cipher suite \"%.*s\"; a name is like \"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256\".",
							(int) len, text);
		listed[found] = true;
		text += len;
	}
	for (size_t i = 0; i < lengthof(suites); i++)
	{
		const char *cipher;

		/* the names of TLS 1.3 have no key exchange */
		if (!listed[i] || strstr(suites[i], "_WITH_") == NULL)
			continue;
		cipher = OPENSSL_cipher_name(suites[i]);
		if (strcmp(cipher, "(NONE)") == 0)
			continue;
		if (ciphers[0] != '\0')
			strlcat(ciphers, ":", CIPHER_LIST_BYTES);
		strlcat(ciphers, cipher, CIPHER_LIST_BYTES);
	}
	return NULL;
}
