# The steps of t/etcd/patroni.pl with the newest Patroni, TLS and a user.  The failovers need PGQ_SOAK.
#
# Tier: all
# Needs: patroni, newest-patroni
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/newest_patroni.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use PatroniSteps 'use_patroni';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $program = etcd_tool('patroni/bin/patroni')
  or plan(skip_all => 'no newer Patroni: scripts/etcd-tools installs it where pip can get it');
my $cluster = QuorumCluster->new('patroni_tls', gateway => 1)->start;
my ($tls, $ca) = $cluster->serve_tls_everywhere(PostgreSQL::Test::Utils::tempdir());

# The user may do nothing but what Patroni needs.
$cluster->sql(1, <<'SQL');
SELECT quorum.user_add('root', 'of-root'), quorum.user_grant_role('root', 'root');
SELECT quorum.role_add('patroni'), quorum.role_grant_permission('patroni', 'readwrite', '/service/demo/', prefix => true);
SELECT quorum.user_add('patroni', 'of-patroni'), quorum.user_grant_role('patroni', 'patroni');
SELECT quorum.auth_enable();
SQL
use_patroni(
	$cluster,
	failovers => !!$ENV{PGQ_SOAK},
	programs => $program =~ s{/patroni$}{}r,
	etcd3 => '  hosts: '
	  . "$tls\n  protocol: https\n  cacert: $ca\n  username: patroni\n  password: of-patroni");
$cluster->stop;
done_testing();
