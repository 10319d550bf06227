/*-------------------------------------------------------------------------
 *
 * damage_file.c
 *	  Keeping the note of damage in a file.
 *
 * It cannot be in the relations, whose first pages may be the damaged ones.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/damage/damage_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/fd.h"

#include "member/shmem/shared.h"
#include "member/damage/damage_file.h"

#define DAMAGE_FILE		"pg_quorum.damage"
#define DAMAGE_TMP_FILE	"pg_quorum.damage.tmp"
#define DAMAGE_LINES \
	"found %lld\nlog %d\nblock %u\nkind %u\nrepairs %u\nrepaired %lld\n"

/* Without a readable file, the damage is simply met again */
static DamageNote
read_file(void)
{
	FILE	   *file = AllocateFile(DAMAGE_FILE, PG_BINARY_R);
	DamageNote	note = {0};
	long long	found;
	long long	repaired;
	int			in_log;
	unsigned int kind;
	int			nfields;

	if (file == NULL)
		return note;
	nfields = fscanf(file, DAMAGE_LINES, &found, &in_log, &note.block, &kind,
					 &note.repairs, &repaired);
	FreeFile(file);
	if (nfields != 6 || kind > DAMAGE_CONTENTS || !IS_VALID_TIMESTAMP(found) ||
		!IS_VALID_TIMESTAMP(repaired))
		return (DamageNote) {0};
	note.found_at = found;
	note.in_log = in_log != 0;
	note.kind = (DamageKind) kind;
	note.repaired_at = repaired;
	return note;
}

/* Returns false, with errno set, if it cannot */
static bool
write_temporary_file(const DamageNote *note)
{
	FILE	   *file = AllocateFile(DAMAGE_TMP_FILE, PG_BINARY_W);
	int			printed;

	if (file == NULL)
		return false;
	printed = fprintf(file, DAMAGE_LINES, (long long) note->found_at,
					  note->in_log, note->block, (unsigned int) note->kind,
					  note->repairs, (long long) note->repaired_at);
	if (FreeFile(file) != 0)
		return false;
	return printed > 0;
}

/* Errors are only logged: a disk that fails must not end the flusher */
static void
write_file(const DamageNote *note)
{
	if (write_temporary_file(note))
		(void) durable_rename(DAMAGE_TMP_FILE, DAMAGE_FILE, LOG);
	else
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", DAMAGE_TMP_FILE)));
}

void
damage_file_load(void)
{
	member_shared->damage = read_file();
}

void
damage_file_update(void)
{
	static DamageNote saved;	/* what the file has */
	static bool saved_is_known = false;
	DamageNote	note = damage_get();
	char		text[MEMBER_REASON_LEN];

	if (!saved_is_known)
		saved = read_file();
	saved_is_known = true;
	if (note.found_at == saved.found_at && note.kind == saved.kind &&
		note.repaired_at == saved.repaired_at)
		return;
	write_file(&note);
	damage_describe(&note, text, sizeof(text));
	if (note.found_at != 0 && note.found_at != saved.found_at)
		ereport(WARNING,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("member has found damaged data"),
				 errdetail_internal("%s", text),
				 errhint("Check the disk.  quorum.diagnose() says what mends the member.")));
	else if (note.found_at == 0)
		ereport(LOG, (errmsg("member has no damaged data any more")));
	saved = note;
}
