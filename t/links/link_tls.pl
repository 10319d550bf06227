# The raft workers' own TLS session on a link: it is used, it hides and protects the messages, and
# links work where it is not possible.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/link_tls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Open2;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

# With two members, every write needs the links in both directions.  Those to n2 pass the middlebox.
my $cluster = QuorumCluster->new('tls', members => 2, conf => "pg_quorum.request_timeout = '120s'");
my $capture = PostgreSQL::Test::Utils::tempdir() . '/capture';
my $middlebox = open2(my $answers, my $commands, "$FindBin::RealBin/../../test/tools/middlebox",
	$cluster->port(2), $cluster->tls_folder, $capture);
chomp($cluster->{address}{2} = readline($answers));
$cluster->start;

my $sessions =
  "FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/%' AND query LIKE 'CALL%'";
my @workers = map { $cluster->worker_pid($_, 'pg_quorum raft') } 1, 2;

sub set_mode
{
	my ($mode) = @_;
	print {$commands} "$mode\n";
	$commands->flush;
	readline($answers) eq "ok\n" or BAIL_OUT('the middlebox is gone');
	return;
}

sub log_of { my ($i) = @_; return slurp_file($cluster->node($i)->logfile) }

sub sockets_of
{
	my ($pid) = @_;
	return grep { defined && /^socket:/ } map { readlink } glob("/proc/$pid/fd/*");
}

# How many of the other member's connections has the worker of n$i itself, and how many are there?
sub direct
{
	my ($i) = @_;
	my %tcp = map { ('socket:[' . (split)[9] . ']' => 1) } split(/\n/, slurp_file('/proc/net/tcp'));
	my %own = map { $_ => 1 } grep { $tcp{$_} } sockets_of($workers[ $i - 1 ]);
	my @pids = split(/\n/, $cluster->sql($i, "SELECT pid $sessions"));
	my @direct = grep {
		scalar(grep { $own{$_} } sockets_of($_))
	} @pids;
	return @direct . ' of ' . @pids;
}

sub becomes_direct
{
	my ($i, $expected, $name) = @_;
	return ok($cluster->wait_until($name, sub { direct($i) eq $expected }), $name)
	  || diag(direct($i));
}

# A value goes from n1 to n2, whoever leads.  A write whose link breaks can fail.
sub arrives
{
	my ($word, $times) = @_;
	return $cluster->wait_until(
		"$word on n2",
		sub {
			$cluster->try_sql(1,
				"SET statement_timeout = '10s'; SELECT quorum.put('k', repeat('$word', $times))")
			  && ($cluster->try_sql(2, "SELECT quorum.get('k') = repeat('$word', $times)") // '')
			  eq 't';
		},
		180);
}

becomes_direct($_, '2 of 2', "the worker of n$_ reads the sockets") for 1, 2;
ok(arrives('hidden', 100_000), 'a value arrives');
cmp_ok(-s $capture, '>', 600_000, 'through the middlebox');
unlike(slurp_file($capture), qr/hiddenhidden|BGPQ.\0\0\0/s,
	'which sees neither the value nor the header of a batch');

my $damaged = 0;
for my $mode (qw(change inject repeat))
{
	$damaged++;
	set_mode($mode);
	ok(arrives($mode, 2000), "$mode: the value arrives whole");
	ok( $cluster->wait_until(
			'the error',
			sub { $damaged == (() = log_of(2) =~ /ERROR: +TLS error on a link between members/g) }),
		"$mode: the receiver has ended the link");
	becomes_direct(2, '2 of 2', "$mode: it is opened again");
}
like(log_of(1), qr/could not talk to member "n2": TLS error on a link/, 'the sender was told why');

# The handshake needs the worker.  The sessions of senders that have given up do not wait for it.
$cluster->stop_asleep(2, $workers[1]);
$cluster->sql(2, "SELECT pg_terminate_backend(pid, 60000) $sessions");
my $waiting =
  $cluster->wait_until('a new session', sub { $cluster->sql(2, "SELECT min(pid) $sessions") });
ok( $cluster->wait_until(
		'its end', sub { $cluster->sql(2, "SELECT count(*) $sessions AND pid = $waiting") == 0 },
		120),
	'sessions do not pile up while the worker hangs');
kill('CONT', $workers[1]);
like(
	log_of(1),
	qr/could not talk to member "n2": terminating connection due to administrator command/,
	"a backend's own error arrives too");
ok(arrives('continued', 10), 'the links work again');
becomes_direct(2, '2 of 2', 'and the worker reads them');

set_mode('strict');
ok(arrives('strict', 100_000), 'a value arrives where a second handshake is not tolerated');
becomes_direct(2, '0 of 2', 'the backends relay it');
like(log_of(1), qr/TLS handshake between the raft workers failed/, 'the log says why');
unlike(slurp_file($capture), qr/strictstrict/, 'it is encrypted');

my $logged = length(log_of(1));
set_mode('terminate');
ok(arrives('pooled', 200_000), 'a value arrives through a proxy that ends TLS');
becomes_direct(2, '0 of 2', 'the backends relay it');
unlike(substr(log_of(1), $logged), qr/TLS handshake/, 'without a vain attempt');
ok(index(slurp_file($capture), 'pooledpooled') >= 0 && slurp_file($capture) =~ /BGPQ.\0\0\0/s,
	'such a proxy sees values and headers');

$cluster->node(1)->append_conf('postgresql.conf', "ssl_max_protocol_version = 'TLSv1.2'");
$cluster->node(1)->reload;
ok( $cluster->wait_until(
		'TLS 1.2',
		sub {
			$cluster->sql(1,
				"SELECT pg_terminate_backend(pid) $sessions AND pid IN (SELECT pid FROM pg_stat_ssl WHERE version = 'TLSv1.3')"
			);
			return $cluster->sql(1,
				"SELECT count(*) $sessions AND pid IN (SELECT pid FROM pg_stat_ssl WHERE version = 'TLSv1.2')"
			) == 2;
		}),
	'a member allows only TLS 1.2');
becomes_direct(1, '2 of 2', 'its worker reads the sockets');
ok(arrives('older', 10), 'and the links work');

is_deeply([ map { $cluster->worker_pid($_, 'pg_quorum raft') } 1, 2 ],
	\@workers, 'the workers have survived all of it');
is($cluster->differences, '', 'the members are equal');
$cluster->stop;
close($commands);
waitpid($middlebox, 0);

done_testing();
