# PgQuorum::Cluster::Prefixes - giving a member the settings of quorum.prefix that another one has.
#
# quorum.prefix is put before each key and each name of a lock that a session uses.  It is set
# for a role, a database or the whole server, and Raft does not replicate it.  But clients move
# to a new member by themselves, and with another prefix their names would mean other keys there.
# So "join" and "rejoin" copy these settings from a peer (Peers.pm).  The peer is asked only
# what every role may read.
#
# A "prefix" here is one such setting, as a hash:
#
#   object           what follows ALTER in the statement that sets it, such as "ROLE app"
#   value            as a literal of SQL
#   role, database   as identifiers of SQL, if it is set for one
#   is_managed       its role is one of "pg_quorum role", which the cluster keeps on all members
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Prefixes.pm

package PgQuorum::Cluster::Prefixes;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first);
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Member;

# The prefixes of roles and databases, as a JSON array
use constant CATALOG_QUERY => <<'SQL';
SELECT coalesce(json_agg(prefix ORDER BY object), '[]') FROM (
	SELECT CASE
			WHEN setrole = 0 THEN coalesce('DATABASE ' || quote_ident(datname), 'ROLE ALL')
			ELSE concat('ROLE ', quote_ident(rolname), ' IN DATABASE ' || quote_ident(datname))
		END AS object,
		quote_literal(option_value) AS value,
		quote_ident(rolname) AS role,
		quote_ident(datname) AS database,
		pg_has_role(r.oid, to_regrole('quorum_managed'), 'member') AND NOT rolsuper AS is_managed
	FROM pg_db_role_setting
		LEFT JOIN pg_roles r ON r.oid = setrole
		LEFT JOIN pg_database d ON d.oid = setdatabase,
		pg_options_to_table(setconfig)
	WHERE lower(option_name) = 'quorum.prefix') prefix
SQL

# What a peer is asked: those prefixes, and the value that this session has, with its source
use constant PEER_QUERY => <<"SQL";
SELECT json_build_object(
	'catalog', (${\ CATALOG_QUERY}),
	'source', coalesce((SELECT source FROM pg_settings WHERE name = 'quorum.prefix'), 'default'),
	'value', quote_literal(nullif(current_setting('quorum.prefix', true), '')))
SQL

