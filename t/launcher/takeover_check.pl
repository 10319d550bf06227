# "pg_quorum etcd --check" foretells the takeover of Debian's etcd, and leaves nothing behind.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/takeover_check.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdCheck qw(compare_check start_check);
use FaultSeed qw(fault_seed);
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'wait_until';

compare_check(fault_seed(), 'etcd', 'TLS', 'authentication', 'v2 keys forgotten', 'longest key');
compare_check(fault_seed() + 1, 'etcd', 'v2 keys in use');
compare_check(
	fault_seed() + 2,
	'etcd', 'bad flags', 'wrong key',
	'long key in history',
	'long key in WAL', 'CORRUPT');
compare_check(fault_seed() + $_, 'etcd') for $ENV{PGQ_SOAK} ? 3 .. 10 : ();

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my @flags = (
	"--data-dir=$folder/none", '--listen-metrics-urls=https://127.0.0.1:1',
	"--cert-file=$folder/a", "--key-file=$folder/b");
my $keys = PostgreSQL::Test::Utils::tempdir_short();
my $output;
ok(!start_check($folder, \$output, @flags)->finish, 'a directory without etcd fails the check');
like(
	$output,
	qr/no data of etcd.*--cert-file.*--key-file/s,
	'it is listed with each file that is missing');

for my $stray ([qw(--client-cert-auth true)], [qw(--discovery-password open sesame)])
{
	ok( !start_check($folder, \$output, @flags, @$stray)->finish,
		"a stray argument after $stray->[0] fails the check");
	like(
		$output,
		qr/\A(?!.*sesame)Problem: .*not a valid flag/s,
		'which says so, and shows no password');
}

append_to_file("$keys/list", "- a\n");
start_check($folder, \$output, "--config-file=$keys/list")->finish;
like(
	$output,
	qr/does not consist of lines.*: 1 problem/s,
	'a file that is no configuration is one problem');

append_to_file("$keys/key", "-----BEGIN sesame\n");
for my $signal (qw(TERM KILL))
{
	my $run = start_check($folder, \$output, @flags, "--key-file=$keys/key");
	my $has_begun = sub {
		$run->pump_nb;
		my @copies = glob("$folder/*/pg_quorum/data*");
		return @copies || !$run->pumpable;
	};
	wait_until('the instance of the check', $has_begun, 600, last_pause => 0.01);
	is((run_command([ qw(grep -rls sesame), $folder ]))[0],
		'', 'no copy of a key would outlast the end of all processes');
	$run->signal($signal);
	# this also waits for all that have its standard error
	$run->finish;
	is(join(' ', glob("$folder/*")), '', "SIG$signal leaves nothing behind");
}

done_testing();
