# "join" and "rejoin" bring the prefixes of the cluster along, or name those that are missing.
# The member that is joined runs this tree, or a release that shares no prefixes.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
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

for my $release (grep { $_->{cluster_version} == 2 || $ENV{PGQ_SOAK} && $_->{cluster_version} > 2 }
	releases())
{
	joins(LocalMembers->new(n1 => $release), $release->{name});
}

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
my $said = $members->command(qw(n2 rejoin --yes));
like(
	$said,
	qr/\A0: .*warning: the prefix 'own:' differs.*'changed:'/s,
	'"rejoin" names a prefix that was changed meanwhile');
like($said, qr{warning: .* has the prefix 'hand/' here}, 'and one that was reset');
like($members->sql(n2 => $all_prefixes), qr{=all/}, 'it takes a new one');

$members->sql(n1 => 'REVOKE SELECT ON pg_db_role_setting FROM PUBLIC');
like(
	$members->join_to(qw(n3 n1 --learner)),
	qr/\A0: .*warning: prefixes may be missing.*permission denied/s,
	'"join" says if it may not read them');

done_testing();
