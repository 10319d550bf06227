# The command upgrades the members that the command of a release has made, and restores its backups.
#
# From the last release that is a rolling upgrade, before which the command works with the running
# servers.  The servers of the others are refused.  They are all stopped and all started, while one
# member is dead.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/command_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use IPC::Run;
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;
use Time::HiRes 'time';
use Timeout 'wait_until';

my $present = "$FindBin::RealBin/../../cli/pg_quorum";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([ 'pg_config', '--bindir' ]);
local $ENV{PGOPTIONS} = '-c pg_quorum.request_timeout=1min';

sub works
{
	my ($what, @command) = @_;
	my ($out, $err) = ('', '');
	ok(IPC::Run::run(\@command, '<', \undef, '>', \$out, '2>', \$err, IPC::Run::timeout(180)),
		$what)
	  or diag($out, $err);
	return $out;
}

sub sql
{
	my ($program, $member, $sql) = @_;
	return works($sql, $program, 'psql', '--name', $member, '-XAtc', $sql) =~ s/\s+\z//r;
}

# Run the command of one of the doctor's findings, which must then go away.  @words follow it.
sub follow_advice
{
	my ($member, $id, @words) = @_;
	my $finding;
	my $find = sub {
		($finding) =
		  grep { $_->{id} eq $id }
		  @{ decode_json((run_command([ $present, 'doctor', '--json', '--name', $member ]))[0])
			  ->{findings} };
	};
	ok(wait_until("the finding $id", sub { $find->() && $finding->{command} }),
		"$member: the doctor finds \"$id\"")
	  or return;
	my ($command, $began) = (join(' ', $finding->{command}, @words), time());
	works($command, 'sh', '-c', $command =~ s/\Apg_quorum/"\$0"/r, $present);
	ok(wait_until("the end of $id", sub { !$find->() }), 'that mends it');
	note(
		sprintf(
			'%s: %.1f s from the doctor to a clean report, by: %s',
			$id, time() - $began, $command));
	return;
}

sub outcome
{
	my (@command) = @_;
	IPC::Run::run(\@command, '<', \undef, '>&', \my $output, IPC::Run::timeout(180));
	return ($? >> 8) . ": $output";
}

sub on
{
	my ($member, $command, @words) = @_;
	return ($present, $command, '--name', $member, @words);
}

sub doctor_of
{
	my ($member) = @_;
	return sub { (run_command([ on($member, qw(doctor --json)) ]))[0] };
}

