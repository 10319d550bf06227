# Takeover - three members of etcd on hosts, and the steps of docs/etcd/replace.md.
#
#   my $store = Takeover->new($bed, $etcd);    # this program runs on n1 to n3
#   $store->stop;
#   $store->start_pg_quorum;
#   $store->go_back($etcdutl);
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Takeover.pm

package Takeover;

use strict;
use warnings;
use Launched;

sub new
{
	my ($class, $bed, $etcd) = @_;
	my $self = bless { etcd => $etcd, hosts => [ map { $bed->add("n$_") } 1 .. 3 ] }, $class;
	$self->start_etcd;
	return $self;
}

sub hosts { my ($self) = @_; return @{ $self->{hosts} } }
sub members { my ($self) = @_; return @{ $self->{members} } }

sub endpoints
{
	my ($self) = @_;
	return map { $_->address . ':2379' } $self->hosts;
}

sub launch
{
	my ($self, $command, @flags) = @_;
	$self->{members} = [
		map {
			Launched->start(
				$_,
				[ Launched::cluster_flags($_, $self->{hosts}), @flags ],
				command => $command)
		} $self->hosts
	];
	return;
}

sub await_ready { my ($self) = @_; $_->await_ready for $self->members; return }

# Each call of etcdctl checks a password, which is costly by default.
sub start_etcd
{
	my ($self) = @_;
	$self->launch([ $self->{etcd} ], '--bcrypt-cost' => 4);
	return $self->await_ready;
}

sub start_pg_quorum
{
	my ($self, @flags) = @_;
	$self->launch([qw(pg_quorum etcd)], @flags);
	return $self->await_ready;
}

# Stop all members at once, or with in_turn one after the other
sub stop
{
	my ($self, %how) = @_;
	$how{in_turn} ? $_->stop($how{signal}) : $_->signal($how{signal} // 'TERM') for $self->members;
	$_->finish(180) for $self->members;
	return;
}

# The names, times and checksums of etcd's files
sub etcd_files
{
	my ($self) = @_;
	my $list = 'cd '
	  . Launched::DATA_DIR
	  . q{/member && find . -type d -exec test -d {}/.touch \; -prune -o -type f ! -name pg_quorum -printf '%p %m %u %T@\n' -exec cksum {} \; | sed 's/[.]old-1//' | sort};
	return join("\n", map { $_->must($list) } $self->hosts);
}

sub go_back
{
	my ($self, $etcdutl) = @_;
	my ($first) = $self->hosts;
	$self->stop;
	$self->start_pg_quorum('--listen-client-urls' => 'http://127.0.0.1:12379');
	$first->pg_quorum(qw(backup /srv/store.snapshot));
	my $snapshot = $first->read_file('/srv/store.snapshot');
	$self->stop;
	for my $host ($self->hosts)
	{
		my %flag = Launched::cluster_flags($host, $self->{hosts});
		$host->write_file('/srv/store.snapshot', $snapshot);
		$host->must([ 'mv', Launched::DATA_DIR, Launched::DATA_DIR . '.old' ]);
		$host->must(
			[
				$etcdutl,
				qw(snapshot restore /srv/store.snapshot --initial-cluster-token etcd-cluster-2),
				%flag{qw(--data-dir --name --initial-advertise-peer-urls --initial-cluster)}
			]);
	}
	return $self->start_etcd;
}

1;
