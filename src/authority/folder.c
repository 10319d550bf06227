/*-------------------------------------------------------------------------
 *
 * folder.c
 *	  The folder "tls" of a member that the command has made.
 *
 * A key is useless with another certificate than its own.  So new files are
 * written into a folder that becomes "ready" when all are on the disk, and only
 * then take their places.  cli/PgQuorum/Member/Certificates.pm does so too,
 * under the same lock, and each finishes what the other has left.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/folder.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "lib/stringinfo.h"
#include "libpq/libpq.h"
#include "miscadmin.h"

#include "authority/folder.h"
#include "settings/tool.h"

static const char *const names[TLS_FILES] = {
	"ca.key", "ca.crt", "member.key", "member.crt"
};

/* ---------- what ends with the memory context ---------- */

static void
release_later(MemoryContextCallbackFunction release, void *object)
{
	MemoryContextCallback *callback = palloc(sizeof(MemoryContextCallback));

	callback->func = release;
	callback->arg = object;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, callback);
}

static void
release_certificate(void *certificate)
{
	X509_free(certificate);
}

static void
release_key(void *key)
{
	EVP_PKEY_free(key);
}

static void
release_descriptor(void *fd)
{
	if (*(int *) fd >= 0)
		(void) close(*(int *) fd);
}

static int
open_path(const char *path, int flags)
{
	int		   *fd = palloc(sizeof(int));

	release_later(release_descriptor, fd);
	*fd = open(path, flags | O_CLOEXEC | O_NONBLOCK, S_IRUSR | S_IWUSR);
	return *fd;
}

/* ---------- PEM ---------- */

List *
pem_certificates(const char *pem)
{
	BIO		   *in = BIO_new_mem_buf(pem, -1);
	List	   *certificates = NIL;
	X509	   *certificate;

	while (in != NULL &&
		   (certificate = PEM_read_bio_X509(in, NULL, NULL, "")) != NULL)
	{
		release_later(release_certificate, certificate);
		certificates = lappend(certificates, certificate);
	}
	BIO_free(in);
	ERR_clear_error();
	return certificates;
}

EVP_PKEY *
pem_key(const char *pem)
{
	BIO		   *in = BIO_new_mem_buf(pem, -1);
	EVP_PKEY   *key = in == NULL ? NULL :
		PEM_read_bio_PrivateKey(in, NULL, NULL, "");

	BIO_free(in);
	ERR_clear_error();
	release_later(release_key, key);
	return key;
}

char *
pem_text(List *certificates)
{
	BIO		   *out = BIO_new(BIO_s_mem());
	bool		written = out != NULL;
	char	   *pem = NULL;
	ListCell   *cell;

	foreach(cell, certificates)
		written = written && PEM_write_bio_X509(out, lfirst(cell));
	if (written && BIO_write(out, "", 1) == 1 &&
		BIO_get_mem_data(out, &pem) > 0)
		pem = pstrdup(pem);
	BIO_free(out);
	if (pem == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory")));
	return pem;
}

/* ---------- reading ---------- */

static char *
path_of(const char *name)
{
	return psprintf("%.*s/%s",
					(int) (last_dir_separator(ssl_cert_file) - ssl_cert_file),
					ssl_cert_file, name);
}

bool
folder_is_used(void)
{
	return tool_find() == TOOL_COMMAND && tool_owns_instance();
}

char *
folder_read(TlsFile file)
{
	StringInfoData content;
	char		piece[4096];
	ssize_t		len;
	int			fd;

	initStringInfo(&content);
	fd = open(path_of(names[file]), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return content.data;
	while ((len = read(fd, piece, sizeof(piece))) > 0)
		appendBinaryStringInfo(&content, piece, (int) len);
	(void) close(fd);
	if (len < 0)
		resetStringInfo(&content);
	return content.data;
}

bool
folder_is_link(TlsFile file)
{
	struct stat st;

	return lstat(path_of(names[file]), &st) == 0 && S_ISLNK(st.st_mode);
}

const char *
folder_obstacle(void)
{
	char	   *folder = path_of("");

	return access(folder, W_OK) == 0 ? NULL :
		psprintf("could not write to \"%s\": %m", folder);
}

/* ---------- writing ---------- */

static void
require_written(bool done, const char *path)
{
	if (!done)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not write to \"%s\": %m", path)));
}

static void
sync_folder(const char *path)
{
	int			fd = open_path(path, O_RDONLY);

	require_written(fd >= 0 && (fsync(fd) == 0 || errno == EINVAL), path);
}

static void
write_new(const char *path, const char *content)
{
	int			fd = open_path(path, O_WRONLY | O_CREAT | O_EXCL);
	ssize_t		len = (ssize_t) strlen(content);

	require_written(fd >= 0, path);
	errno = ENOSPC;				/* a short write sets none */
	require_written(write(fd, content, len) == len && fsync(fd) == 0, path);
}

static void
install_ready(void)
{
	char	   *ready = path_of("ready");

	if (access(ready, F_OK) != 0)
		return;
	sync_folder(path_of(""));
	for (int i = 0; i < TLS_FILES; i++)
	{
		char	   *path = path_of(names[i]);

		require_written(rename(psprintf("%s/%s", ready, names[i]), path) == 0 ||
						errno == ENOENT, path);
	}
	sync_folder(path_of(""));

	/* libpq and the gateway notice new files by themselves */
	if (IsUnderPostmaster)
		(void) kill(PostmasterPid, SIGHUP);
	require_written(rmtree(ready, true), ready);
}

bool
folder_try_lock(void)
{
	char	   *folder = path_of("");
	int			fd = open_path(folder, O_RDONLY);

	require_written(fd >= 0, folder);

	/* not every file system can lock a folder */
	if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		return false;
	install_ready();
	return true;
}

void
folder_replace(char *const texts[TLS_FILES])
{
	char	   *draft = path_of("draft");

	require_written((access(draft, F_OK) != 0 || rmtree(draft, true)) &&
					mkdir(draft, S_IRWXU) == 0, draft);
	for (int i = 0; i < TLS_FILES; i++)
		if (texts[i] != NULL)
			write_new(psprintf("%s/%s", draft, names[i]), texts[i]);
	sync_folder(draft);
	require_written(rename(draft, path_of("ready")) == 0, draft);
	install_ready();
}
