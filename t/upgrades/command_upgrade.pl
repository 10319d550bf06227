# The command looks after the members that the command of a release has made, and restores its backups.
#
# Without PGQ_SOAK, only the oldest command makes a cluster of several members, and the member of
# the others gets no new certificates.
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

# Run the command of one of the doctor's findings, which must then go away.
sub follow_advice
{
	my ($member, $id) = @_;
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
	my ($command, $began) = ($finding->{command}, time());
	works($command, 'sh', '-c', $command =~ s/\Apg_quorum/"\$0"/r, $present);
	ok(wait_until("the end of $id", sub { !$find->() }), 'that mends it');
	note(
		sprintf(
			'%s: %.1f s from the doctor to a clean report, by: %s',
			$id, time() - $began, $command));
	return;
}

sub token_in { my ($text) = @_; return ($text =~ /^\s*([\w-]{43}\.[\w-]{24})$/m)[0] }

sub stop_all
{
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), $_ ])
	  for glob(($ENV{PG_QUORUM_HOME} // $folder) . '/n?/data');
	return;
}

END { local $? = $?; stop_all() if $folder }

my @releases = grep { -x "$_->{source}/cli/pg_quorum" } releases();
for my $release (@releases)
{
	my @names = $ENV{PGQ_SOAK} || $release == $releases[0] ? qw(n1 n2) : 'n1';
	my $old = "$release->{source}/cli/pg_quorum";
	my $backup = "$folder/$release->{name}.snapshot";
	my %port = map { $_ => PostgreSQL::Test::Cluster::get_free_port() } qw(n1 n2 n3);
	my $home = "$folder/$release->{name}";
	$ENV{PG_QUORUM_HOME} = $home;    ## no critic (RequireLocalizedPunctuationVars)

	# A new package replaces the files at the same path.
	my $installed = "$folder/$release->{name}_bin";
	symlink("$release->{postgres}/bin", $installed) or die "symlink: $!";
	my %new = map {
		$_ => [ '--name', $_, '--address', '127.0.0.1', '--port', $port{$_}, '--bin', $installed ]
	} keys %port;

	local $ENV{PG_QUORUM_TOKEN} =
	  token_in(works("$release->{name} makes a member", $old, 'create', @{ $new{n1} }));
	works('and a second one', $old, 'join', @{ $new{n2} }, "127.0.0.1:$port{n1}") if @names > 1;
	sql($old, 'n1', "SELECT quorum.put('saved', 'yes')");
	works('and a backup', $old, 'backup', '--name', 'n1', $backup);
	sql($old, 'n1', "SELECT quorum.put('later', 'yes')");

	unlink($installed);
	symlink($bin, $installed) or die "symlink: $!";
	my $option = @names > 1 ? ' --name n1' : '';
	like(
		works(
			'the status of members that still run the release',
			$present, 'status', '--name', 'n1'),
		qr/\AThe cluster works\b.*^ ${\ $names[-1] } .*^ +pg_quorum restart$option$/ms,
		'it advises a restart');
	causes('old-library', sub { (run_command([ $present, qw(doctor --json --name n1) ]))[0] });
	like(
		(run_command([ qw(script -qec), "exec $present renew --authority --name n1", '/dev/null' ]))
		[0],
		qr/older pg_quorum.*restart.*--force/s,
		'a person cuts no member off') if @names > 1 && $release->{cluster_version} < 3;
	works("$_ is restarted", $present, 'restart', '--name', $_) for @names;
	is(sql($present, $_, "SELECT setting FROM pg_config WHERE name = 'BINDIR'"),
		$bin, "$_ runs the present tree")
	  for @names;

	if (sql($present, 'n1',
			"SELECT installed_version <> default_version FROM pg_available_extensions WHERE name = 'pg_quorum'"
		) eq 't')
	{
		causes('extension', sub { (run_command([ $present, qw(doctor --json --name n1) ]))[0] })
		  if @names > 1;
		follow_advice($_, 'extension') for @names;
	}
	follow_advice('n1', 'history') if $release->{cluster_version} == 1;

	if (@names > 1)
	{
		works(
			'a member joins with the token of the release',
			$present, 'join', @{ $new{n3} },
			"127.0.0.1:$port{n1}");
		is(sql($present, 'n3', "SELECT quorum.get('saved'), quorum.get('later')"),
			'yes|yes', 'and gets the keys');
		like(
			works('the authority is replaced', $present, qw(renew --authority --name n1)),
			qr/All members have/,
			'on all members');
		works('a certificate is renewed', $present, 'renew', '--name', $names[-1]);
	}

	# "renew" does not wait until the others reach the member again.
	my $advice =
	  @names > 1
	  ? qr/, and survives.*^advice: All members run on this machine/ms
	  : qr/.*The cluster has one member/s;
	my ($report, $expected) = ('', qr/\AThe cluster works(?!.*^(?:warning|critical):)$advice/ms);
	wait_until(
		'a clean report',
		sub {
			($report) = run_command([ $present, 'doctor', '--name', 'n1' ]);
			$report =~ $expected;
		});
	like($report, $expected, 'the doctor finds nothing else');

	works('the backup is restored', $present, 'restore', '--name', $names[-1], '--replace',
		$backup);
	is(sql($present, 'n1', "SELECT quorum.get('saved'), quorum.get('later')"),
		'yes|', 'with the keys of that time');
	stop_all();
}

done_testing();
