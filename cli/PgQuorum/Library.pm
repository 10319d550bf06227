# PgQuorum::Library - calling functions of the library before the extension has been updated.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Library.pm

package PgQuorum::Library;

use strict;
use warnings;
use PgQuorum::Member;

# The arguments, the result, and the name in the library
my %DECLARATION = (
	diagnose => [ '', 'jsonb', 'quorum_diagnose' ],
	assess => [ 'text, text', 'jsonb', 'quorum_assess' ],
	member_remove => [ 'text, boolean', 'boolean', 'quorum_member_remove_text' ],
	member_update => [ 'text, text, boolean', 'boolean', 'quorum_member_update_text' ]);

# The input for psql that calls a function.  One that the schema lacks is declared for the length of
# the call.  Only a superuser can have declared one in C.
sub call
{
	my ($name, @arguments) = @_;
	my ($types, $result, $symbol) = @{ $DECLARATION{$name} };
	my $call = "$name("
	  . join(', ', map { defined($_) ? PgQuorum::Member::quote($_) : 'NULL' } @arguments) . ')';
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