# What the member of this machine is asked: those prefixes, the value in its configuration files,
# the sets of its roles and databases, and whether it still lacks the extension.  The answer is
# called $local below.
use constant LOCAL_QUERY => <<"SQL";
SELECT json_build_object(
	'catalog', (${\ CATALOG_QUERY}),
	'server', (SELECT quote_literal(nullif(setting, '')) FROM pg_file_settings
		WHERE lower(name) = 'quorum.prefix' ORDER BY seqno DESC LIMIT 1),
	'role', (SELECT json_object_agg(quote_ident(rolname), true) FROM pg_roles),
	'database', (SELECT json_object_agg(quote_ident(datname), true) FROM pg_database),
	'is_new', NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum'))
SQL

# Execute $sql on the member, and return its output, or end the command.  The member's sql()
# would refuse the text "quorum.prefix" before the extension exists.
sub execute_locally
{
	my ($member, $sql) = @_;
	my ($status, $output) =
	  PgQuorum::Base::Error::capture_psql($member->{user}, $sql, $member->psql('-A', '-t'));
	return $member->output_or_fail('the member has not got the prefixes of the cluster',
		$status, $output);
}

# The peer's answer to PEER_QUERY in a session of $database, or undef
sub ask_peer
{
	my ($peer, $database) = @_;
	my $json = $peer->query(PEER_QUERY, "dbname=$database options=-csearch_path=pg_catalog");
	return if !defined $json;
	return JSON::PP->new->decode($json);
}

# Has the session of this answer got its value from a setting for its database or its role?
sub hides_server_prefix
{
	my ($answer) = @_;
	return $answer->{source} =~ /database|user/ ? 1 : 0;
}

# The prefixes of a peer, as a reference to an array; undef if it does not answer
sub prefixes_of_peer
{
	my ($peer) = @_;
	my $answer = ask_peer($peer, 'postgres');
	return if !$answer;
	my @prefixes = @{ $answer->{catalog} };

	# The prefix of the whole server is in no catalog.  A session shows it only if no other
	# overrides it, so try a second database.
	if (hides_server_prefix($answer))
	{
		$answer = ask_peer($peer, 'template1') // $answer;
	}
	if (hides_server_prefix($answer))
	{
		warning(
			"if the configuration of member \"$peer->{name}\" has a prefix, that is missing here; "
			  . 'see "pg_quorum doctor"');
		return \@prefixes;
	}

	# The source "global" means ALTER ROLE ALL, which overrides the server's prefix for everybody.
	if ($answer->{source} ne 'global' && defined $answer->{value})
	{
		push(@prefixes, { object => 'SYSTEM', value => $answer->{value} });
	}
	return \@prefixes;
}

# Those of @prefixes that may be set on this member.  Once it has the extension, ALTER ROLE would
# change a managed role in the whole cluster.
sub settable_prefixes
{
	my ($local, @prefixes) = @_;
	return @prefixes if $local->{is_new};
	return grep { !$_->{is_managed} } @prefixes;
}

# Create the managed roles of @prefixes that the member lacks, without the right to log in.  The
# member would create them itself, but only after the extension has let clients in.
sub create_managed_roles
{
	my ($member, $local, @prefixes) = @_;
	for my $prefix (@prefixes)
	{
		my $role = $prefix->{role};
		next if !$prefix->{is_managed} || $local->{role}{$role};
		execute_locally($member,
			PgQuorum::Member::MANAGED_ROLES . "CREATE ROLE $role IN ROLE quorum_managed");
		$local->{role}{$role} = 1;
	}
	return;
}

sub statement_for
{
	my ($prefix) = @_;
	return "ALTER $prefix->{object} SET quorum.prefix = $prefix->{value};";
}

# Set one of the peer's prefixes on the member.  Without its role or its database, no client can
# miss it.
sub copy_prefix
{
	my ($peer, $local, $prefix) = @_;
	my $statement = statement_for($prefix);
	for my $kind (qw(database role))
	{
		my $name = $prefix->{$kind};
		next if !defined $name || $local->{$kind}{$name};
		warning("a prefix of member \"$peer->{name}\" is missing here, with its $kind $name; "
			  . "if you create that, also run:\n  $statement");
		return;
	}
	execute_locally($peer->{member}, "$statement SELECT pg_reload_conf()");
	relay("Took a prefix from member \"$peer->{name}\": $statement\n");
	return;
}

# Compare the prefixes of this machine's member with those of the first of @peers that tells them.
# Ends the command if none does, or if a name would mean another key here.  Otherwise returns what
# take_missing() needs: a hash with that "peer", the "local" answer, and the "missing" prefixes.
sub compare
{
	my (@peers) = @_;
	my $peer_prefixes;
	my $peer = first { $peer_prefixes = prefixes_of_peer($_) } @peers;
	fail_untold(@peers) if !$peer;
	my $local = JSON::PP->new->decode(execute_locally($peer->{member}, LOCAL_QUERY));

	my @wanted = settable_prefixes($local, @$peer_prefixes);
	my @existing = settable_prefixes($local, @{ $local->{catalog} });
	my %local_value_of = map { ($_->{object} => $_->{value}) } @existing;
	$local_value_of{SYSTEM} = $local->{server} if defined $local->{server};

	my (@missing, @corrections);
	for my $prefix (@wanted)
	{
		my $local_value = delete $local_value_of{ $prefix->{object} };
		push(@missing, $prefix) if !defined $local_value;
		push(@corrections, statement_for($prefix))
		  if defined $local_value && $local_value ne $prefix->{value};
	}

	# No session shows the prefix of the peer's server if ALTER ROLE ALL overrides it.
	delete $local_value_of{SYSTEM} if any { $_->{object} eq 'ROLE ALL' } @wanted;
	push(@corrections, map { "ALTER $_ RESET quorum.prefix;" } sort keys %local_value_of);
	fail(
		"this member has other prefixes than member \"$peer->{name}\", "
		  . 'so clients would not share their keys and locks',
		join("\n  ", 'Run this in "pg_quorum psql", and repeat the command:', @corrections)
	) if @corrections;
	return { peer => $peer, local => $local, missing => \@missing };
}

sub fail_untold
{
	my (@peers) = @_;
	my @problems = map { "$_->{name}: $_->{problem}" } @peers;
	my $hint = 'Repeat this command when one of them answers.';
	$hint = 'Let the role quorum_peer read pg_db_role_setting there, and repeat this command.'
	  if any { $_->{reason} eq 'permission_denied' } @peers;
	return fail(join("\n  ", 'no member has told the prefixes of the cluster', @problems), $hint);
}

# Set the prefixes that compare() has found missing.
sub take_missing
{
	my ($comparison) = @_;
	my ($peer, $local, $missing) = @$comparison{qw(peer local missing)};
	create_managed_roles($peer->{member}, $local, @$missing);
	copy_prefix($peer, $local, $_) for @$missing;
	return;
}

1;
