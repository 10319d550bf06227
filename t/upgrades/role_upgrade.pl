# What statements have done to the cluster's roles under a release lasts through the upgrade.
# A member that misses a new password meanwhile does not take the old one for its own.
#
# Tier: all
# Needs: releases
# Short tier: ci
# Short needs: last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/role_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use QuorumCluster;
use Releases;
use Test::More;

my $PROBLEMS =
  q{SELECT string_agg(name || ' ' || problem, ', ' ORDER BY name) FROM quorum.login_problems()};
my $ROLES =
  q{SELECT string_agg(concat_ws(' ', rolname, rolcanlogin, rolpassword, pg_has_role(oid, 'quorum_writer', 'MEMBER')), ', ' ORDER BY rolname)}
  . q{ FROM pg_authid WHERE rolname ^@ 'app_'};

sub set_password
{
	my ($cluster, $name) = @_;
	return $cluster->sql(1, <<"SQL");
CREATE ROLE scratch PASSWORD 'any';
SELECT quorum.login_set('$name', verifier => rolpassword) FROM pg_authid WHERE rolname = 'scratch';
DROP ROLE scratch;
SQL
}

# Stop a member of the release, with statements as its last changes.  They run in single-user mode,
# because a worker that is still due would undo them.  Returns the roles that they leave.
sub stop_after
{
	my ($cluster, $i, $release, $statements) = @_;
	my $node = $cluster->node($i);
	$cluster->sql($i, $PROBLEMS);
	$node->stop;
	IPC::Run::run(
		[ "$release->{postgres}/bin/postgres", '--single', '-D', $node->data_dir, 'postgres' ],
		'<', \"$statements$ROLES\n", '>&', \my $output);
	return $output =~ /string_agg = "(.*)"/ ? $1 : BAIL_OUT($output);
}

sub upgrade
{
	my ($cluster, @members) = @_;
	use_release($cluster->node($_), undef) for @members;
	$cluster->start_member($_) for @members;
	$cluster->sql($_, 'SELECT quorum.revision(), quorum.apply_logins()') for @members;
	return;
}

for my $release (grep { $_->{cluster_version} >= 3 } releases())
{
	my $cluster = QuorumCluster->new(
		"roles_$release->{name}",
		postgres => $release->{postgres},
		conf => "pg_quorum.request_timeout = '60s'",
		setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate')->start;
	$cluster->wait_until('the cluster version',
		sub { $cluster->try_sql(1, q{SELECT quorum.login_revoke('nobody')}) });
	set_password($cluster, "app_$_") for qw(dropped locked password plain revoked);

	my $statements = <<'SQL';
DROP ROLE app_dropped;
ALTER ROLE app_locked NOLOGIN;
ALTER ROLE app_password PASSWORD 'own';
ALTER ROLE app_plain VALID UNTIL '2100-01-01' CONNECTION LIMIT 5;
ALTER ROLE app_plain SET pg_quorum.commit_mode = immediate;
REVOKE quorum_writer FROM app_revoked;
SQL
	my $before = stop_after($cluster, 2, $release, $statements);
	stop_after($cluster, 3, $release, "ALTER ROLE app_locked NOLOGIN;\n");
	$cluster->node(1)->stop;
	upgrade($cluster, 1, 2);
	is($cluster->sql(2, $ROLES), $before, "$release->{name}: the statements last");
	is( $cluster->sql(2, $PROBLEMS),
		join(', ', map { "app_$_ differs" } qw(dropped locked password revoked)),
		'and are reported');

	set_password($cluster, $_) for qw(app_plain app_password);
	upgrade($cluster, 3);
	is($cluster->sql(3, $PROBLEMS), 'app_locked differs', 'a member gets what it has missed');
	unlike($cluster->sql(2, $PROBLEMS), qr/password/, "a new password replaces a member's own");

	set_password($cluster, 'app_locked');
	is($cluster->sql(3, $PROBLEMS), 'app_locked differs', 'but unlocks no role');
	like(
		$cluster->sql_error(2, $_),
		qr/cannot (?:change role|replace the comment)/,
		"$_ is refused"
	) for 'GRANT quorum_admin TO app_revoked', q{COMMENT ON ROLE quorum_managed IS 'ours'};
	$cluster->sql(2, <<'SQL');
ALTER ROLE app_locked LOGIN;
GRANT quorum_writer TO app_revoked;
ALTER ROLE app_plain VALID UNTIL 'infinity' CONNECTION LIMIT -1;
SELECT quorum.login_drop('app_dropped'), quorum.apply_logins();
SQL
	set_password($cluster, 'app_dropped');
	is($cluster->sql(2, $PROBLEMS), '', 'each difference can be ended');
	is( $cluster->sql(2, $ROLES),
		$cluster->sql(1, "$PROBLEMS;\n$ROLES") =~ s/\A\n//r,
		'the roles are then those of the others');
	ok( $cluster->wait_until(
			'the setting',
			sub {
				$cluster->sql(1, q{SELECT rolconfig FROM pg_roles WHERE rolname = 'app_plain'}) eq
				  '{pg_quorum.commit_mode=immediate}';
			}),
		"a member's setting has reached the cluster");
	$cluster->stop;
}

done_testing();
