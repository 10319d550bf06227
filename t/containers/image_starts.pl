# Each way to start the image, in Docker and Podman, for root and for an arbitrary user, on a
# read-only root.  Each member takes a write, stops with 0, and has the write in a new container.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_starts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Container;
use Containers::Engine qw(docker image on_host try_docker);
use Test::More;
use Timeout 'eventually';

my $image = image('present');
my %user = (
	root => [],
	'an arbitrary user' => [qw(--user 12345:54321 --cap-drop ALL --security-opt no-new-privileges)]
);

# For each kind of client, the lines of the shell that write and read a key
my %client = (
	etcdctl => [ '/usr/local/bin/etcdctl put a b', 'etcdctl get a --print-value-only' ],
	psql => [ map { qq{psql -U postgres -Atc "SELECT quorum.$_"} } "put('a', 'b')", "get('a')" ],
	command => [
		map { qq{pg_quorum status >/dev/null && pg_quorum psql -Atc "SELECT quorum.$_"} }
		  "put('a', 'b')",
		"get('a')"
	]);

my @etcd_folder = qw(--volume /srv/test/etcd:/data);
my @volumes = map { ('--volume', $_) }
  qw(member:/etc/pg_quorum settings:/etc/postgresql data:/var/lib/postgresql);
my @starts = (
	[ etcdctl => @etcd_folder, $image, qw(/usr/local/bin/etcd --data-dir /data) ],
	[ etcdctl => @etcd_folder, qw(--env ETCD_DATA_DIR=/data), $image ],
	[ psql => qw(--volume data:/var/lib/postgresql --env POSTGRES_PASSWORD=secret), $image ],
	[ command => @volumes, qw(--hostname n1), $image, 'create' ],
	[ command => qw(--volume data:/var/lib/pg_quorum --hostname n1), $image, 'create' ]);

sub remove_volumes
{
	docker(qw(volume rm), $_) for split(' ', docker(qw(volume ls --quiet)));
	return;
}

sub try_start
{
	my ($who, $kind, @words) = @_;
	my ($write, $read) = @{ $client{$kind} };
	my @line = ('--read-only', @{ $user{$who} }, @words);
	note("run @line");

	# As for etcd, the user must be able to write in the folder.
	on_host(qw(sh -c), 'rm -rf etcd && install -d -m 700 -o 12345 etcd');
	my $first = Containers::Container->start('one', @line);
	eventually("as $who, \"@words\" takes a write", sub { ($first->run($write))[0] == 0 })
	  or diag($first->output);
	docker(qw(stop --time 120), $first->name);
	is($first->fact('State.ExitCode'), 0, 'it stops with 0');
	$first->remove;

	my $second = Containers::Container->start('one', @line);
	eventually('a new container has the write', sub { ($second->run($read))[1] eq "b\n" })
	  or diag($second->output);
	$second->remove;
	remove_volumes();
	return;
}

sub try_join
{
	my ($who) = @_;
	my ($write, $read) = @{ $client{command} };
	my @shared = (@{ $user{$who} }, qw(--read-only --network two --volume token:/run/pg_quorum));
	my $n1 = Containers::Container->start('n1', @shared, qw(--hostname n1), $image, 'create');
	my $n2 = Containers::Container->start('n2', @shared, qw(--hostname n2), $image, qw(join n1));
	eventually("as $who, a member joins", sub { ($n2->run($write))[0] == 0 }) or diag($n2->output);
	is(($n1->run($read))[1], "b\n", 'the first has its write');
	$n2->must('pg_quorum restart && pg_quorum backup /dev/shm/backup');
	$_->remove for $n1, $n2;
	remove_volumes();
	return;
}

sub ending { my (@words) = @_; return join(' ', try_docker(qw(run --rm), @words)) }

for my $engine (qw(docker podman))
{
	Containers::Engine::start_engine($engine, 'present');
	like(ending($image, qw(pg_quorum --version)), qr/^0 pg_quorum \d/, "$engine runs any command");
	like(ending($image, qw(sh -c), 'exit 7'), qr/^7 /, 'and has its status');
	like(ending($image, 'nothing'), qr/^2 .*no command "nothing"/, 'an unknown one is named');
	like(ending($image), qr/^2 .*POSTGRES_PASSWORD/, 'there is no built-in password');
	like(
		ending(qw(--env ETCD_NAME=a --env POSTGRES_PASSWORD=b), $image),
		qr/^2 .*both etcd and postgres/,
		'variables of both kinds need a command');

	docker(qw(network create two));
	for my $who (sort keys %user)
	{
		try_start($who, @$_) for @starts;
		try_join($who);
	}
}
done_testing();
