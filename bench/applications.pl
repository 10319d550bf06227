# applications.pl - measure what applications do in SQL; called by bench/applications.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/applications.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(median spawn stop_child wait_until KEY_BASE);
use Bench::Etcd;
use Bench::Quorum;
use Getopt::Long;
use IO::Socket::INET;
use List::Util qw(max sum);

my %option = (rounds => 3, seconds => 3, clients => '1,16', keys => 1_000_000, port => 5601);
GetOptions(\%option, 'rounds=i', 'seconds=f', 'clients=s', 'keys=i', 'port=i', 'only=s', 'dir=s', 'bin=s', 'etcd=s') or exit 2;
my @clients = split(/,/, $option{clients});
$| = 1;

sub is_wanted { my ($title) = @_; return !defined $option{only} || index($title, $option{only}) >= 0 }
sub folder { my ($name) = @_; mkdir("$option{dir}/$name"); return "$option{dir}/$name" }

my $etcd = Bench::Etcd->new(
	dir        => folder('etcd'),
	port       => $option{port} + 10,
	program    => $option{etcd});
my $cluster = Bench::Quorum->new(dir => folder('members'), port => $option{port}, bin => $option{bin},
	options => [ Bench::Quorum::room_for(120 + 2 * max(@clients)) ]);
$etcd->start;
$cluster->start;
my $leader = $cluster->leader;
my $leader_port = $cluster->port($leader);

# The proxy and the pooler lead to the leader, as the direct calls do.
my $proxy = $cluster->start_proxy(folder('proxy'), $option{port} + 5, $leader);

my $pooler_port = $option{port} + 6;
my ($pgbouncer) = grep { -x } qw(/usr/sbin/pgbouncer /usr/bin/pgbouncer);
if ($pgbouncer)
{
	my $folder = folder('pooler');
	open(my $ini, '>', "$folder/pgbouncer.ini") or die "pgbouncer.ini: $!\n";
	print $ini <<"INI";
[databases]
postgres = host=127.0.0.1 port=$leader_port user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $pooler_port
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 16
max_client_conn = 500
INI
	close($ini);
	spawn("$folder/log", $pgbouncer, "$folder/pgbouncer.ini");
	wait_until(20, 'the pooler', sub { IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $pooler_port) });
}

# The same keys in the store and in an ordinary table, and a table of the application.
print "loading $option{keys} keys\n";
$cluster->load_keys($option{keys}, 0, 4);
$cluster->load_table($leader, $option{keys});
my $items = <<"SQL";
CREATE TABLE items AS SELECT i AS id, (${\KEY_BASE} + i * 7919::bigint % $option{keys})::text AS key
  FROM generate_series(1, 100000) i;
ALTER TABLE items ADD PRIMARY KEY (id);
SQL
for my $sql ($items, 'VACUUM ANALYZE items')
{
	$cluster->sql($leader, $sql);
	$proxy->sql(1, $sql);
}
# What the loading has left to write would slow down the first rows.
$cluster->sql($_, 'CHECKPOINT') for 1 .. 3;
# The tables are on this member, but a busy disk may have cost it the leadership.
$cluster->sql($leader, "SELECT quorum.move_leader('m$leader')");

sub join_with
{
	my ($relation) = @_;
	return "\\set first random(1, 99000)\nSELECT count(r.value) FROM items i JOIN $relation r ON r.key = i.key"
	  . " WHERE i.id BETWEEN :first AND :first + 999;\n";
}

my $read_by_list = <<'SQL';
\set first random(1, 99000)
SELECT count(value) FROM quorum.keys WHERE key = ANY (ARRAY(SELECT key FROM items WHERE id BETWEEN :first AND :first + 999));
SQL
my $acquire = <<'SQL';
SELECT quorum.acquire('lock/' || :client_id, 'me') AS token \gset
SELECT quorum.release('lock/' || :client_id, :token);
SQL
my $renew = <<'SQL';
\if :token = 0
SELECT quorum.acquire('renewed/' || :client_id, 'me', ttl => '1 hour') AS token \gset
\endif
SELECT quorum.renew('renewed/' || :client_id, :token);
SQL
my $ten_puts = "SELECT count(quorum.put(:client_id || '/' || i, repeat('x', 256))) FROM generate_series(1, 10) i;\n";
my $get = '\set k random(' . KEY_BASE . ', ' . (KEY_BASE + $option{keys} - 1) . ")\nSELECT quorum.get(:k::text);\n";

