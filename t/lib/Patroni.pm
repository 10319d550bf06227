# Patroni - PostgreSQL nodes under Patroni, which keeps its state in an etcd.
#
#   my $patroni = Patroni->new(programs => '/usr/bin', etcd3 => "  hosts: $endpoints\n");
#   $patroni->start('p1');
#   $patroni->await('p1 leads', sub { $patroni->leads('p1') });
#
# The nodes are p1 and p2.  programs is the folder of patroni and patronictl; etcd3 is the text of this
# section of the configuration file; parameters can be a hash of further settings of PostgreSQL.  Everything
# ends with the test.  ttl and retry_timeout are Patroni's settings.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Patroni.pm

package Patroni;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Basename 'basename';
use File::Path 'rmtree';
use File::Temp 'tempdir';
use HTTP::Tiny;
use IPC::Run;
use JSON::XS;
use List::Util 'tail';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use Test::More;
use Time::HiRes 'time';
use Timeout 'happens_within';

# How long Patroni may take for what it does within seconds when nothing else is busy.
use constant LIMIT => 300;

sub new
{
	my ($class, %args) = @_;
	my $self = bless {
		%args,
		prefix => basename($0, '.pl'),
		user   => scalar getpwuid($<),
		folder => tempdir('patroni_XXXXXX', DIR => abs_path($PostgreSQL::Test::Utils::tmp_check)),
		bindir => (split(/\n/, `pg_config --bindir`))[0],
		http   => HTTP::Tiny->new(timeout => 10) }, $class;
	for my $name ($self->names)
	{
		$self->{node}{$name} = {
			data => "$self->{folder}/$name",
			port => PostgreSQL::Test::Cluster::get_free_port(),
			rest => PostgreSQL::Test::Cluster::get_free_port() };
		$self->write_configuration($name);
	}
	return $self;
}

sub names { return qw(p1 p2) }
sub data_dir { my ($self, $name) = @_; return $self->{node}{$name}{data} }
sub log_file { my ($self, $name) = @_; return "$PostgreSQL::Test::Utils::log_path/$self->{prefix}_$name.log" }

