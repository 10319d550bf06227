# PgQuorum::Backup::Contents - a summary of a backup or of a member's store.
#
# With it, commands say what they are about to discard or restore, and compare two states.  An
# object has these fields:
#
#   cluster    the cluster's id in hexadecimal; undef in a snapshot file without a label
#   members    the names of the cluster's members by their ids; only from a snapshot file
#   revision   of the store
#   index      of the last applied entry of the Raft log; only from a snapshot file
#   keys       the number of keys
#   auth       whether etcd's authentication is enabled
#   users      by name, a text that differs if the password or the roles differ
#   roles      the same for etcd's roles and their permissions
#   certified  by the name of a user, true if it takes no password
#   mapped     by the name of a PostgreSQL role, the user as which it acts
#   logins     by the name of a role for applications, its privileges; only from a snapshot file
#   has_wal    the backup is a data folder of etcd, whose WAL may have later writes
#   offline    the store is that of a stopped member
#
# If the contents cannot be read, "unknown" has the cause in place of these, and "outline" may
# have a few words about them from quorum.status.
#
# Inspect.pm reads them from a backup, or from the first rows that a member exports.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Backup/Contents.pm

package PgQuorum::Backup::Contents;

use strict;
use warnings;
use JSON::PP 'decode_json';
use List::Util qw(any head);
use PgQuorum::Backup::Export;
use PgQuorum::Backup::Inspect;
use PgQuorum::Base::Common;

# So many names are spelled out in a message.
use constant LISTED_NAMES => 20;

sub new
{
	my ($class, %fields) = @_;
	my %empty = (members => {}, users => {}, roles => {}, mapped => {}, logins => {});
	return bless { %empty, %fields }, $class;
}

# The name in the JSON with which etcd describes a member; undef if it has none
sub member_name
{
	my ($json) = @_;
	my $name = eval { decode_json($json)->{name} } or return;
	utf8::encode($name);
	return $name;
}

# ---------------------------------------------------------------------------
# Constructors

# Returns the contents that a result of PgQuorum::Backup::Inspect::try_facts() describes.
sub of_facts
{
	my ($class, $facts, %fields) = @_;
	return $class->new(unknown => "it $facts->{damage}") if $facts->{damage};

	my $self = $class->new(%fields, %$facts{qw(cluster revision index keys auth)});
	for my $field (qw(users roles certified mapped logins))
	{
		for my $name (keys %{ $facts->{$field} })
		{
			# Only a user has more than one value: the password, and then the roles.
			my ($value, @roles) = @{ $facts->{$field}{$name} };
			$self->{$field}{$name} = join("\0", $value, sort @roles);
		}
	}
	for my $id (keys %{ $facts->{members} })
	{
		$self->{members}{$id} = member_name($facts->{members}{$id}[0]) // $id;
	}
	return $self;
}

# Returns the contents of the snapshot file at a path, without a check of its digest.  They are
# "unknown" if it cannot be opened, is damaged, or is no snapshot file.
sub of_path
{
	my ($class, $path) = @_;
	open(my $in, '<:raw', $path)    ## no critic (RequireBriefOpen)
	  or return $class->new(unknown => "$!");
	return $class->of_facts(
		PgQuorum::Backup::Inspect::try_facts('describe', { name => $path, in => $in }));
}

# Returns the facts about the first chunks of a member's store, or undef and the cause of a failure.
# How many chunks have users and roles is not known before, so the export is repeated with a rising
# limit.
sub facts_of_store
{
	my ($member, $offline) = @_;
	PgQuorum::Backup::Inspect::look_in($member->{bin});
	my $facts = {};
	for (my $limit = 3; !$facts->{is_complete}; $limit *= 8)
	{
		my @lines;
		my $cause = PgQuorum::Backup::Export::each_row(
			$member, sub { push(@lines, '\x' . unpack('H*', $_[0]) . "\n") },
			arguments => 'serializable => true',
			limit => $limit,
			before => q{SET pg_quorum.request_timeout = '5s'; SET lock_timeout = '5s'},
			offline => $offline);
		return (undef, $cause) if defined $cause || !@lines;

		my $rows = { name => "the store of $member->{name}", text => join('', @lines) };
		$facts = PgQuorum::Backup::Inspect::try_facts('first-rows', $rows);
		last if @lines < $limit || $facts->{damage};
	}
	return $facts;
}

# Returns the contents of a member's own store; "unknown" if that cannot be read.  The member
# needs no majority, and may be stopped.
sub of_member
{
	my ($class, $member) = @_;
	my $offline = !$member->is_running;
	my ($facts, $cause) = facts_of_store($member, $offline);
	return $class->of_facts($facts, offline => $offline) if $facts;

	# The Raft worker knows this much even of a store that is damaged.
	my $outline;
	if (!$offline)
	{
		$outline = $member->try_sql(<<'SQL');
SET statement_timeout = '5s';
SELECT 'cluster ' || cluster_id || ', revision ' || revision || ', ' || keys || ' keys' FROM quorum.status
SQL
	}
	return $class->new(unknown => $cause || 'the server has not answered', outline => $outline);
}

# ---------------------------------------------------------------------------
# Comparing and describing

# Is it known that the store never had a key, and has no users or roles?
sub is_blank
{
	my ($self) = @_;
	return 0 if $self->{unknown} || $self->{revision} > 1;
	return !%{ $self->{users} } && !%{ $self->{roles} } && !%{ $self->{logins} };
}

# Are both from the same cluster?  If one lacks the cluster's id, a common member decides.
sub has_cluster_of
{
	my ($self, $other) = @_;
	return $self->{cluster} eq $other->{cluster} if $self->{cluster} && $other->{cluster};
	return any { $other->{members}{$_} } keys %{ $self->{members} };
}

# A name can have any bytes, and control characters must not reach the terminal.
sub quote_name
{
	my ($name) = @_;
	$name =~ s/([\0-\x1f\x7f])/sprintf('\x%02x', ord($1))/ge;
	return "\"$name\"";
}

# Returns names as a list for a message: sorted, quoted, and cut short if they are many.
sub listed
{
	my (@names) = @_;
	my @shown = head(LISTED_NAMES, sort @names);
	my $list = join(', ', map { quote_name($_) } @shown);
	my $left_out = @names - @shown;
	return $left_out ? "$list and $left_out more" : $list;
}

sub count_in_words
{
	my ($count, $noun) = @_;
	return $count == 1 ? "$count $noun" : "$count ${noun}s";
}

sub cluster_in_words
{
	my ($self) = @_;
	return "cluster $self->{cluster}" if $self->{cluster};
	my @member_names = values %{ $self->{members} };
	return 'the cluster of ' . listed(@member_names) if @member_names;
	return 'an unknown cluster';
}

# Returns the summary as a part of a sentence: "cluster 1a..., revision 7, 3 keys, 0 users, ..."
sub in_words
{
	my ($self) = @_;
	if ($self->{unknown})
	{
		return $self->{outline} || "unknown contents ($self->{unknown})";
	}
	my $user_count = keys %{ $self->{users} };
	my @parts = (
		$self->cluster_in_words,
		"revision $self->{revision}",
		count_in_words($self->{keys}, 'key'),
		count_in_words($user_count, 'user'),
		$self->{auth} ? 'authentication on' : ());
	push(@parts, 'and the last writes of its WAL') if $self->{has_wal};
	return join(', ', @parts);
}

sub size_in_words
{
	my ($bytes) = @_;
	return sprintf('%.0f kB', $bytes / 1e3) if $bytes < 1e6;
	return sprintf('%.1f MB', $bytes / 1e6);
}

1;
