# Launched - "pg_quorum etcd" on a host of the test bed.
#
#   my @members = map { Launched->start($_, [ Launched::cluster_flags($_, \@hosts) ]) } @hosts;
#   $_->await_ready for @members;
#   $members[0]->etcdctl(qw(put a b));
#   my $status = $members[0]->stop;
#
# A member is a Hosts::Job, whose output is its log.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Launched.pm

package Launched;

use strict;
use warnings;
use parent 'Hosts::Job';
use Carp;
use EtcdProcess 'member_flags';
use Hosts::Member;
use Timeout 'wait_until';

use constant DATA_DIR => '/var/lib/etcd';

# The flags of etcd's guide for a member of a cluster, which has the name of its host.
#
#   peer, client   the scheme of these URLs (http)
sub cluster_flags
{
	my ($host, $hosts, %scheme) = @_;
	my $peer_url = sub { ($scheme{peer} // 'http') . '://' . $_[0]->address . ':2380' };
	my $client_url = ($scheme{client} // 'http') . '://' . $host->address . ':2379';
	my @flags = member_flags(
		name => $host->name,
		data_dir => DATA_DIR,
		client_url => $client_url,
		listen_client_urls => "$client_url,http://127.0.0.1:2379",
		peer_url => $peer_url->($host),
		cluster => [ map { ($_->name => $peer_url->($_)) } @$hosts ]);
	return (@flags, '--initial-cluster-token' => 'etcd-cluster-1');
}

# Start it, and return at once.
#
#   user, env   as for a command of the host
#   command     the words before the flags (pg_quorum etcd)
sub start
{
	my ($class, $host, $flags, %args) = @_;
	my $self = $host->start(
		[ @{ $args{command} // [qw(pg_quorum etcd)] }, @$flags ], %args,
		merge => 1,
		stdin => '',
		env => { PG_QUORUM_BIN => Hosts::Member::bin(), %{ $args{env} // {} } });
	@$self{qw(host flags args)} = ($host, $flags, \%args);
	return bless $self, $class;
}

# Start another one like it, with further flags.
sub again
{
	my ($self, @flags) = @_;
	return Launched->start($self->{host}, [ @{ $self->{flags} }, @flags ], %{ $self->{args} });
}

sub host { my ($self) = @_; return $self->{host} }

# Dies if it ends before.  Returns the member.
sub await_ready
{
	my ($self) = @_;
	$self->hear(qr/ready to serve client requests/, 180)
	  or croak $self->host->name . ' has not become ready';
	return $self;
}

# Wait for its end; returns "STATUS: LOG".
sub outcome { my ($self) = @_; return $self->finish(180) . ': ' . $self->output }

# The output of Debian's etcdctl on the host, by default for 127.0.0.1:2379; undef if it fails
sub try_etcdctl
{
	my ($self, @arguments) = @_;
	(my $status, my $output, $self->{complaint}) =
	  $self->host->run([ qw(etcdctl --dial-timeout=60s --command-timeout=60s), @arguments ],
		env => { ETCDCTL_API => 3 });
	return $status == 0 ? $output : undef;
}

# The same, but dies if it fails
sub etcdctl
{
	my ($self, @arguments) = @_;
	return $self->try_etcdctl(@arguments) // croak "etcdctl @arguments: $self->{complaint}";
}

# The same for a command that can be repeated: on a busy machine, any call can time out
sub insist
{
	my ($self, @arguments) = @_;
	my $output;
	wait_until("etcdctl @arguments",
		sub { defined($output = $self->try_etcdctl(@arguments)) || !$self->is_running }, 180);
	return $output // croak "etcdctl @arguments: $self->{complaint}";
}

# The result of SQL, if it is the only member on its host
sub sql { my ($self, $sql) = @_; return $self->host->pg_quorum(qw(psql -X -q -A -t -c), $sql) }

1;
