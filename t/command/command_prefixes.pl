# "join" and "rejoin" bring the prefixes of the cluster along, or name those that are missing.
# The member that is joined runs this tree, or the last release.  "join" also names the settings
# that the new member lacks, and does not depend on libpq's files in the caller's home.
#
# Tier: ci
# Needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_prefixes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use LocalMembers;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Releases;
use Test::More;

my $all_prefixes = <<'SQL';
SELECT setrole::regrole::text, datname, setconfig FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase ORDER BY 1, 2;
SELECT setting FROM pg_file_settings WHERE name = 'quorum.prefix';
SQL

my $odd_names = qq{CREATE ROLE "by ""hand"""; CREATE DATABASE "caf\xC3\xA9's";};

sub joins
{
	my ($members, $what) = @_;
	like($members->create('n1'), qr/\A0: /, "$what: a member");
	like($members->command(qw(n1 role app)), qr/\A0: /, 'with a role of the cluster');
	$members->sql(n1 => <<"SQL");
$odd_names
ALTER SYSTEM SET quorum.prefix = 'server/';
SELECT pg_reload_conf();
ALTER DATABASE postgres SET quorum.prefix = 'it''s={database}/';
ALTER DATABASE "caf\xC3\xA9's" SET quorum.prefix = 'other/';
ALTER ROLE app SET quorum.prefix = 'app/';
ALTER ROLE app IN DATABASE postgres SET quorum.prefix = '';
ALTER ROLE postgres IN DATABASE template1 SET quorum.prefix = 'own:';
ALTER ROLE "by ""hand""" SET quorum.prefix = 'hand/';
SELECT quorum.revision();
SQL
	$members->sql(n1 => q{SELECT quorum.put('name', 'same')});
	my $said = $members->join_to(qw(n2 n1 --learner));
	like($said, qr/\A0: /, 'another joins');
	unlike($said, qr/settings|etcd's API/, 'without a word of settings, which are alike');
	is($members->sql(n2 => q{SELECT quorum.get('name')}), 'same',
		'a name means the same key there');
	my @advice = $said =~ /warning: .* is missing here.*\n  (.*)/g;
	is(scalar @advice, 2, 'the prefixes of the database and the role that it lacks are named');
	$members->sql(n2 => "$odd_names @advice SELECT quorum.apply_logins()");
	is( $members->sql(n2 => $all_prefixes),
		$members->sql(n1 => $all_prefixes),
		'with those it has all');
	is($members->sql(n2 => q{SELECT rolcanlogin FROM pg_roles WHERE rolname = 'app'}),
		't', 'the role follows the cluster');
	return;
}

joins(LocalMembers->new(n1 => last_release()), 'the last release') if $ENV{PGQ_SOAK};

my $members = LocalMembers->new;
joins($members, 'this tree');

$members->sql(n1 => <<'SQL');
SELECT quorum.member_remove('n2');
ALTER ROLE ALL SET quorum.prefix = 'all/';
ALTER ROLE postgres IN DATABASE template1 SET quorum.prefix = 'changed:';
ALTER ROLE "by ""hand""" RESET quorum.prefix;
SQL
QuorumCluster->wait_until('the removal',
	sub { $members->sql(n2 => 'SELECT role FROM quorum.status') eq 'removed' });
my $said = $members->command_with_input($members->new_token('n1'), qw(n2 rejoin --yes));
my $corrections = join('', $said =~ /^  (ALTER .*\n)/mg);
like($said, qr/\A1: .*other prefixes/s, '"rejoin" refuses other prefixes');
like($corrections, qr/'changed:'/, 'it names one that was changed meanwhile');
like($corrections, qr/hand""" RESET/, 'and one that was reset');
unlike($members->sql(n2 => $all_prefixes), qr{=all/}, 'and has changed nothing');
$members->sql(n2 => $corrections);
like($members->command(qw(n2 rejoin --yes)), qr/\A0: /, 'after these statements it rejoins');
like($members->sql(n2 => $all_prefixes), qr{=all/}, 'it takes a new one');

my @urls = map { 'http://127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port() } 1, 2;
$members->sql(n1 => <<"SQL");
ALTER SYSTEM SET pg_quorum.election_timeout = '2s';
ALTER SYSTEM SET pg_quorum.quota_bytes = '8GB';
ALTER SYSTEM SET pg_quorum.cors = 'http://a\$b';
ALTER SYSTEM SET pg_quorum.max_txn_ops = 128;
ALTER SYSTEM SET pg_quorum.max_watches = 2000;
ALTER SYSTEM SET pg_quorum.queue_size = '32MB';
ALTER SYSTEM SET pg_quorum.listen_metrics_urls = '$urls[0]';
SQL
like($members->command(qw(n1 serve), $urls[1]), qr/\A0: /, 'the first member is tuned, and serves');

$members->sql($_ => 'REVOKE SELECT ON pg_db_role_setting FROM PUBLIC') for qw(n1 n2);
like(
	$members->join_to(qw(n3 n1 --learner)),
	qr/\A1: .*permission denied.*quorum_peer read pg_db_role_setting/s,
	'"join" fails if it may not read the prefixes');
$members->sql(n1 => 'GRANT SELECT ON pg_db_role_setting TO quorum_peer');

# The home of another user, as after "sudo -E"
my $closed_home = PostgreSQL::Test::Utils::tempdir() . '/home';
mkdir($closed_home, 0) or BAIL_OUT("could not create \"$closed_home\": $!");
{
	local $ENV{HOME} = $closed_home;
	$said = $members->join_to(qw(n3 n1 --learner));
}
rmdir($closed_home);
like($said, qr/\A0: .*has joined/s, '"join" needs nothing in the home folder');
is( join(' ', $said =~ /ALTER SYSTEM SET pg_quorum\.(\w+)/g),
	'cors election_timeout listen_metrics_urls queue_size quota_bytes',
	'it names the settings that differ, except those that are a matter of each member');
like(
	$said,
	qr{"n1" serves etcd's API.*\n  pg_quorum serve http://127\.0\.0\.1:PORT$}m,
	"and that etcd's API is not served");

my ($commands) = $said =~ /has settings that this one lacks.*\n((?:  .*\n)+)/;
$commands = ($commands // '') =~ s/PORT/PostgreSQL::Test::Cluster::get_free_port()/er;
{
	local $ENV{PG_QUORUM_HOME} = $members->home('n3');
	local $ENV{PATH} = "$FindBin::RealBin/../../cli:$ENV{PATH}";
	command_ok([ qw(sh -e -c), $commands ], 'the commands that it prints run');
}
my $tuning =
  join('', map { "SHOW pg_quorum.$_;" } qw(cors election_timeout queue_size quota_bytes));
is($members->sql(n3 => $tuning), $members->sql(n1 => $tuning), 'and make the members alike');

done_testing();
