/*-------------------------------------------------------------------------
 *
 * change.c
 *	  The member's part in a change of the authority.
 *
 * The command on any member makes the files of all
 * (cli/PgQuorum/Command/Authority.pm).  It sends them encrypted for the
 * member's present key, since statements appear in logs and views.  No function
 * returns a key: a lost machine can call them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/change.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/cms.h>
#include <openssl/ssl.h>

#include "common/string.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "authority/authority.h"
#include "authority/folder.h"
#include "util/compat.h"
#include "util/reason.h"
#include "util/ssl_reason.h"

#define LOCK_RETRY_USEC		50000

PG_FUNCTION_INFO_V1(quorum_certificates);
PG_FUNCTION_INFO_V1(quorum_install_certificates);

/* Does the server trust what ca.crt has, and use member.key? */
static bool
follows_folder(void)
{
	return pg_str_endswith(ssl_ca_file, "/tls/ca.crt") && folder_is_used() &&
		strncmp(ssl_ca_file, ssl_cert_file,
				strlen(ssl_ca_file) - strlen("ca.crt")) == 0 &&
		pg_str_endswith(ssl_key_file, "/tls/member.key");
}

List *
authority_notes(const char *word)
{
	char	   *prefix = psprintf("\nnote %s", word);
	const char *at = folder_is_used() ? folder_read(AUTHORITY_KEY) : "";
	List	   *values = NIL;

	while ((at = strstr(at, prefix)) != NULL)
	{
		at += strlen(prefix);
		at += strspn(at, " ");
		values = lappend(values, pnstrdup(at, strcspn(at, "\n")));
	}
	return values;
}

/* Run the body of an SQL function with the folder's lock */
static Datum
with_lock(char *(*body) (FunctionCallInfo), FunctionCallInfo fcinfo)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext locked;
	text	   *volatile result = NULL;
	bool		is_own = follows_folder();

	for (int i = 0; is_own && i < TLS_FILES; i++)
		is_own = !folder_is_link(i);
	if (!is_own)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("member has certificates that pg_quorum has not made")));
	locked = AllocSetContextCreate(caller, "pg_quorum authority",
								   ALLOCSET_SMALL_SIZES);
	MemoryContextSwitchTo(locked);
	PG_TRY();
	{
		char	   *answer;

		while (!folder_try_lock())
		{
			MemoryContextReset(locked);
			CHECK_FOR_INTERRUPTS();
			pg_usleep(LOCK_RETRY_USEC);
		}
		answer = body(fcinfo);
		MemoryContextSwitchTo(caller);
		if (answer != NULL)
			result = cstring_to_text(answer);
	}
	PG_FINALLY();
	{
		/* a failed transaction could keep the context, and so the lock */
		MemoryContextSwitchTo(caller);
		MemoryContextDelete(locked);
	}
	PG_END_TRY();
	fcinfo->isnull = result == NULL;
	return PointerGetDatum(result);
}

/* All that is no secret: ca.crt, member.crt and the notes, in paragraphs */
static char *
describe_folder(FunctionCallInfo fcinfo)
{
	StringInfoData all;
	ListCell   *cell;

	initStringInfo(&all);
	appendStringInfo(&all, "%s\n%s\n",
					 pem_text(pem_certificates(folder_read(AUTHORITY_CERTIFICATES))),
					 pem_text(pem_certificates(folder_read(MEMBER_CERTIFICATES))));
	foreach(cell, authority_notes(""))
		appendStringInfo(&all, "note %s\n", (char *) lfirst(cell));
	appendStringInfoString(&all, "end");
	return all.data;
}

/* certificates() */
Datum
quorum_certificates(PG_FUNCTION_ARGS)
{
	return with_lock(describe_folder, fcinfo);
}

