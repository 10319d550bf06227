# Stored::Cluster - a QuorumCluster that a release founds and fills, and the present tree opens.
#
#   my $cluster = Stored::Cluster->new($release, 'stop')->found;
#   $cluster->fill;
#   my $expected = $cluster->answers;
#   $cluster->stop;
#   $cluster->upgrade(1, 2, 3);
#   $cluster->open_whole($expected, 1, 2, 3);
#   $cluster->works_on;
#
# new() takes the options of QuorumCluster, and version => N for a cluster that stays below the
# version of its release.  The release gets its calls through n1.  PGQ_FAULT_SEED draws the
# contents, and PGQ_CASES is a pattern for the numbers of the releases.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Stored/Cluster.pm

package Stored::Cluster;

use strict;
use warnings;
use feature 'state';
use parent 'QuorumCluster';
use Carp;
use Dice;
use Etcd 'etcdctl';
use EtcdWal 'etcd_call';
use FaultSeed 'fault_seed';
use HTTP::Tiny;
use LoadErrors 'crashes';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Releases;
use Stored::Contents qw(contents has_contents parts_at);
use Stored::Writes qw(drawn_writes fixed_writes versioned_writes);
use Test::More;

# Those of the present tree: its cluster version, and the oldest versions that it serves
use constant { CLUSTER_VERSION => 4, SERVED_VERSION => 3, SERVED_SQL => 1.2 };

use constant WATCHES =>
  'SELECT channel, key, range_end, events, payload FROM quorum.watches WHERE named';

