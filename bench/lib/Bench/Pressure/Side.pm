# Bench::Pressure::Side - three members of etcd or of pg_quorum, and their clients.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Side.pm

package Bench::Pressure::Side;

use strict;
use warnings;
use Bench::Common qw(tool wait_until);
use Bench::OnHosts::Etcd;
use Bench::OnHosts::Quorum;
use Bench::Pressure::Host;
use Bench::Usage;
use Hosts::Job;

# Members are at rest if together they use less than this share of a core.
use constant AT_REST => 0.1;

use constant { PASSWORD => 'only-for-this-benchmark', ERRORS => '/var/log/clients.log' };

# Each member is made and started in a control group with these options.
sub start
{
	my ($class, $bed, $product, $group, %option) = @_;
	my $is_etcd = $product eq 'etcd';
	for my $name ($is_etcd ? qw(e1 e2 e3) : qw(n1 n2 n3))
	{
		$bed->add($name, class => 'Bench::Pressure::Host', group => $group);
	}
	my $cluster =
	  $is_etcd
	  ? Bench::OnHosts::Etcd->start($bed, $option{etcd})
	  : Bench::OnHosts::Quorum->start($bed);
	$cluster->settle;
	return bless { bed => $bed, product => $product, cluster => $cluster, option => \%option },
	  $class;
}

sub bed { my ($self) = @_; return $self->{bed} }
sub product { my ($self) = @_; return $self->{product} }
sub cluster { my ($self) = @_; return $self->{cluster} }
sub option { my ($self, $name) = @_; return $self->{option}{$name} }
sub leader { my ($self) = @_; return ($self->cluster->settle)[1] }

sub usage
{
	my ($self) = @_;
	return Bench::Usage->new(map { ($_ => 'member') } $self->cluster->servers);
}

# Start a command in the network of a host, but outside of its control group.
sub start_beside
{
	my ($host, @command) = @_;
	return $host->from_here(sub { Hosts::Job->new(\@command) });
}

sub finish
{
	my ($self, $job) = @_;
	return if $job->finish(1800) == 0;
	my $reason = (split(/\n/, $job->errors))[-1] // 'no reason';
	die "a client of $self->{product} has failed: $reason\n";
}

# Write keys of 16 digits, each far from the one before, and wait until the members are at rest.
sub fill
{
	my ($self, $keys, $bytes) = @_;
	my @command = (tool('grpcload'), qw(--workload fill_scattered --clients 16));
	push @command, '--port', Bench::OnHosts::PORT, '--keys', $keys, '--size', $bytes;
	$self->finish(start_beside($self->leader, @command));
	return $self->await_rest;
}

sub await_rest
{
	my ($self) = @_;
	my $usage = $self->usage;
	my $from = $usage->sample_now;
	wait_until(
		300,
		"the rest of $self->{product}",
		sub {
			my ($began, $now) = ($from, $usage->sample_now);
			$from = $now;
			return $now - $began > 0.05
			  && $usage->between($began, $now) < AT_REST * ($now - $began);
		});
	return;
}

sub has_sql { my ($self) = @_; return $self->product eq 'pg_quorum' }

# Close the cluster as "create" leaves it, or open it.  etcd stays open: names give its clients nothing.
sub require_names
{
	my ($self, $has_names) = @_;
	return if !$self->has_sql;
	$self->leader->sql($has_names ? 'SELECT quorum.auth_close()' : 'SELECT quorum.auth_disable()');
	return;
}

sub add_role
{
	my ($self, $name) = @_;
	return if $self->{roles}{$name}++;
	$self->leader->must([ qw(pg_quorum role), $name, '--password' ], stdin => PASSWORD . "\n");
	for my $host ($self->cluster->hosts)
	{
		wait_until(
			120,
			"the role $name",
			sub { $host->sql("SELECT 1 FROM pg_roles WHERE rolname = '$name'") });
	}
	return;
}

# The flags with which an application calls the member on a host.  All without a name share a role in SQL.
sub access
{
	my ($self, $host, $name) = @_;
	return if !$self->has_sql;
	my $role = $name // 'everybody';
	$self->add_role($role);
	my $conninfo = join(' ',
		'host=127.0.0.1 dbname=postgres sslmode=require',
		"port=${\$host->port} user=$role password=${\PASSWORD}",
		"options='-c pg_quorum.require_leader=always'");
	return (sql => $conninfo, defined $name ? (user => "$name:" . PASSWORD) : ());
}

# Start a client of tools/pressure on a host, by default for the member there.  Returns its job
# when it is ready.  It begins with a line of input.  A flag with a list of values is repeated.
sub client
{
	my ($self, $host, $role, %flag) = @_;
	$flag{url} //= 'http://' . Bench::OnHosts::ENDPOINT;
	my @flags;
	for my $name (sort keys %flag)
	{
		push @flags, map { "-$name=$_" } ref $flag{$name} ? @{ $flag{$name} } : $flag{$name};
	}
	my $job = start_beside($host, $self->option('clients'), "-role=$role", @flags);
	$self->await($job, 'ready');
	return $job;
}

# Wait until a client prints this word.
sub await
{
	my ($self, $job, $word) = @_;
	$job->hear(qr/^$word$/m, 300) or $self->finish($job);
	return;
}

# Let a client go on until then.
sub advance
{
	my ($self, $job, $word) = @_;
	$job->send_line('go on');
	return $self->await($job, $word);
}

sub is_done { my ($job) = @_; return !$job->is_running || $job->output =~ /^done$/m }

# End a client.  Returns the names and values of its figures, and keeps its errors among the logs.
sub figures
{
	my ($self, $job) = @_;
	$self->finish($job);
	($self->cluster->hosts)[0]->append_file(ERRORS, $job->errors);
	return $job->output =~ /^figure (.*)\t(.*)$/mg;
}

sub errors { my ($self) = @_; return ($self->cluster->hosts)[0]->read_file(ERRORS) }

1;
