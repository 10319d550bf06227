# Patroni is the judge.  Each round sets up three Debian machines with systemd, by the page on Patroni
# or by the playbook.  Each of its days has routine steps, a trouble, the advice of "pg_quorum doctor",
# and a power cut of the primary.  test/README.md has more.  The oracles:
#
#   two primaries   no two servers commit at the same time
#   routine         no routine step demotes the primary, nor does the move from etcd
#   failover        after the advice, the death of the primary leads to a failover
#   primary         there is a primary, and two replicas follow it
#   healthy         the advice leads to a cluster without findings
#   boot            a member starts with its machine
#   neighbour       pg_dumpall dumps the database
#   repeat          the playbook changes nothing twice; neither it nor the page makes a second cluster
#   command         the commands of the page and the routine succeed
#
# Besides the variables of Rounds.pm:
#
#   PGQ_PATRONI_JOBS   rounds at a time; they wait most of the time
#   PGQ_PATRONI_DAYS   days of a round
#   PGQ_CASES          names from the tables in t/lib/Failover, which are taken in place of draws
#
# Tier: all
# Needs: hosts, ansible, patroni, packaging, etcd, psycopg2, systemd, newest-patroni, real-initdb, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/random_patroni.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcd_tool);
use Failover::Round;
use File::Basename 'dirname';
use Hosts;
use Rounds;
use Test::More;

Hosts::Debian::require_support();
plan(skip_all => 'Ansible is not installed') if !-x '/usr/bin/ansible-playbook';
my $newest = etcd_tool('patroni/bin/patroni')
  or plan(skip_all => 'no newer Patroni: scripts/etcd-tools installs it where pip can get it');

# The default rounds
my %cases_of = (
	1 => 'page debian disable restore dump_all blackout',
	2 => 'playbook newest mask reboot stop_service restart_all lost_first_machine',
	3 => 'etcd debian enable upgrade transfer cut_power second_create');

sub play
{
	my ($seed, $logs) = @_;
	return Failover::Round::play(
		seed => $seed,
		logs => $logs,
		days => $ENV{PGQ_PATRONI_DAYS} // ($cases_of{$seed} ? 1 : 3),
		newest => dirname($newest),
		cases => [ split(/[ ,]+/, $ENV{PGQ_CASES} // $cases_of{$seed} // '') ]);
}

Rounds::play_all(\&play, $ENV{PGQ_PATRONI_JOBS} // 3, sort keys %cases_of);

done_testing();