sub write_configuration
{
	my ($self, $name) = @_;
	my $node = $self->{node}{$name};
	open(my $file, '>', "$self->{folder}/$name.yml") or die "could not write: $!";
	my $parameters = join("\n", map { "    $_: '$self->{parameters}{$_}'" } sort keys %{ $self->{parameters} // {} });
	# ttl must be at least 20, and at least loop_wait and twice retry_timeout.
	print $file <<"YAML";
scope: demo
name: $name
restapi:
  listen: 127.0.0.1:$node->{rest}
  connect_address: 127.0.0.1:$node->{rest}
etcd3:
$self->{etcd3}
bootstrap:
  dcs:
    ttl: @{[ $self->{ttl} // 20 ]}
    loop_wait: 1
    retry_timeout: @{[ $self->{retry_timeout} // 9 ]}
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      parameters:
        wal_log_hints: 'on'
        max_connections: 20
        shared_buffers: 16MB
  initdb:
  - auth: trust
  - no-sync
postgresql:
  listen: 127.0.0.1:$node->{port}
  connect_address: 127.0.0.1:$node->{port}
  data_dir: $node->{data}
  bin_dir: $self->{bindir}
  pgpass: $self->{folder}/$name.pgpass
  remove_data_directory_on_rewind_failure: true
  remove_data_directory_on_diverged_timelines: true
  authentication:
    superuser:
      username: $self->{user}
    replication:
      username: replicator
  parameters:
    unix_socket_directories: ''
    fsync: 'off'
$parameters
  basebackup:
  - checkpoint: fast
  - no-sync
  pg_hba:
  - host all all 127.0.0.1/32 trust
  - host replication all 127.0.0.1/32 trust
YAML
	close($file);
	return;
}

# ---------------------------------------------------------------------------
# Start and stop
# ---------------------------------------------------------------------------

# The input must not be a pipe.  A backend that waits for the standby when its postmaster dies goes on to
# read the standard input, and no new server can start until it has ended.
sub start
{
	my ($self, $name) = @_;
	$self->{node}{$name}{run} = IPC::Run::start([ "$self->{programs}/patroni", "$self->{folder}/$name.yml" ],
		'<', '/dev/null', '>>', $self->log_file($name), '2>&1');
	return;
}

sub postmaster_pid
{
	my ($self, $name) = @_;
	open(my $file, '<', "$self->{node}{$name}{data}/postmaster.pid") or return undef;
	my $pid = <$file>;
	return defined $pid && $pid =~ /^(\d+)/ ? $1 : undef;
}

# As if its machine had died: Patroni and its postmaster at once.
sub kill
{
	my ($self, $name) = @_;
	my $postmaster = $self->postmaster_pid($name);
	my $run = delete $self->{node}{$name}{run};
	$run->signal('KILL');
	CORE::kill('KILL', $postmaster) if $postmaster;
	$run->finish;
	return;
}

sub stop
{
	my ($self) = @_;
	$_->kill_kill(grace => 5) for values %{ delete $self->{writers} // {} };
	for my $name ($self->names)
	{
		my $node = $self->{node}{$name};
		my $run  = delete $node->{run};
		if ($run)
		{
			eval { $run->signal('TERM') };
			happens_within(60, sub { !$self->postmaster_pid($name) }, first_pause => 0.1);
			$run->kill_kill(grace => 5);
		}
		system("$self->{bindir}/pg_ctl", '-D', $node->{data}, '-m', 'immediate', '-s', 'stop') if $self->postmaster_pid($name);
	}
	return;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $!, $@);
	$self->stop;
	rmtree($self->{folder});
	return;
}

# ---------------------------------------------------------------------------
# Questions
# ---------------------------------------------------------------------------

# The output of patronictl
sub patronictl
{
	my ($self, @arguments) = @_;
	my $output = '';
	IPC::Run::run([ "$self->{programs}/patronictl", '-c', "$self->{folder}/p1.yml", @arguments ],
		'<', \undef, '>&', \$output, IPC::Run::timeout(LIMIT));
	return $output;
}

# What the Patroni of a node says of its cluster: name to {role, state, lag, timeline}, or undef.
sub view
{
	my ($self, $name) = @_;
	my $answer = $self->{http}->get("http://127.0.0.1:$self->{node}{$name}{rest}/cluster");
	my $told   = $answer->{success} && eval { decode_json($answer->{content}) };
	return $told ? { map { $_->{name} => $_ } @{ $told->{members} } } : undef;
}

# The same from the first one that answers
sub state
{
	my ($self) = @_;
	for my $name (grep { $self->{node}{$_}{run} } $self->names)
	{
		return $self->view($name) // next;
	}
	return {};
}

sub leads
{
	my ($self, $name) = @_;
	my $member = $self->state->{$name} // return 0;
	return $member->{role} eq 'leader' && $member->{state} eq 'running';
}

# Has it all that the primary acknowledges, so that it may take its place?
sub replicates
{
	my ($self, $name) = @_;
	my $state  = $self->state;
	my $member = $state->{$name} // return 0;
	my ($leader) = grep { $_->{role} eq 'leader' } values %$state;
	return
		 $leader
	  && $member->{role} eq 'sync_standby'
	  && $member->{state} =~ /^(?:running|streaming)$/
	  && ($member->{timeline} // 0) == ($leader->{timeline} // -1)
	  && ($self->value($name, 'SELECT count(*) FROM pg_stat_wal_receiver') // 0) == 1;
}

sub conninfo { return "host=127.0.0.1 port=$_[0]{node}{$_[1]}{port} dbname=postgres user=$_[0]{user} connect_timeout=120" }

# What a query gives on a node, undef if the node does not answer.
sub value
{
	my ($self, $name, $query) = @_;
	my ($status, $out) = Psql->of($self->conninfo($name), 'psql')->run($query, ON_ERROR_STOP => 1, timeout => 120);
	return defined $status && $status == 0 ? $out : undef;
}

# ---------------------------------------------------------------------------
# Writers
# ---------------------------------------------------------------------------

# Write to each node without a pause.  Only a primary takes it.  Two at a time would be found by
# lost_writes, because one of them loses what it has acknowledged.
sub start_writers
{
	my ($self) = @_;
	$self->value('p1', 'CREATE TABLE writes (id text PRIMARY KEY)');
	for my $name ($self->names)
	{
		my $insert = "SELECT pg_sleep(0.1) \\g /dev/null\nINSERT INTO writes VALUES ('$name ' || gen_random_uuid()) RETURNING id;";
		$self->{writers}{$name} = IPC::Run::start(
			[ 'sh', '-c', q{trap 'kill $!; exit' TERM; while :; do yes "$2" | psql -XqAt -d "$1" & wait; sleep 0.5; done}, 'sh', $self->conninfo($name), $insert ],
			'<', \undef, '>>', "$self->{folder}/$name.writes", '2>', '/dev/null');
	}
	return;
}

sub acknowledged_writes
{
	my ($self) = @_;
	return map { split(/\n/, slurp_file("$self->{folder}/$_.writes")) } $self->names;
}

# End them.  Returns how many writes were acknowledged, and those of them that a node does not have.
sub lost_writes
{
	my ($self, $name) = @_;
	$_->kill_kill(grace => 5) for values %{ delete $self->{writers} // {} };
	my @acknowledged = $self->acknowledged_writes;
	my %there = map { $_ => 1 } split(/\n/, $self->value($name, 'SELECT id FROM writes') // '');
	return (scalar(@acknowledged), grep { !$there{$_} } @acknowledged);
}

# ---------------------------------------------------------------------------
# Tests
# ---------------------------------------------------------------------------

# Wait for a condition, as a test.  If it does not come true, the file ends.
sub await
{
	my ($self, $what, $condition) = @_;
	my $started = time();
	my $done = happens_within(LIMIT, $condition, first_pause => 0.5);
	local $Test::Builder::Level = $Test::Builder::Level + 1;
	if (!ok($done, $what))
	{
		$self->explain_state;
		done_testing();
		exit(1);
	}
	note(sprintf('%s: %.1f s', $what, time() - $started));
	return;
}

# Each Patroni follows the store by a watch, and patronictl reads it.  So if their views differ, the
# fault is ours.
sub explain_state
{
	my ($self) = @_;
	my $listed = $self->patronictl(qw(list --format json demo));
	my ($members) = $listed =~ /^(\[.*\])$/m;
	diag('the store has: ', $members ? describe(map { [ @$_{qw(Member Role State TL)} ] } @{ decode_json($members) }) : $listed =~ /(.*)$/);
	for my $name ($self->names)
	{
		my $view = $self->view($name);
		diag("$name sees: ", $view ? describe(map { [ @{ $view->{$_} }{qw(name role state timeline)} ] } sort keys %$view) : 'no answer');
	}
	for my $name ($self->names)
	{
		diag("$name: $_") for last_messages($self->log_file($name));
	}
	return;
}

sub describe
{
	my (@members) = @_;
	return join('; ', map { sprintf('%s %s, %s, timeline %s', map { $_ // '?' } @$_) } @members);
}

# The last errors of Patroni and PostgreSQL in a log, and its last other messages.  Those that differ
# only in numbers count as one.
sub last_messages
{
	my ($file) = @_;
	my (%count, %latest);
	my @lines = grep { /^\d{4}-/ && !/STATEMENT:|Lock owner:|in a read-only transaction/ } split(/\n/, -e $file ? slurp_file($file) : '');
	for my $i (0 .. $#lines)
	{
		my $kind = $lines[$i] =~ s/\b(?:0x)?[\dA-Fa-f]*\d[\dA-Fa-f]*//gr;
		$count{$kind}++;
		$latest{$kind} = $i;
	}
	my @kinds = sort { $latest{$a} <=> $latest{$b} } keys %latest;
	my $error = qr/ERROR|FATAL|PANIC|CRITICAL/;
	my @shown = (tail(3, grep { /$error/ } @kinds), tail(3, grep { !/$error/ } @kinds));
	return map { "$count{$_} x " . substr($lines[ $latest{$_} ], length('YYYY-MM-DD ')) } sort { $latest{$a} <=> $latest{$b} } @shown;
}

# A row written on one node comes to the other.  Returns the number of rows.
sub rows_arrive
{
	my ($self, $from, $to) = @_;
	ok(defined $self->value($from, 'INSERT INTO rows SELECT coalesce(max(n), 0) + 1 FROM rows'), "$from takes writes")
	  or return;
	my $rows = $self->value($from, 'SELECT count(*) FROM rows');
	$self->await("a row of $from comes to $to", sub { ($self->value($to, 'SELECT count(*) FROM rows') // -1) == $rows });
	return $rows;
}

1;
