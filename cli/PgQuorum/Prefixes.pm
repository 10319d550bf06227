# PgQuorum::Prefixes - giving a member the settings of quorum.prefix that another one has.
#
# Clients move to a new member unasked.  With another prefix, their names would mean other keys
# there.  Every role may read what the other member is asked here, so that can run any release.
#
# A prefix is a hash:
#   object           what follows ALTER in its statement
#   value            as a literal
#   role, database   as identifiers, if it is for one
#   is_managed       the role is one of "pg_quorum role"
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Prefixes.pm

package PgQuorum::Prefixes;

use strict;
use warnings;
use JSON::PP;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Member;

use constant IN_CATALOG => <<'SQL';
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

use constant OF_PEER => <<"SQL";
SELECT json_build_object(
	'catalog', (${\ IN_CATALOG}),
	'source', coalesce((SELECT source FROM pg_settings WHERE name = 'quorum.prefix'), 'default'),
	'value', quote_literal(nullif(current_setting('quorum.prefix', true), '')))
SQL

use constant OF_MEMBER => <<"SQL";
SELECT json_build_object(
	'catalog', (${\ IN_CATALOG}),
	'server', (SELECT quote_literal(nullif(setting, '')) FROM pg_file_settings
		WHERE lower(name) = 'quorum.prefix' ORDER BY seqno DESC LIMIT 1),
	'role', (SELECT json_object_agg(quote_ident(rolname), true) FROM pg_roles),
	'database', (SELECT json_object_agg(quote_ident(datname), true) FROM pg_database),
	'is_new', NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum'))
SQL

# Unlike the member's sql(), this works before the extension exists.
sub execute_here
{
	my ($member, $sql) = @_;
	my @outcome = PgQuorum::Error::capture_psql($member->{user}, $sql, $member->psql('-A', '-t'));
	return $member->result('the member has not got the prefixes of the cluster', @outcome);
}

sub ask
{
	my ($peer, $database) = @_;
	my $answer = $peer->query(OF_PEER, "dbname=$database options=-csearch_path=pg_catalog")
	  // return;
	return JSON::PP->new->decode($answer);
}

# The prefixes of a peer, as an array; undef if it does not tell
sub of_peer
{
	my ($peer) = @_;
	my $session = ask($peer, 'postgres') // return;
	my @prefixes = @{ $session->{catalog} };

	# A session shows the server's prefix only if no other overrides it.  That of ROLE ALL
	# ("global") does so for everybody, so the server's does not matter then.
	my $is_hidden = sub { $session->{source} =~ /database|user/ };
	$session = ask($peer, 'template1') // $session if $is_hidden->();
	if ($is_hidden->())
	{
		warning(
			"if the configuration of member \"$peer->{name}\" has a prefix, that is missing here; see \"pg_quorum doctor\""
		);
	}
	elsif ($session->{source} ne 'global' && defined $session->{value})
	{
		push(@prefixes, { object => 'SYSTEM', value => $session->{value} });
	}
	return \@prefixes;
}

sub statement_of
{
	my ($prefix) = @_;
	return "ALTER $prefix->{object} SET quorum.prefix = $prefix->{value};";
}

# A role of the cluster is made ahead, without a login.  Before cluster version 3, the member
# would make it without its prefix.
sub make_roles
{
	my ($member, $here, @prefixes) = @_;
	for my $role (map { $_->{role} } grep { $_->{is_managed} } @prefixes)
	{
		next if $here->{role}{$role};
		execute_here($member,
			PgQuorum::Member::MANAGED_ROLES . "CREATE ROLE $role IN ROLE quorum_managed");
		$here->{role}{$role} = 1;
	}
	return;
}

# Set the peer's prefixes that the member lacks, and warn of all that still differ.  Returns false
# if the peer does not tell.
sub copy_from
{
	my ($peer) = @_;
	my $member = $peer->{member};
	my $theirs = of_peer($peer) // return 0;
	my $here = JSON::PP->new->decode(execute_here($member, OF_MEMBER));

	# Once the extension exists, ALTER ROLE would change such a role in the whole cluster.
	my @wanted = grep { $here->{is_new} || !$_->{is_managed} } @$theirs;
	my %own = map { ($_->{object} => $_->{value}) }
	  grep { $here->{is_new} || !$_->{is_managed} } @{ $here->{catalog} };
	$own{SYSTEM} = $here->{server};
	make_roles($member, $here, @wanted);

	for my $prefix (@wanted)
	{
		my $statement = statement_of($prefix);
		my $value = delete $own{ $prefix->{object} };
		my ($lacking) =
		  grep { defined $prefix->{$_} && !$here->{$_}{ $prefix->{$_} } } qw(database role);
		if ($lacking)
		{
			warning(
				"a prefix of member \"$peer->{name}\" is missing here, with its $lacking $prefix->{$lacking}; if you create that, also run:\n  $statement"
			);
		}
		elsif (!defined $value)
		{
			execute_here($member, "$statement SELECT pg_reload_conf()");
			relay("Took a prefix from member \"$peer->{name}\": $statement\n");
		}
		elsif ($value ne $prefix->{value})
		{
			warning(
				"the prefix $value differs from that of member \"$peer->{name}\", so clients do not share their keys and locks; to take that, run:\n  $statement"
			);
		}
	}
	for my $object (grep { defined $own{$_} } sort keys %own)
	{
		warning(
			"$object has the prefix $own{$object} here, which member \"$peer->{name}\" does not show; see \"pg_quorum doctor\""
		);
	}
	return 1;
}

sub warn_of_unknown
{
	my ($peer) = @_;
	return warning(
		"prefixes may be missing here, since member \"$peer->{name}\" does not tell its own: $peer->{problem}"
	);
}

# For a new member, before clients can log in: take the prefixes of the first peer that answers.
sub copy_from_any
{
	my (@peers) = @_;
	for my $peer (@peers)
	{
		return if copy_from($peer);
		return warn_of_unknown($peer) if $peer->{reason} eq 'permission_denied';
	}
	my @problems = map { "$_->{name}: $_->{problem}" } @peers;
	return fail(join("\n  ", 'no member has told the prefixes of the cluster', @problems),
		'Repeat this command when one of them answers.');
}

1;
