/*-------------------------------------------------------------------------
 *
 * pg_quorum--1.1--1.2.sql
 *	  Updates the extension from version 1.1.  A new installation runs it too.
 *
 * Grant and revoke only on objects that this script creates.  On any other, it
 * would undo what the administrator did, or hide that from pg_dump.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum--1.1--1.2.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pg_quorum UPDATE" to load this file. \quit
