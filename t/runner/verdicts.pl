# scripts/test runs a source of drawn tests whose outcomes are known, and must count them right.
# It repeats what has failed, resumes, and leaves no process behind.
#
# Tier: ci
# Needs: git
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/runner/verdicts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use File::Basename 'dirname';
use File::Path 'make_path';
use IPC::Run;
use List::Util 'sum0';
use Manual 'TOP';
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'wait_until';

srand(fault_seed());
my $folder = PostgreSQL::Test::Utils::tempdir();
my $source = "$folder/source";
delete local @ENV{ grep { /^(?:PGQ_|SANITIZE|COVERAGE|PROVE_TESTS)/ } keys %ENV };
local $ENV{PG_CONFIG} = $ENV{BUILD_PG_CONFIG} // $ENV{PG_CONFIG};
local $ENV{PGQ_TEST_DIR} = "$folder/run";

sub put
{
	my ($path, $text) = @_;
	make_path(dirname("$source/$path"));
	unlink("$source/$path");
	append_to_file("$source/$path", $text);
	chmod(oct(755), "$source/$path") or die "could not change $path: $!\n";
	return;
}

sub run_tests
{
	my (@arguments) = @_;
	IPC::Run::run([ "$source/scripts/test", @arguments ], '<', \undef, '&>', \my $output);
	return ($? >> 8) . ": $output";
}

# The real runner, with nothing to compile, and with installations that fail
make_path($source);
system_or_bail(qw(env -C), TOP,
	qw(cp -r --parents scripts/test scripts/lib test/runner test/instrument), $source);
rename("$source/test/runner/prepare", "$source/test/runner/real") or die "could not rename: $!\n";
put('test/runner/prepare', <<'SHELL');
#!/bin/sh
case $1 in
	folder|source) exec test/runner/real $1 ;;
	raft) echo 'no such type'; exit 1 ;;
