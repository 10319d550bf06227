/*-------------------------------------------------------------------------
 *
 * export.h
 *	  Reads the store chunk by chunk, for export() and for pg_dump.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/export.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_EXPORT_H
#define PGQ_SQL_EXPORT_H

typedef struct ExportRun ExportRun;

/*
 * Begin a copy, or with etcd a snapshot file, in the current memory context.
 * ERROR 42501 if authentication is on and the caller lacks the role root.
 */
extern ExportRun *export_begin(bool serializable, bool etcd);

/* The next chunk, which is not empty; NULL after the last */
extern bytea *export_next(ExportRun *run);

#endif							/* PGQ_SQL_EXPORT_H */
