# A tired operator.  Each round makes a cluster with the command, and draws faults and commands: right
# and mistyped ones, on any machine, interrupted, two at once.  Then the network heals, and the operator
# does what "pg_quorum doctor" prints.  A line "WRONG (ORACLE)" in the transcript fails the round:
#
#   healthy    the advice leads to one healthy cluster
#   second     it never founds a second one, nor revives one that can meet its successor
#   silence    two clusters that reach each other say so
#   writes     no acknowledged write is missing, unless a command has said so beforehand
#   status     status 0 means that the state asked for is true
#   majority   no command costs the majority unless it has said so, even just after a fault
#   settles    members notice each fault, and a sound majority takes writes
#   dropped    a role that is dropped is out
#   ends       each command ends ...
#   message    ... without an error of Perl
#   refused    a line with a word too many fails, and changes nothing; ...
#   words      ... or it does what that word says (see also random_slips.pl)
#
# PGQ_FAULT_SEED has the seeds of the first rounds, with commas, and further ones count on.  A seed repeats
# the draws, but not who wins an election, or how far an interrupted command gets.
#
#   PGQ_FAULT_SECONDS      begin new rounds for so long, also after a failure
#   PGQ_OPERATOR_JOBS      rounds at a time; they wait most of the time
#   PGQ_OPERATOR_RELEASE   if set, test the last release in place of this tree
#
# Tier: all
# Needs: hosts, last-release
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/random_operator.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Operator::Round;
use Releases;
use Rounds;
use Test::More;

my $obstacle = Hosts::obstacle();
plan(skip_all => $obstacle) if $obstacle;
Hosts::Member::use_release(last_release()) if $ENV{PGQ_OPERATOR_RELEASE};

# The default round interrupts no command, so it goes the same way on a slow machine.
Rounds::play_all(\&Operator::Round::play, $ENV{PGQ_OPERATOR_JOBS} // 1, 18);

done_testing();
