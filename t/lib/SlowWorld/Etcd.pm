# SlowWorld::Etcd - three members of etcd as a control, with the methods of SlowWorld::Quorum.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Etcd.pm

package SlowWorld::Etcd;

use strict;
use warnings;
use Launched;

sub new
{
	my ($class, $program, @hosts) = @_;
	my $self = bless { program => $program, hosts => \@hosts, jobs => [] }, $class;
	for my $host (@hosts)
	{
		$host->must([ qw(install -d -m 700 -o postgres), Launched::DATA_DIR ]);
		$self->start($host);
	}
	return $self;
}

sub authority { return 'plain' }

sub peer_port { return 2380 }

sub start
{
	my ($self, $host) = @_;
	my @flags = Launched::cluster_flags($host, $self->{hosts}, peer => 'https');
	push @{ $self->{jobs} },
	  Launched->start(
		$host, [ @flags, qw(--peer-auto-tls --pre-vote --logger=zap) ],
		command => [ $self->{program} ],
		user => 'postgres');
	return;
}

sub logs
{
	my ($self) = @_;
	return join('', map { $_->output } @{ $self->{jobs} });
}

sub snapshots { my ($self) = @_; return scalar(() = $self->logs =~ /"sending database snapshot"/g) }

sub crashes { my ($self) = @_; return $self->logs =~ /^panic:.*/mg }

1;
