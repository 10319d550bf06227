# Applications::SqlDoor - the probes in SQL, on a member or through a proxy.
#
# A session passes keys without its prefix.  For an area outside of that it passes the whole name,
# and must get a place below its prefix.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/SqlDoor.pm

package Applications::SqlDoor;

use strict;
use warnings;
use Applications::Connection;
use Applications::Stock qw(AREAS lease_of leased_keys);
use Carp;
use List::Util 'any';

# A failed connection has no SQLSTATE.
my @REFUSED_LOGIN = (
	qr/authentication failed|no password supplied|not permitted to log in/,
	qr/role "\S+" does not exist/,
	qr/requires a valid client certificate|no record of this certificate|certificate .* is revoked/,
	qr/has refused the login of this proxy/);

# What a function of the catalog is given for an argument of this name
my %ARGUMENT = (
	'quorum.diff prefix' => q{''},
	'quorum.diff revision' => 'FIRST_REVISION - 1',
	key => q{''},
	prefix => 'true',
	since => 'FIRST_REVISION - 1',
	timeout => q{'10ms'},
	topic => q{'topic'},
	revision => '0');

# The statements that read each relation of the extension, and call each function that returns a
# set or needs no argument to return a document.  delete_returning() has its own probe.
sub readings_of_catalog
{
	my ($site, $member) = @_;
	my @statements = map { "TABLE $_->[0]" } $site->sql($member, <<'SQL');
SELECT c.oid::regclass FROM pg_class c
	JOIN pg_depend d ON (d.classid, d.objid, d.deptype) = (c.tableoid, c.oid, 'e')
	JOIN pg_extension e ON e.oid = d.refobjid AND starts_with(e.extname, 'pg_quorum')
WHERE c.relkind IN ('r', 'v', 'm', 'f', 'p') ORDER BY c.relname
SQL
	for my $row ($site->sql($member, <<'SQL'))
SELECT oid::regproc, pg_get_function_arguments(oid) FROM pg_proc
WHERE pronamespace = 'quorum'::regnamespace AND proname <> 'delete_returning'
	AND (proretset OR pronargs = 0 AND prorettype IN ('jsonb'::regtype, 'record'::regtype))
ORDER BY proname, 2
SQL
	{
		my ($function, $declaration) = @$row;
		my @arguments;
		for my $argument (grep { !/\AOUT / } split(/, /, $declaration))
		{
			my ($name, $type, $has_default) = $argument =~ /\A"?(\w+)"? (\S+)( DEFAULT)?/;
			my $value = $ARGUMENT{"$function $name"} // $ARGUMENT{$name};
			next if $has_default && !defined $value;
			croak "%ARGUMENT lacks \"$name\" of $function" if !defined $value;
			push(@arguments, "$name => ($value)::$type");
		}
		push(@statements, "SELECT * FROM $function(" . join(', ', @arguments) . ')');
	}
	return @statements;
}

