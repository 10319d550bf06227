# A link renews its TLS key and stays open, whether the receiver runs the last release or the present tree.
#
# Tier: ci
# Needs: last-release
# Short tier: default
# Short needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/link_keys.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Open2;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

# Only a KeyUpdate has a record of this size: 5 bytes, their type, and a tag of 16.
use constant KEY_UPDATE => 22;

# The links to n2 pass the middlebox.
my $release = $ENV{PGQ_SHORT} ? {} : last_release();
my $cluster = QuorumCluster->new(
	'keys',
	members => 2,
	postgres => $release->{postgres},
	conf => "pg_quorum.request_timeout = '120s'");
my $capture = PostgreSQL::Test::Utils::tempdir() . '/capture';
my $middlebox = open2(my $answers, my $commands, "$FindBin::RealBin/../../test/tools/middlebox",
	$cluster->port(2), $cluster->tls_folder, $capture);
chomp($cluster->{address}{2} = readline($answers));
$cluster->start;

sub renewals
{
	return scalar grep { length == KEY_UPDATE } unpack('(x3 n/a)*', slurp_file($capture));
}

for my $step ([ 1, $release->{name} // 'a member with long-lived keys' ], [ 2, 'the present tree' ])
{
	my ($i, $receiver) = @$step;
	$cluster->node($i)->stop;
	use_release($cluster->node($i), undef);
	append_to_file($cluster->node($i)->data_dir . '/fault.short_keys', '');
	$cluster->start_member($i);
	$cluster->agreed or die 'no leader';

	my $before = renewals();
	$cluster->sql(
		1,
		"SET pg_quorum.commit_mode = immediate;
			SELECT quorum.put('k/' || n, repeat('$i', n * 10000)) FROM generate_series(1, 20) n");
	is( $cluster->sql(
			2,
			"SELECT count(*) FROM generate_series(1, 20) n WHERE quorum.get('k/' || n) = repeat('$i', n * 10000)"
		),
		20,
		"$receiver receives the values");
	cmp_ok(renewals() - $before, '>=', 15, 'under many keys');
	unlike(
		slurp_file($cluster->node($_)->logfile),
		qr/TLS error on a link/,
		"n$_ has ended no link for that") for 1, 2;
}

# A firewall that tolerates no second handshake leaves the link to libpq.
$commands->printflush("strict\n");
readline($answers) eq "ok\n" or die "the middlebox is gone\n";
$cluster->wait_until(
	'a write',
	sub { $cluster->try_sql(1, "SET pg_quorum.request_timeout = '5s'; SELECT quorum.put('k', '')") }
	,
	180) or die "no link\n";
my $before = renewals();
is( $cluster->sql(
		1, "SET pg_quorum.commit_mode = immediate;
			SELECT count(quorum.put('k', repeat('x', 10000))) FROM generate_series(1, 80)"),
	80,
	'a relayed link carries the values');
cmp_ok(renewals() - $before, '>=', 15, 'under many keys');

$cluster->stop;
close($commands);
waitpid($middlebox, 0);

done_testing();