esac
SHELL
put('scripts/install-deps', qq{#!/bin/sh\ncase "\$*" in *gdb*) exit 1 ;; esac\n});
put('scripts/etcd-tools', "#!/bin/sh\necho 'no network'; exit 1\n");
put("test/$_", '') for qw(costs.txt covers.txt);

# A need, the code, and the numbers of checks that pass, fail and are skipped
my %kinds = (
	good => [ 'nothing', 'print "ok 1\nok 2\n1..2\n"', 2, 0, 0 ],
	bad => [ 'nothing', 'print "ok 1\nnot ok 2\n1..2\n"', 1, 1, 0 ],
	silent => [ 'nothing', '', 0, 1, 0 ],
	unfinished => [ 'nothing', 'print "ok 1\n"', 1, 1, 0 ],
	killed => [ 'nothing', '$| = 1; print "ok 1\n1..1\n"; kill(9, $$)', 1, 1, 0 ],
	part => [ 'nothing', 'print "ok 1\nok 2 # skip no moon\n1..2\n"', 1, 0, 1 ],
	whole => [ 'nothing', 'print "1..0 # SKIP no sun\n"', 0, 0, 1 ],
	inner => [ 'nothing', 'print "    ok 1 # skip no star\n    1..1\nok 1\n1..1\n"', 1, 0, 1 ],
	unexplained => [ 'nothing', 'print "ok 1 # skip\n1..1\n"', 0, 1, 1 ],
	package => [ 'gdb', 'die', 0, 0, 1 ],
	download => [ 'promtool', 'print "ok 1\n1..1\n"', 1, 0, 0 ],
	build => [ 'raft', 'print "ok 1\n1..1\n"', 0, 1, 0 ]);

my @tests;
for my $kind (sort keys %kinds)
{
	my ($need, $code, @sums) = @{ $kinds{$kind} };
	for my $tier ('default', pick(qw(ci all soak)))
	{
		my $name = 't/' . pick(qw(one two)) . "/${kind}_$tier.pl";
		my $end = pick("\n", "\r\n", " \n");
		put($name, "# Tier: $tier$end# Needs: $need$end$code\n");
		push @tests, { name => $name, tier => $tier, need => $need, sums => \@sums };
	}
}

sub names
{
	my (@some) = @_;
	return join(' ', sort map { $_->{name} } @some);
}

sub names_run { my ($output) = @_; return join(' ', sort $output =~ /^(t\S+) .* s$/mg) }

sub ends_with_sums
{
	my ($title, $output, @counted) = @_;
	my @sums;
	for my $i (0 .. 2)
	{
		push @sums, sum0(map { $_->{sums}[$i] } @counted);
	}
	return like($output, qr/\A1: .*^$sums[0] passed, $sums[1] failed, $sums[2] skipped\n\z/ms,
		$title);
}

my $output = run_tests();
ends_with_sums('the default', $output, grep { $_->{tier} eq 'default' } @tests);
like($output, qr/^    skipped: .*$_/m, "it names the reason $_") for qw(moon sun star gdb);

my @all = grep { $_->{tier} ne 'soak' } @tests;
$_->{sums} = [ 0, 1, 0 ] for grep { $_->{need} ne 'nothing' } @all;
my @failing = grep { $_->{sums}[1] } @all;
$output = run_tests(qw(all --resume));
ends_with_sums('"all" fails for what could not be installed', $output, @all);
is( names_run($output),
	names(grep { $_->{sums}[1] || $_->{tier} ne 'default' } @all),
	'--resume runs what has not passed');
$output = run_tests('failed');
is(names_run($output), names(@failing), '"failed" runs only the failures');
ends_with_sums('and is as strict as their run', $output, @failing);

my ($good) = grep { /good_default/ } map { $_->{name} } @tests;
unlink(map { "$source/$_->{name}" } @failing);
is(names_run(run_tests('--resume', "./$good")), $good,
	'a result does not count for another source');

put('test/suites/seeded', <<'SHELL');
#!/bin/sh
# Tier: ci
# Short tier: default
echo "note: short=$PGQ_SHORT"
echo "1 passed, ${PGQ_FAULT_SEED:-0} failed"
SHELL
like(run_tests(), qr/\A0: .*short=1$/ms, 'the default has the short form');
unlike(run_tests(qw(--list ci)), qr/:short/, 'which the full one replaces');
{
	local $ENV{PGQ_FAULT_SEED} = 7;
	run_tests('seeded');
}
like(run_tests('failed'), qr/^1 passed, 7 failed/m, 'a failure is repeated with its seed');
run_tests('seeded');
like(run_tests('failed'), qr/\A0: no failure/, 'and forgotten when the test has passed');
like(slurp_file("$folder/run/logs/seeded.log.failed"), qr/7 failed/, 'but its log is kept');

put('test/suites/endless', <<"SHELL");
#!/bin/sh
# Tier: all
setsid -f sh -c 'echo \$\$ >$folder/daemon; exec sleep 600'
exec sleep 600
SHELL
for my $signal (qw(INT KILL))
{
	unlink("$folder/daemon");
	my $run = IPC::Run::start([ "$source/scripts/test", 'endless' ], '&>', "$folder/output");
	wait_until('the daemon', sub { -s "$folder/daemon" });
	my $daemon = 0 + slurp_file("$folder/daemon");
	$run->signal($signal);
	$run->finish;
	ok( wait_until('its end', sub { !kill(0, $daemon) }),
		"a daemon ends when the run gets SIG$signal");
}
{
	local $ENV{PGQ_TAP_LIMIT} = 1;
	like(run_tests('endless'), qr/\A1: .*time limit/s, 'a test that hangs fails');
}

sub git
{
	my (@words) = @_;
	my @settings = qw(-c user.name=test -c user.email=test@localhost);
	my ($printed) = run_command([ 'git', '-C', $source, @settings, @words ]);
	return $printed;
}

sub commit { git(qw(add --all)); git(qw(commit --message change)); return }

sub guards_in
{
	my ($run) = @_;
	local $ENV{PGQ_SLICE} = 0;
	return join(' ', sort(run_tests('--list', $run) =~ m{^t/guards/(\w+)}mg));
}

git('init');
like(run_tests('--list'), qr/no tests are added/, 'a run says when git cannot tell the changes');
commit();
put('src/old.c', "mended\n");
put('t/guards/plain.pl', "# Tier: ci\n");
put('t/guards/rooted.pl', "# Tier: all\n# Needs: hosts\n");
commit();
git(qw(mv src/old.c src/new.c));
commit();
put('test/releases', git(qw(rev-parse HEAD)) . " 1.0\n");
commit();
git(qw(checkout --track -b work));
is(guards_in('default'), '', 'without a change, the default is its tier');
is(guards_in('ci'), 'plain', 'and so is CI');
put('src/new.c', "broken\n");
is(guards_in('default'), 'plain', 'a change adds the plain test that came with its file');
commit();
is(guards_in('default'), 'plain', 'also when it is committed');
is(guards_in('ci'), 'plain rooted', 'and CI adds that on hosts');
put('t/lib/Hosts.pm', "package Hosts; sub obstacle { 'hosts need root' } 1;\n");
is(guards_in('default'), 'plain', 'the default does not ask for the rights that hosts need');
put('t/lib/Hosts.pm', "package Hosts; sub obstacle { return } 1;\n");
is(guards_in('default'), 'plain rooted', 'but uses hosts where it can make them');

like(run_tests('three'), qr/\A1: .*no set, subject, suite or TAP file "three"/, 'an unknown name');
like(run_tests('good_default.pl'), qr/\A1: .*try $good$/m, 'a name without its folder');
for my $case (
	[ '', 'must declare its tier' ],
	[ "# Tier: fast\n", '"fast"' ],
	[ "# Tier: ci\n# Need: etcd\n", '"Need"' ],
	[ "# Tier: ci\n# Needs: etcd,\n#   hosts\n", 'comma' ],
	[ "# Tier: ci\n# Short needs: etcd\n", 'no "Short tier"' ],
	[ "# Tier: ci\n# Needs: tea\n", '"tea"' ])
{
	my ($header, $error) = @$case;
	put('t/one/new.pl', $header);
	like(run_tests(), qr{\A1: test: t/one/new.pl .*$error}, "a wrong header: $error");
}

done_testing();