/* Decrypt the texts, each of which ends with a NUL byte, and may be empty */
static bool
open_parcel(const bytea *parcel, char *texts[TLS_FILES])
{
	EVP_PKEY   *key = pem_key(folder_read(MEMBER_KEY));
	List	   *chain = pem_certificates(folder_read(MEMBER_CERTIFICATES));
	const unsigned char *bytes = (const unsigned char *) VARDATA_ANY(parcel);
	CMS_ContentInfo *message = d2i_CMS_ContentInfo(NULL, &bytes,
												   VARSIZE_ANY_EXHDR(parcel));
	BIO		   *out = BIO_new(BIO_s_mem());
	char	   *at = NULL;
	size_t		left = 0;
	int			count = 0;

	if (key != NULL && chain != NIL && message != NULL && out != NULL &&
		CMS_decrypt(message, key, linitial(chain), NULL, out, 0))
		left = BIO_get_mem_data(out, &at);
	while (count < TLS_FILES && left > 0 && strnlen(at, left) < left)
	{
		texts[count++] = at[0] != '\0' ? pstrdup(at) : NULL;
		left -= strlen(at) + 1;
		at += strlen(at) + 1;
	}
	BIO_free(out);
	CMS_ContentInfo_free(message);
	return count == TLS_FILES;
}

/* Would the key belong to the certificate afterwards? */
static bool
is_pair(char *const texts[TLS_FILES], TlsFile key_file, TlsFile file)
{
	EVP_PKEY   *key = pem_key(texts[key_file] != NULL ? texts[key_file] :
							  folder_read(key_file));
	List	   *chain = pem_certificates(texts[file] != NULL ? texts[file] :
										 folder_read(file));

	return key != NULL && chain != NIL &&
		X509_check_private_key(linitial(chain), key) == 1;
}

static char *
install(FunctionCallInfo fcinfo)
{
	char	   *seen = text_to_cstring(PG_GETARG_TEXT_PP(0));
	char	   *texts[TLS_FILES] = {0};

	if (strcmp(seen, describe_folder(fcinfo)) != 0)
		return NULL;
	if (!open_parcel(PG_GETARG_BYTEA_PP(1), texts) ||
		!is_pair(texts, AUTHORITY_KEY, AUTHORITY_CERTIFICATES) ||
		!is_pair(texts, MEMBER_KEY, MEMBER_CERTIFICATES))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("new certificates are not valid for this member: %s",
						ssl_reason("a file is missing"))));
	folder_replace(texts);
	return describe_folder(fcinfo);
}

/*
 * install_certificates(seen, parcel).  Returns what certificates() does
 * afterwards, or NULL, without a change, if that was not "seen" before.
 */
Datum
quorum_install_certificates(PG_FUNCTION_ARGS)
{
	return with_lock(install, fcinfo);
}

#ifdef USE_OPENSSL
/* Its constraint refuses the members' old certificates, but not all others */
static bool
is_retired(const X509 *authority)
{
	char		name[128] = "";

	X509_NAME_oneline(X509_get_subject_name(authority), name, sizeof(name));
	return strncmp(name, AUTHORITY_SUBJECT, strlen(AUTHORITY_SUBJECT)) == 0 &&
		X509_get_ext_by_NID(authority, NID_name_constraints, -1) >= 0;
}
#endif

/*
 * A backend trusts what the postmaster did when the client connected.  So a
 * client that delays its login would escape the end of its sessions.
 */
void
authority_check_login(const Port *port)
{
#ifdef USE_OPENSSL
	STACK_OF(X509) *chain;
	X509	   *root;
	List	   *trusted;
	ListCell   *cell;

	if (port->peer == NULL || !follows_folder())
		return;
	chain = SSL_get0_verified_chain(port->ssl);
	root = sk_X509_value(chain, sk_X509_num(chain) - 1);
	trusted = pem_certificates(folder_read(AUTHORITY_CERTIFICATES));

	/* like PostgreSQL, go on with what is loaded if the file is damaged */
	if (root == NULL || trusted == NIL)
		return;
	foreach(cell, trusted)
		if (ASN1_STRING_cmp(X509_get0_pubkey_bitstr(lfirst(cell)),
							X509_get0_pubkey_bitstr(root)) == 0 &&
			(strcmp(port->user_name, "quorum_peer") != 0 ||
			 !is_retired(lfirst(cell))))
			return;
	ereport(FATAL,
			(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
			 errmsg("authority of the client's certificate has been replaced")));
#endif
}