sub chosen_releases
{
	return grep { $_->{number} =~ ($ENV{PGQ_CASES} // '.') } releases();
}

sub new
{
	my ($class, $release, $case, %args) = @_;
	Psql::keep_all_sessions();

	# The first release has no pg_quorum.peer_conninfo.
	my $self = $class->SUPER::new(
		"$release->{name}_$case" =~ s/\W+/_/gr,
		postgres => $release->{postgres},
		gateway => 1,
		login => '',
		options => 'user=quorum_peer',
		setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate; CREATE ROLE app',
		%args,
		conf => "pg_quorum.request_timeout = '60s'\n" . ($args{conf} // ''));
	$self->{release} = $release;
	$self->{version} = $args{version} // $release->{cluster_version};
	$self->{title} = "$release->{number}, $case";
	$self->{dice} = Dice->new(fault_seed(), $self->{title});
	note("$self->{title}: seed " . fault_seed());
	return $self;
}

sub is_at_least { my ($self, $number) = @_; return $self->{release}{number} ge $number }

sub cluster_version
{
	my ($self, $i) = @_;
	my $metrics = HTTP::Tiny->new->get('http://' . $self->endpoint($i) . '/metrics')->{content};
	return $metrics =~ /^pg_quorum_cluster_version (\d+)/m ? $1 : 0;
}

sub await_version
{
	my ($self, $version) = @_;
	for my $i ($self->running)
	{
		$self->wait_until("cluster version $version on n$i",
			sub { $self->cluster_version($i) == $version })
		  or croak "$self->{title}: n$i does not have cluster version $version";
	}
	return;
}

# ---------------------------------------------------------------------------
# With the release
# ---------------------------------------------------------------------------

# Start these founders, or all.
sub found
{
	my ($self, @founders) = @_;
	$self->make_member($_) for @founders ? @founders : @{ $self->{founders} };
	return $self->await_founding;
}

sub await_founding
{
	my ($self) = @_;
	$self->agreed or croak "$self->{title}: no leader";
	$self->await_gateways;

	# The first release has no such metric.
	$self->await_version($self->{version}) if $self->is_at_least('1.0.1');
	return $self;
}

# An etcd with what only etcd makes: copies of a permission, and history that names an ended lease
sub etcd_with_past
{
	my $etcd = Etcd->new->start;
	my $endpoint = $etcd->endpoint(1);
	my $grant = sub { etcd_call($endpoint, 'auth/role/grant', { name => 'copies', perm => {@_} }) };
	etcd_call($endpoint, 'auth/role/add', { name => 'copies' });
	$grant->(permType => 'READ', key => 'a');
	$grant->(permType => 'READWRITE', key => 'a', range_end => 'b') for 1 .. 3;
	etcd_call($endpoint, 'lease/grant', { ID => 77, TTL => 3600 });
	etcd_call($endpoint, 'kv/put', { key => 'imported/ended', lease => 77 });
	etcd_call($endpoint, 'lease/revoke', { ID => 77 });
	etcd_call($endpoint, 'kv/put', { key => "imported/$_", value => $_ }) for 1, 2, 2, 3;
	etcdctl($endpoint, qw(snapshot save), "$etcd->{folder}/snapshot");
	return $etcd;
}

# The statement that imports a snapshot file
sub import_statement
{
	my ($file, $revision) = @_;
	my $chunks =
	  "SELECT pg_read_binary_file('$file', n * 1000, 1000) FROM generate_series(0, ${\ -s $file} / 1000) n";
	return "SELECT quorum.import(\$\$$chunks\$\$, '${\ ($revision // 'keep')}')";
}

# Version 2 has changed the imports that bump the revision, and version 3 those that keep it.
sub import_past
{
	my ($self) = @_;
	state $etcd = etcd_with_past();
	my $revision = $self->{version} == 1 ? 'bump' : 'keep';
	return $self->sql(1,
		$self->is_at_least('1.0.1')
		? import_statement("$etcd->{folder}/snapshot", $revision)
		: "SELECT quorum.import_from_etcd('http://${\ $etcd->endpoint(1)}')");
}

sub write_drawn
{
	my ($self, $i) = @_;
	return $self->sql($i // 1, join(";\n", drawn_writes($self)));
}

# Store something of every kind.  With compact => 0, the history of the import stays.
sub fill
{
	my ($self, %args) = @_;
	$self->import_past;
	etcd_call($self->endpoint(1), 'lease/grant', { ID => -5, TTL => 3600 });
	$self->sql(1, join(";\n", fixed_writes($self)));
	$self->write_drawn;
	$self->sql(1, 'SELECT quorum.compact(quorum.revision() - 20, physical => true)')
	  if $args{compact} // 1;
	$self->write_drawn;
	$self->sql(1, 'SELECT quorum.auth_enable()');
	return $self;
}

# Below version 3, a revocation may fail for the copies that it leaves.
sub write_versioned
{
	my ($self) = @_;
	for my $statement (versioned_writes($self))
	{
		my ($state, $message) = $self->sql_error(1, $statement);
		croak "$self->{title}: $message" if $state && $message !~ /further copies/;
	}
	return $self;
}

# Leave the states that are hardest to open: an unfinished import, and an alarm.
sub leave_unfinished
{
	my ($self) = @_;

	# An import whose query ends too early in its second run leaves its first chunks.
	$self->try_sql(
		1,
		q{CREATE TEMP TABLE c AS SELECT row_number() OVER () AS n, chunk FROM (SELECT quorum.export() AS chunk) e;
		CREATE TEMP SEQUENCE run;
		SELECT quorum.import($$SELECT chunk FROM c ORDER BY n LIMIT CASE nextval('run') WHEN 2 THEN 3 END$$, 'bump', true)}
	);
	my $id = unpack('Q>', pack('H*', $self->sql(1, 'SELECT member_id FROM quorum.status')));
	my $login =
	  etcd_call($self->endpoint(1), 'auth/authenticate', { name => 'root', password => 'of-root' });
	etcd_call($self->endpoint(1), 'maintenance/alarm',
		{ action => 'ACTIVATE', alarm => 'NOSPACE', memberID => "$id" },
		$login->{token});
	$self->{is_unfinished} = 1;
	return $self;
}

# What a member answers, for open_whole()
sub answers
{
	my ($self, $i) = @_;
	my $answers = contents($self->node($i // 1), parts_at($self->{version}));
	my @empty = grep { !@{ $answers->{$_} } } sort keys %$answers;
	is("@empty", $self->{is_unfinished} ? '' : 'alarms', "$self->{title}: every kind is stored");
	$self->{watches} //= $self->sql(1, WATCHES) if $self->is_running(1);
	return $answers;
}

# ---------------------------------------------------------------------------
# With the present tree
# ---------------------------------------------------------------------------

# Start these stopped members with the present tree.  They reach its cluster version with any
# catalog, but only the oldest served one while a member is missing.
sub upgrade
{
	my ($self, @members) = @_;
	use_release($self->node($_), undef) for @members;
	$self->start_member($_) for @members;
	my @missing = grep { !$self->is_running($_) } $self->members;
	$self->await_version(@missing ? SERVED_VERSION : CLUSTER_VERSION);
	return $self;
}

# Test that these members have the contents, and update their SQL.
sub open_whole
{
	my ($self, $expected, @members) = @_;
	for my $i (@members)
	{
		my $what = "$self->{title}, n$i";
		if ($self->{release}{sql_version} >= SERVED_SQL)
		{
			has_contents("$what, before the update", $self->node($i), $expected);
		}
		else
		{
			like(
				($self->sql_error($i, q{SELECT quorum.get('large')}))[1],
				qr/ALTER EXTENSION pg_quorum UPDATE/,
				"$what: a call names the update");
		}
		$self->sql($i, 'ALTER EXTENSION pg_quorum UPDATE');
		has_contents($what, $self->node($i), $expected);
	}
	return;
}

sub is_sound
{
	my ($self, $when) = @_;
	is($self->differences, '', "$self->{title}: all members have the same hash $when");
	is($self->findings . crashes($self->server_logs), '', "$self->{title}: and are sound");
	return;
}

# New values are stored in another form, beside the old ones and then in their place.
sub rewrites_values
{
	my ($self) = @_;
	my $values =
	  q{SELECT md5(string_agg(value, ',' ORDER BY key)) FROM quorum.range('drawn/'::bytea, prefix => true, revision => %d)};
	my $at = $self->sql(1, 'SELECT quorum.revision()');
	my $before = $self->sql(1, sprintf($values, $at));
	$self->sql(
		1,
		q{SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put(key, value, lease => 7)) FROM quorum.range('drawn/'::bytea, prefix => true)}
	);
	is($self->sql($_, sprintf($values, $at)),
		$before, "$self->{title}, n$_: old values are read beside new ones")
	  for $self->running;
	$self->sql(1, 'SELECT quorum.compact(quorum.revision(), physical => true)');
	is($self->sql(1, sprintf($values, 0)), $before, "$self->{title}: new values replace them");
	return;
}

# Test that the upgraded cluster is sound and goes on working, and stop it.
sub works_on
{
	my ($self) = @_;
	$self->is_sound('after the upgrade');
	$self->wait_until('the named watch', sub { $self->sql(1, WATCHES) ne '' });
	is($self->sql(1, WATCHES), $self->{watches}, "$self->{title}: the named watch");
	if ($self->{is_unfinished})
	{
		$self->sql(1, 'SELECT quorum.alarm_disarm()');
		is($self->sql(1, 'SELECT quorum.discard_import()'),
			't', "$self->{title}: the unfinished import can be discarded");
	}
	$self->rewrites_values;
	$self->is_sound('after new writes');
	$self->stop('immediate');
	return;
}

1;
