# Bench::Etcd - a cluster of three etcd members, with TLS between them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Etcd.pm

package Bench::Etcd;

use strict;
use warnings;
use parent 'Bench::Cluster';
use Bench::Common qw(spawn stop_child capture last_line wait_until);
use EtcdProcess 'member_flags';
use HTTP::Tiny;
use POSIX ':sys_wait_h';
use Time::HiRes qw(sleep);

sub new
{
	my ($class, %args) = @_;
	my $self = bless {
		dir   => $args{dir},
		port  => $args{port},
		program => $args{program},
		quota => $args{quota},
		flags => $args{flags} // [],
		pids  => [],
		http  => HTTP::Tiny->new(timeout => 20) }, $class;
	return $self;
}

sub name { return 'etcd' }

sub version
{
	my ($self) = @_;
	my ($line) = capture($self->{program}, '--version') =~ /etcd Version: (\S+)/;
	die "$self->{program} is not an etcd\n" unless $line;
	return $line;
}

sub client_port { return $_[0]{port} + 2 * ($_[1] - 1) }
sub peer_port   { return $_[0]{port} + 2 * ($_[1] - 1) + 1 }

sub start
{
	my ($self) = @_;
	my @cluster = map { ("m$_" => "https://127.0.0.1:" . $self->peer_port($_)) } 1 .. 3;
	for my $i (1 .. 3)
	{
		my $client = "http://127.0.0.1:" . $self->client_port($i);
		my $peer   = "https://127.0.0.1:" . $self->peer_port($i);
		push @{ $self->{pids} },
		  spawn(
			"$self->{dir}/m$i.log", $self->{program},
			member_flags(name => "m$i", data_dir => "$self->{dir}/m$i", client_url => $client, peer_url => $peer, cluster => \@cluster),
			'--peer-auto-tls',
			($self->{quota} ? ('--quota-backend-bytes', $self->{quota}) : ()),
			@{ $self->{flags} },
			'--logger', 'zap', '--log-level', 'error');
	}
	my $failure;
	wait_until(30, 'the election of an etcd leader', sub { ($failure = $self->failure) || $self->leader });
	die $failure if $failure;
	return;
}

# Why a member has ended; undef if all of them run.
sub failure
{
	my ($self) = @_;
	for my $i (1 .. 3)
	{
		next if waitpid($self->{pids}[ $i - 1 ], WNOHANG) == 0;
		my $line = last_line("$self->{dir}/m$i.log");
		return "etcd's member m$i has ended: " . ($line =~ /"error":"([^"]*)/ ? $1 : $line) . "\n";
	}
	return undef;
}

sub stop
{
	my ($self) = @_;
	stop_child($_) for @{ $self->{pids} };
	$self->{pids} = [];
	return;
}

sub pids { my ($self) = @_; return map { ($_ => $self->{pids}[ $_ - 1 ]) } 1 .. 3 }

# etcd commits its backend every 100 ms.
sub flush { sleep(0.25); return }

sub checkpoints { return 0 }

# The number of the leader, 0 if there is none.
sub leader
{
	my ($self) = @_;
	for my $i (1 .. 3)
	{
		my $status = $self->post($i, 'maintenance/status', {});
		return $i if $status->{leader} && $status->{leader} eq $status->{header}{member_id};
	}
	return 0;
}

1;