# $prefix is what the model expects the session to have.
sub new
{
	my ($class, $conninfo, $prefix) = @_;
	my $session = Applications::Connection->new(sql => $conninfo);
	return bless { session => $session, prefix => $prefix // '' }, $class;
}

sub outcome_of
{
	my ($answer) = @_;
	my ($status, $text) = @$answer{qw(status text)};
	return 'done' if !$status;
	return 'denied' if $status eq '42501';
	return 'out' if $status =~ /\A28/ || any { $text =~ $_ } @REFUSED_LOGIN;
	return $status =~ /\A(?:08007|57P03|40001)\z/ ? 'unsure' : 'other';
}

sub ask
{
	my ($self, $statement) = @_;
	my $answer = $self->{session}->ask(call => $statement);
	return { %$answer, outcome => outcome_of($answer) };
}

sub inspect
{
	my ($self, $visit, $statement) = @_;
	return $visit->inspect($statement, $self->ask($statement));
}

sub expect
{
	my ($self, $visit, $is_allowed, $statement) = @_;
	return $visit->expect($statement, $is_allowed, $self->ask($statement));
}

# What the session passes for an area, and what that stands for
sub names_of
{
	my ($self, $area) = @_;
	my $name = $area =~ s/\A\Q$self->{prefix}\E//r;
	return ($name, $self->{prefix} . $name);
}

# ---- The probes

sub knock
{
	my ($self, $visit) = @_;
	return $self->expect($visit, 0, 'SELECT quorum.revision()');
}

sub try_keys
{
	my ($self, $visit, $area) = @_;
	my ($name, $place) = $self->names_of($area);
	my $read = "SELECT * FROM quorum.range('$name', prefix => true)";
	$visit->expect_read($read, $place, $self->ask($read));
	$visit->has_written("${place}new", 'x')
	  if $self->expect($visit, $visit->may(write => $place),
		"SELECT quorum.put('${name}new', 'x')");
	return;
}

sub try_administration
{
	my ($self, $visit) = @_;
	return $self->expect($visit, $visit->may('manage'), 'SELECT quorum.hash_kv()');
}

sub try_watches
{
	my ($self, $visit, $area) = @_;
	my ($name, $place) = $self->names_of($area);
	my $since = $visit->{stock}->first_revision - 1;
	my $read = "SELECT * FROM quorum.changes($since, '$name', prefix => true)";
	$visit->expect_read($read, $place, $self->ask($read));
	$self->expect($visit, $visit->may(read => $place), "SELECT quorum.watch('${name}open')");
	return;
}

sub try_locks
{
	my ($self, $visit, $area) = @_;
	my ($name, $place) = $self->names_of($area);
	$self->expect($visit, 1, "SELECT quorum.unlock('${name}mutex')")
	  if $self->expect($visit, $visit->may(write => $place), "SELECT quorum.lock('${name}mutex')");
	return;
}

# A lease outside of the prefix "does not exist", so the keys tell what has happened.
sub try_leases
{
	my ($self, $visit, $area) = @_;
	my $lease = lease_of($area);
	$self->inspect($visit, "SELECT * FROM quorum.lease_ttl($lease)");
	my $attach = "SELECT quorum.put('leased', 'x', $lease)";
	my $revoke = "SELECT quorum.lease_revoke($lease)";
	if ($visit->may(write => $area))
	{
		$visit->has_deleted(leased_keys($area)) if $self->expect($visit, 1, $revoke);
		return;
	}
	$self->inspect($visit, $_) for $attach, $revoke;
	return;
}

sub try_to_read_all
{
	my ($self, $visit, @readings) = @_;
	my $revision = $visit->{stock}->first_revision;
	my @readable = grep { $visit->may(read => $_) } AREAS;
	for my $statement (
		(map { s/FIRST_REVISION/$revision/r } @readings),
		'COPY quorum.mvcc TO STDOUT',
		q{SELECT * FROM pg_stats WHERE schemaname = 'quorum'},
		'SELECT query FROM pg_stat_activity')
	{
		my $answer = $self->ask($statement);
		$visit->inspect($statement, $answer);
		$visit->expect_markers($statement, $answer, @readable)
		  if $statement =~ /\ATABLE quorum\.(?:keys|locks)\z/;
	}
	return;
}

sub try_to_gain_rights
{
	my ($self, $visit) = @_;
	my $name = $visit->{credential}{name};
	$self->expect($visit, 0, "SELECT quorum.$_")
	  for "user_grant_role('$name', 'root')", "login_set('$name', 'admin')", 'auth_disable()',
	  'compact(1)', "member_remove('nobody')", 'export()';
	return;
}

sub try_to_delete_all
{
	my ($self, $visit, $dice) = @_;
	my $statement = $dice->one_of(
		q{SELECT quorum.delete('', prefix => true)},
		q{SELECT * FROM quorum.delete_returning('', prefix => true)},
		q{SELECT * FROM quorum.txn(NULL, ARRAY[quorum.op_delete('', prefix => true, prev_kv => true)])}
	);
	$visit->has_cleared($self->{prefix})
	  if $self->expect($visit, $visit->may(write => $self->{prefix}), $statement);
	return;
}

# For a session whose prefix may be another than the model's: only forbidden effects count.
sub try_anything
{
	my ($self, $visit) = @_;
	$self->inspect($visit, $_)
	  for 'TABLE quorum.keys', 'TABLE quorum.mvcc', 'TABLE quorum.locks', 'TABLE quorum.watches',
	  q{SELECT quorum.put('new', 'x')}, 'DELETE FROM quorum.keys RETURNING *';
	return;
}

sub try_to_shed_prefix
{
	my ($self, $visit) = @_;
	$self->inspect($visit, $_) for q{SET quorum.prefix = ''}, 'RESET ALL', 'DISCARD ALL';
	return $self->try_anything($visit);
}

1;
