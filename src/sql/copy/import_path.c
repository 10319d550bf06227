/*-------------------------------------------------------------------------
 *
 * import_path.c
 *	  Imports a snapshot file from where it is.
 *
 * import() copies its rows into a temporary file, for which a small volume has
 * no room.  The command then calls this function, after it has checked the
 * file's digest.  It declares the function itself
 * (cli/PgQuorum/Backup/Import.pm).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_path.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/builtins.h"

#include "sql/copy/import.h"
#include "sql/sql.h"
#include "util/reason.h"

/* BoltInput: arg points to the file descriptor */
static void
read_snapshot(uint64 offset, void *bytes, size_t len, void *arg)
{
	/* a short read does not set errno */
	errno = EIO;
	if (pread(*(int *) arg, bytes, len, (off_t) offset) != (ssize_t) len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read snapshot file: %m")));
}

/* import_path(path, revision, replace, everything) */
PG_FUNCTION_INFO_V1(quorum_import_path);
Datum
quorum_import_path(PG_FUNCTION_ARGS)
{
	const char *wrong = NULL;
	char	   *path;
	ImportRun  *run;
	Load	   *load;
	struct stat st;
	int			fd;

	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("must be superuser to import a file of the server")));
	sql_require_writable("import");
	sql_require_argument(fcinfo, 0, "path");
	path = text_to_cstring(PG_GETARG_TEXT_PP(0));
	run = import_create(fcinfo, 1, 3);

	fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);
	if (fd < 0 || fstat(fd, &st) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", path)));
	load = load_open_snapshot(st.st_size, read_snapshot, &fd, &wrong);
	if (load == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
				 errreason("import_damaged"),
				 errmsg("snapshot file is damaged"),
				 errdetail_internal("%s", wrong)));
	import_load(run, load);
	(void) CloseTransientFile(fd);
	PG_RETURN_INT64(run->result);
}
