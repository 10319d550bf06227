# Volumes that are late, lost, replaced, moved or old, on machines with systemd.  Each round draws a
# layout, and such faults among reboots, power cuts and upgrades of PostgreSQL.  Automation repeats its
# commands meanwhile.  Then the operator does what "pg_quorum doctor" prints.
# lib/Operator/Volumes/Round.pm lists the oracles.
#
# PGQ_FAULT_SEED has the seeds of the first rounds, with commas, and further ones count on.
#
#   PGQ_FAULT_SECONDS      begin new rounds for so long, also after a failure
#   PGQ_OPERATOR_JOBS      rounds at a time
#   PGQ_CLI_DIR            test the command in this folder of another tree, and that tree's maintainer scripts
#
# Tier: all
# Needs: hosts, patroni, packaging, etcd, systemd, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_mounts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::Debian;
use Operator::Volumes::Round;
use Operator::Volumes::Systemd;
use Rounds;
use Test::More;

Hosts::Debian::require_support();

Rounds::play_all(
	sub { Operator::Volumes::Round::play('Operator::Volumes::Systemd', @_) },
	$ENV{PGQ_OPERATOR_JOBS} // 1,
	2, 9, 10);

done_testing();
