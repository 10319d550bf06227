# The command and the server accept the same client URLs.  Values are drawn, and a client on another
# host decides which of them work.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/random_urls.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use Hosts;
use List::Util qw(all uniq);
use Test::More;
use UrlClient qw(is_served trust outcome occupy);

my $bed = Hosts->new;
my ($n1, $client) = map { $bed->add($_) } qw(n1 client);
note('seed ' . fault_seed());

# The host has its name "n1" at 127.0.1.1, as Debian installs it.
$n1->append_file('/etc/hosts', "127.0.1.1 own.test stale.test\n127.0.0.1 inner.test\n");
$client->append_file('/etc/hosts', $n1->ipv4 . " n1\n");
$bed->name('own.test', $n1->ipv4);
$bed->name('six.test', $n1->ipv6);
$bed->name('all.test', $client->ipv4, $n1->ipv4);
$bed->name('stale.test', $client->ipv4);

my @working = ('https://' . $n1->ipv4 . ':2379');
$n1->create('--client-url', @working, '--anonymous');
trust($_, $n1) for $n1, $client;
my @occupants = (occupy($n1, '0.0.0.0', 2390), occupy($n1, $n1->ipv4, 2391));

# ---------------------------------------------------------------------------
# Spellings

sub draw_spelling
{
	my ($dice) = @_;
	my @parts = (
		[ [qw(http:// https:// HTTP:// unix:// unixs://)], [ '', qw(ftp:// http:/ http://u@) ] ],
		[
			[
				qw(db1 db-1.example.com DB_1 db1. 1db localhost 10.0.1.10 0.0.0.0 [::] [FD00::1] [db1])
			],
			[
				'', qw(10.0.1 10.0.1.256 010.0.1.1 ::1 [::1 [:::1] [fe80::1%lo] -db .db * db%1),
				'x' x 250
			]
		],
		[ [qw(:2379 :1 :65535 :02379)], [ '', qw(: :65536 :x :-1 :1:2) ] ],
		[ [ '', '/' ], [qw(/v3 ?a //)] ]);
	return join('', map { $dice->one_of(@{ $_->[ $dice->chance(0.12) ? 1 : 0 ] }) } @parts);
}

my %verdicts;
for my $step (1 .. ($ENV{PGQ_SOAK} ? 600 : 50))
{
	my $dice = Dice->new(fault_seed(), "spelling $step");
	my @urls = map { draw_spelling($dice) } 1 .. $dice->one_of(1, 1, 2);
	push(@urls, map { "http://db1:$_" } 2 .. $dice->one_of(15, 16, 17)) if $dice->chance(0.1);
	my $list = join($dice->one_of(',', ', ', ';', ' '), @urls) . $dice->one_of('', '', ',');

	# Without a name, the command ends right after the checks of its options.
	my $by_command = outcome($n1, 'create', "--client-url=$list") =~ /needs a name/ ? 1 : 0;
	my $by_server =
	  defined $n1->try_sql("ALTER SYSTEM SET pg_quorum.listen_client_urls = '$list'") ? 1 : 0;
	is($by_command, $by_server,
		'the command reads this as the server does: ' . substr($list, 0, 70));
	$verdicts{$by_server}++;
}
$n1->sql('ALTER SYSTEM RESET pg_quorum.listen_client_urls');
is(scalar keys %verdicts, 2, 'some spellings were valid, and some were not');

# ---------------------------------------------------------------------------
# Hosts and ports

my @local_hosts = qw(localhost 127.0.0.1 [::1] inner.test);
my @hosts = (
	@local_hosts, qw(n1 n1 own.test n1.test n1.test six.test all.test 0.0.0.0 [::]),
	$n1->ipv4,
	'[' . $n1->ipv6 . ']',
	qw(stale.test client.test none.test),
	$client->ipv4);

sub draw_url
{
	my ($dice) = @_;
	my $tls = $dice->one_of('', 's');
	return "unix$tls://" . $dice->one_of('/srv/api', '/srv/none/api') if $dice->chance(0.1);
	my $port =
	  $dice->chance(0.2) ? $dice->one_of(2390, 2391, 443, 5440) : $dice->one_of(2379, 2381);
	return "http$tls://" . $dice->one_of(@hosts) . ":$port";
}

# Is the URL served to those for whom it is meant?
sub works
{
	my ($url, @options) = @_;
	my $is_local = $url =~ /\Aunix/ || grep { index($url, "//$_:") > 0 } @local_hosts;
	$url =~ s{//\K0\.0\.0\.0}{$n1->ipv4}e;
	$url =~ s{//\[\K::(?=\])}{$n1->ipv6}e;
	return is_served($is_local ? $n1 : $client, $url, @options);
}

sub restart
{
	$n1->pg_quorum('restart');
	my $report = q{SELECT query FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'};
	return $bed->wait_until('the gateway',
		sub { $n1->sql($report) =~ /listens on(?!.*being looked)/ });
}

# Would the server, given the URLs past the command, serve all of them?
sub server_serves
{
	my (@urls) = @_;
	$n1->sql("ALTER SYSTEM SET pg_quorum.listen_client_urls = '" . join(',', @urls) . "'");
	$n1->sql('ALTER SYSTEM SET pg_quorum.allow_plain_listen = on');
	restart();
	my $serves = all { works($_, '--insecure') } @urls;
	$n1->sql("ALTER SYSTEM RESET pg_quorum.$_") for qw(listen_client_urls allow_plain_listen);
	restart();
	return $serves;
}

my %statuses;
for my $step (1 .. $ENV{PGQ_FAULT_STEPS} // ($ENV{PGQ_SOAK} ? 80 : 10))
{
	my $dice = Dice->new(fault_seed(), "step $step");
	my @urls = uniq(map { draw_url($dice) } 1 .. $dice->one_of(1, 1, 2));
	my $list = join(',', @urls);
	my $said = outcome($n1, 'serve', $list, qw(--anonymous --yes));
	my $is_accepted = $said =~ /\A0:/ ? 1 : 0;
	$statuses{$is_accepted}++;
	@working = @urls if $is_accepted;
	is_deeply([ grep { !works($_) } @working ],
		[], $is_accepted ? "$list is served" : "the API stays as it was, in spite of $list")
	  or diag($said);
	next if $is_accepted;

	like($said, qr/(?:cannot be|is not) served/, 'the command names the URL and a cause');
	ok(!server_serves(@urls), 'and the server could not have served it') or diag($said);
}
is(scalar keys %statuses, 2, 'some URLs were served, and some were refused');

done_testing();