sub kill_members
{
	my (@names) = @_;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $_ ])
	  for map { glob(($ENV{PG_QUORUM_HOME} // $folder) . "/$_/data") } @names;
	return;
}

END { local $? = $?; kill_members('n?') if $folder }

# A new package replaces the files at the same path.
sub install
{
	my ($programs, @names) = @_;
	for my $link (map { "$ENV{PG_QUORUM_HOME}_$_" } @names)
	{
		unlink($link);
		symlink($programs, $link) or die "symlink: $!";
	}
	return;
}

my %port;

sub options_of
{
	my ($name) = @_;
	$port{$name} = PostgreSQL::Test::Cluster::get_free_port();
	return (qw(--address 127.0.0.1 --name),
		$name, '--port', $port{$name}, '--bin', "$ENV{PG_QUORUM_HOME}_$name");
}

# Let the command of a release make these members in a new home, with data and a backup.
sub make_cluster
{
	my ($release, $first, @others) = @_;
	my $old = "$release->{source}/cli/pg_quorum";
	my $home = "$folder/$release->{name}_$first";
	$ENV{PG_QUORUM_HOME} = $home;    ## no critic (RequireLocalizedPunctuationVars)
	install("$release->{postgres}/bin", $first, @others);

	my $invitation = works("$release->{name} makes $first", $old, 'create', options_of($first));
	local ($ENV{PG_QUORUM_TOKEN}) = $invitation =~ /^\s*([\w-]{43}\.[\w-]{24})$/m;
	works("and $_", $old, 'join', options_of($_), "127.0.0.1:$port{$first}") for @others;
	my $voters = 'SELECT count(*) FROM quorum.members WHERE NOT is_learner';
	wait_until(
		'the votes',
		sub {
			outcome($old, 'psql', '--name', $first, '-XAtc', $voters) eq '0: '
			  . (1 + @others) . "\n";
		});

	sql($old, $first, "SELECT quorum.put('saved', 'no'); SELECT quorum.put('saved', 'yes')");
	works('and a backup', $old, 'backup', '--name', $first, "$home.snapshot");
	sql($old, $first, "SELECT quorum.put('later', 'yes', lease => quorum.lease_grant('1h'))");
	return;
}

sub contents
{
	my ($member) = @_;
	return sql($present, $member,
			"SELECT quorum.get_kv('saved'), quorum.get_kv('later'), cluster_id, "
		  . '(SELECT array_agg(id || name ORDER BY name) FROM quorum.members) FROM quorum.status');
}

sub needs_update
{
	my ($member) = @_;
	return sql($present, $member,
		"SELECT installed_version <> default_version FROM pg_available_extensions WHERE name = 'pg_quorum'"
	) eq 't';
}

sub runs_present_tree
{
	my (@names) = @_;
	is(sql($present, $_, "SELECT setting FROM pg_config WHERE name = 'BINDIR'"),
		$bin, "$_ runs the present tree")
	  for @names;
	return;
}

# The members n1 to n3 have the present tree, and must be like new ones.
sub check_upgraded
{
	my ($release, $token) = @_;
	follow_advice('n1', 'history', '--yes') if $release->{cluster_version} == 1;
	install($bin, 'n4');
	local $ENV{PG_QUORUM_TOKEN} = $token;
	works('a member joins', $present, 'join', options_of('n4'), "127.0.0.1:$port{n1}");
	is(sql($present, 'n4', "SELECT quorum.get('saved'), quorum.get('later')"),
		'yes|yes', 'and gets the keys');

	my $files = "$ENV{PG_QUORUM_HOME}_client";
	like(
		works('the authority is replaced', on(qw(n1 renew --authority --yes))),
		qr/All members have/,
		'on all members');
	works('a role is made', on(qw(n1 role app --certificate)));
	works('and its certificate', on(qw(n1 client-certificate app --out), $files));
	my $login = "host=127.0.0.1 port=$port{n2} dbname=postgres user=app sslmode=verify-full "
	  . "sslrootcert=$files/ca.crt sslcert=$files/app.crt sslkey=$files/app.key";
	is(outcome("$bin/psql", '-XwAtc', "SELECT quorum.get('saved')", $login),
		"0: yes\n", 'which an upgraded member accepts');
	works('a certificate is renewed', on(qw(n2 renew)));
	works('the cluster is closed', on(qw(n1 auth on --yes)));

	# "renew" does not wait until the others reach the member again.
	my $advice = qr/, and survives.*^advice: All members run on this machine/ms;
	my ($report, $expected) = ('', qr/\AThe cluster works(?!.*^(?:warning|critical):)$advice/ms);
	wait_until('a clean report',
		sub { ($report) = run_command([ on(qw(n1 doctor)) ]); $report =~ $expected });
	like($report, $expected, 'the doctor finds nothing else');

	works('the backup is restored',
		on(qw(n2 restore --replace --everything --yes), "$ENV{PG_QUORUM_HOME}.snapshot"));
	is(sql($present, 'n1', "SELECT quorum.get('saved'), quorum.get('later')"),
		'yes|', 'with the keys of that time');
	return;
}

sub upgrade_rolling
{
	my ($release) = @_;
	make_cluster($release, qw(n1 n2 n3));
	my $before = contents('n1');
	install($bin, qw(n1 n2 n3));

	like(
		works('the status of members that still run the release', on(qw(n1 status))),
		qr/\AThe cluster works\b.*^ n3 .*^ +pg_quorum restart --name n1$/ms,
		'it advises a restart');
	causes('old-library', doctor_of('n1'));
	works("@$_ works with them", on(@$_))
	  for [qw(n1 role early)], [qw(n1 history 2d --yes)], [qw(n1 transfer n2)],
	  [ qw(n2 backup), "$folder/early.snapshot" ], [qw(n2 renew --authority --keep-clients)];
	like(outcome(on(qw(n3 recover --yes))), qr/\A1: .*the cluster works/, 'so does recover');
	my ($token) = works('and token', on(qw(n1 token))) =~ /(\S+)\n\z/;

	# An operator may have skipped an update of the SQL.  The installed scripts go beyond the library.
	my $set_version = "UPDATE pg_extension SET extversion = '%s' WHERE extname = 'pg_quorum'";
	sql($present, 'n3', sprintf($set_version, '1.1'));
	like(
		outcome(on(qw(n3 restart))),
		qr/\A1: .*could cost the majority.*UPDATE TO "1\.2"/s,
		'a member with old SQL is not restarted');
	sql($present, 'n3', sprintf($set_version, '1.2'));

	for my $name (qw(n1 n2 n3))
	{
		works("$name is restarted", on($name, 'restart'));
		is(contents($name), $before, 'and has the same data');
		next if $name ne 'n1' || !needs_update($name);
		like(
			outcome(on(qw(n1 doctor))),
			qr/\A(?!.*ALTER EXTENSION).*^advice: [^\n]*Update it when all members run/ms,
			'the doctor holds the update of the SQL back');
	}
	runs_present_tree(qw(n1 n2 n3));
	if (needs_update('n1'))
	{
		for my $name (qw(n1 n2 n3))
		{
			wait_until('the advice', sub { outcome(on($name, 'doctor')) =~ /ALTER EXTENSION/ });
		}
		causes('extension', doctor_of('n1'));
		follow_advice($_, 'extension') for qw(n1 n2 n3);
	}
	return check_upgraded($release, $token);
}

my $step = qr/to pg_quorum 1\.4\.0 first, or run "pg_quorum stop" on all/;

sub check_refusals
{
	my $server = sql($present, 'n1', 'SELECT pg_postmaster_start_time()');
	like(outcome(on('n1', @$_)), qr/\A1: .*older than 1\.4\.0\nHint: .*$step/, "@$_ is refused")
	  for ['restart'], [qw(restart --if-needed)], ['token'], ['renew'], [qw(recover --yes)],
	  [ 'backup', "$folder/refused" ];
	like(outcome(on('n1', $_)), qr/\A3: .*$step/s, "$_ names the step") for qw(status doctor);
	is(sql($present, 'n1', 'SELECT pg_postmaster_start_time()'), $server, 'the server runs on');

	# A member that has come halfway would lose the others.
	install(last_release()->{postgres} . '/bin', 'n3');
	works("n3: $_", on('n3', split)) for 'stop --yes', 'start';
	sql($present, 'n3', 'ALTER EXTENSION pg_quorum UPDATE');
	wait_until('news of the others',
		sub { outcome(on(qw(n3 status --json))) =~ /"older-members"|"version": "1\.[0-3]\./ });
	like(
		outcome(on(qw(n3 restart))),
		qr/\A1: .*other members run a pg_quorum older.*$step/s,
		'a member of the last release is not restarted among them');
	return;
}

# Start members whose packages are new, and update their SQL.
sub start_and_update
{
	my ($release, @names) = @_;
	my $update = 'ALTER EXTENSION pg_quorum UPDATE';
	for my $name (@names)
	{
		my $has_old_sql = $release->{cluster_version} < 3 && $name ne 'n3';
		my $said = outcome(on($name, 'start'));
		like($said, qr/\A0: /, "$name starts");
		next if !$has_old_sql;
		like($_, qr/pg_quorum psql .*'$update'/, 'the command names the update')
		  for $said, map { outcome(on($name, $_)) } qw(status doctor token);
	}
	sql($present, $_, $update) for @names;
	runs_present_tree(@names);
	return;
}

sub upgrade_at_once
{
	my ($release) = @_;
	make_cluster($release, qw(n1 n2 n3));
	my $before = contents('n1');
	install($bin, qw(n1 n2));
	check_refusals();

	kill_members('n3');
	works("$_ stops", on($_, qw(stop --yes))) for qw(n1 n2);
	start_and_update($release, qw(n1 n2));
	is(contents($_), $before, "$_ has the same data, while n3 is dead") for qw(n1 n2);
	sql($present, 'n2', "SELECT quorum.put('after', 'yes')");

	install($bin, 'n3');
	start_and_update($release, 'n3');
	is(contents('n3'), $before, 'n3 has it too');
	is(sql($present, 'n3', "SELECT quorum.get('after')"), 'yes', 'and catches up');
	check_upgraded($release, works('a token is made', on(qw(n1 token))) =~ /(\S+)\n\z/);
	kill_members('n?');

	make_cluster($release, 'n5');
	$before = contents('n5');
	install($bin, 'n5');
	works('the only member of a cluster is restarted', on(qw(n5 restart)));
	runs_present_tree('n5');
	sql($present, 'n5', 'ALTER EXTENSION pg_quorum UPDATE');
	is(contents('n5'), $before, 'with its data');
	return;
}

for my $release (grep { -x "$_->{source}/cli/pg_quorum" } releases())
{
	$release->{rolling} ? upgrade_rolling($release) : upgrade_at_once($release);
	kill_members('n?');
}

done_testing();
