# PgQuorum::Library - calling functions of the shared library that the schema may still lack.
#
# After an upgrade, a server runs the new library with the old SQL objects until ALTER EXTENSION
# pg_quorum UPDATE.  The command needs some new functions before that.  So it declares a missing
# one in pg_temp, within a transaction that it rolls back.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Library.pm

package PgQuorum::Library;

use strict;
use warnings;
use PgQuorum::Member;

# By the name in SQL: the types of the arguments, that of the result, and the symbol in the library
my %DECLARATION = (
	diagnose => [ '', 'jsonb', 'quorum_diagnose' ],
	assess => [ 'text, text', 'jsonb', 'quorum_assess' ],
	member_remove => [ 'text, boolean', 'boolean', 'quorum_member_remove_text' ],
	member_update => [ 'text, text, boolean', 'boolean', 'quorum_member_update_text' ]);

# Returns a script for psql that calls a function of the table above, and prints its result.  An
# argument of undef is NULL.  If the library lacks the function too, the script fails with the
# SQLSTATE undefined_function.
#
# A function in the schema counts only if it is in C, as only a superuser can have declared that.
# The path of the library comes from a function that every release has.
sub call
{
	my ($name, @arguments) = @_;
	my ($types, $result, $symbol) = @{ $DECLARATION{$name} };
	my @literals = map { defined($_) ? PgQuorum::Member::quote($_) : 'NULL' } @arguments;
	my $call = "$name(" . join(', ', @literals) . ')';
	return <<"SQL";
SELECT NOT EXISTS (SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang
	WHERE p.oid = to_regprocedure('quorum.$name($types)') AND lanname = 'c') AS is_missing \\gset
\\if :is_missing
	SELECT probin FROM pg_proc WHERE prosrc = 'quorum_get_status' AND probin IS NOT NULL LIMIT 1 \\gset
	BEGIN READ WRITE;
	CREATE FUNCTION pg_temp.$name($types) RETURNS $result AS :'probin', '$symbol' LANGUAGE C;
	SELECT pg_temp.$call;
	ROLLBACK;
\\else
	SELECT quorum.$call;
\\endif
SQL
}

1;