# PgBouncer does not pass on prepared statements before version 1.21.
my %pooled = (port => $pooler_port, protocol => 'extended');
my %proxied = (port => $proxy->port(1));
my @groups = (
	[ 'a lock is taken and given up',
		[ 'acquire, release', $cluster, $acquire ],
		[ 'acquire, release, through PgBouncer', $cluster, $acquire, %pooled ],
		[ 'lock, unlock (of a session)', $cluster, "SELECT quorum.lock('locked/' || :client_id);\nSELECT quorum.unlock('locked/' || :client_id);\n" ],
		[ 'advisory lock of one server', $cluster, "SELECT pg_advisory_lock(:client_id);\nSELECT pg_advisory_unlock(:client_id);\n" ],
		[ 'etcd: Lock, Unlock', $etcd, 'lock' ] ],
	[ 'a lock is renewed',
		[ 'renew', $cluster, $renew, variables => { token => 0 } ],
		[ 'renew, through PgBouncer', $cluster, $renew, variables => { token => 0 }, %pooled ],
		[ 'etcd: LeaseKeepAlive', $etcd, 'keepalive' ] ],
	[ 'ten writes',
		[ 'commit_mode = on_commit', $cluster, $ten_puts ],
		[ 'commit_mode = immediate', $cluster, $ten_puts, settings => ['pg_quorum.commit_mode=immediate'] ],
		[ 'etcd: one Txn', $etcd, 'ten_puts' ] ],
	[ 'a thousand rows of a table are joined',
		[ 'with quorum.keys', $cluster, join_with('quorum.keys') ],
		[ 'with an ordinary table', $cluster, join_with('plain') ],
		[ 'on a proxy', $cluster, join_with('quorum.keys'), %proxied ],
		[ 'on a proxy, as a list of keys', $cluster, $read_by_list, %proxied ] ],
	[ 'a key is read',
		[ 'on the member', $cluster, $get ],
		[ 'through a proxy', $cluster, $get, %proxied ],
		[ 'through PgBouncer', $cluster, $get, %pooled ],
		[ 'SELECT 1 on the member', $cluster, "SELECT 1;\n" ] ]);

# Subscribers that confirm each change of a key, and a publisher that waits for them.
my $subscriber = <<'SQL';
\if :seen = 0
SELECT quorum.revision() AS seen \gset
SELECT quorum.confirm('topic', :member || '-' || :client_id, :seen);
\endif
SELECT coalesce(max(mod_revision), :seen) AS seen FROM quorum.wait('published', since => :seen, timeout => '5s') \gset
SELECT quorum.confirm('topic', :member || '-' || :client_id, :seen);
SQL
my $publisher = <<'SQL';
SELECT quorum.put('published', 'news') AS revision \gset
SELECT count(*) FROM quorum.wait_confirmed('topic', :revision);
SQL

# The publisher is on the leader.  $subscribers has their number for each member.
sub measure_publisher
{
	my ($subscribers, %how) = @_;
	my $script = "$option{dir}/subscriber.sql";
	open(my $out, '>', $script) or die "$script: $!\n";
	print $out $subscriber;
	close($out);
	$cluster->sql($leader, "SELECT quorum.delete('topic/', prefix => true)");
	my @pids = map {
		spawn("$option{dir}/subscriber$_.log", "$option{bin}/pgbench", '-n', '-M', 'prepared', '-f', $script, '-D', 'seen=0', '-D', "member=$_",
			'-c', $subscribers->{$_}, '-j', 2, '-T', 600, '-h', '127.0.0.1', '-p', $cluster->port($_), '-U', 'postgres', 'postgres')
	} keys %$subscribers;
	wait_until(60, 'the subscribers', sub { $cluster->sql($leader, "SELECT quorum.count('topic/', prefix => true)") == sum(values %$subscribers) });
	my @results = map { $cluster->run($publisher, 1, $option{seconds}, %how) } 1 .. $option{rounds};
	stop_child($_) for @pids;
	$cluster->sql($_, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = 'pgbench'") for 1 .. 3;
	return @results;
}

sub print_medians
{
	my ($name, $clients, @results) = @_;
	printf "  %-38s %8d %11.0f %7.2f ms %7.2f ms %6.0f us\n", $name, $clients,
	  map { my $what = $_; median(map { $_->{$what} } @results) } qw(ops p50 p99 cpu);
	return;
}

printf "%-40s %8s %11s %10s %10s %9s\n", '', 'clients', 'per second', 'p50', 'p99', 'CPU';
for my $group (@groups)
{
	my ($title, @rows) = @$group;
	next unless is_wanted($title);
	print "$title\n";
	for my $clients (@clients)
	{
		my %results;
		for my $row ((@rows) x $option{rounds})
		{
			my ($name, $side, $workload, %how) = @$row;
			next if ($how{port} // 0) == $pooler_port && !$pgbouncer;
			push @{ $results{$name} }, $side == $etcd
			  ? $etcd->measure(workload => $workload, clients => $clients, seconds => $option{seconds})
			  : $cluster->run($workload, $clients, $option{seconds}, %how);
		}
		print_medians($_, $clients, @{ $results{$_} }) for grep { $results{$_} } map { $_->[0] } @rows;
	}
}
exit 0 unless is_wanted('a change is confirmed');
print "a change is confirmed by 100 subscribers\n";
print_medians('five changes a second', 1, measure_publisher({ $leader => 100 }, rate => 5));
print_medians('the same, subscribers on all members', 1, measure_publisher({ 1 => 34, 2 => 33, 3 => 33 }, rate => 5));
print_medians('changes without a pause', 1, measure_publisher({ $leader => 100 }));
