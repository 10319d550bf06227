# Differential - the same random requests to an etcd and to our members: test/etcd/differential.
#
#   compare_with('etcd');    # the tests of a whole file
#
# The first answer that is wrong ends it, and the output says how to repeat it.
# PGQ_DIFFERENTIAL_SEEDS sets the seeds; by default each kind of run comes once.  PGQ_SOAK doubles their length.
# With PGQ_DIFFERENTIAL_SECONDS, no seed begins after this time.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Differential.pm

package Differential;

use strict;
use warnings;
use Exporter 'import';
use File::Basename 'dirname';
use IPC::Run;
use QuorumCluster;
use Test::More;

our @EXPORT_OK = qw(compare_with);

sub compare_with
{
	my ($etcd) = @_;
	my $seeds = $ENV{PGQ_DIFFERENTIAL_SEEDS} // ($ENV{PGQ_SOAK} ? '1-9' : '1-5,8');
	my $seconds = $ENV{PGQ_DIFFERENTIAL_SECONDS} // 0;
	my $cluster = QuorumCluster->new(
		'differential',
		gateway => 1,
		conf => "pg_quorum.request_timeout = '120s'")->start;
	my ($out, $err) = ('', '');
	my $ran = IPC::Run::run(
		[
			dirname(__FILE__) . '/../../test/etcd/differential', '--etcd',
			$etcd, '--subject',
			$cluster->endpoints, '--seeds',
			$seeds, '--seconds',
			$seconds, '--steps',
			$ENV{PGQ_SOAK} ? 250 : 125
		],
		'<',
		\undef,
		'>',
		\$out,
		'2>',
		\$err,
		IPC::Run::timeout($seconds + 600));
	note($_) for split(/\n/, $out);
	my ($version) = $out =~ /^reference: (.*)$/m;
	$version //= $etcd;
	pass("$version, $_: every answer as etcd's")
	  for $out =~ /^(seed \d+ \(\w+, \d+ steps\)): equal$/mg;
	ok($ran, "$version: no answer differs in what is exact") or diag($out, $err);
	my ($passed) = $out =~ /^(\d+) passed, 0 failed$/m;
	cmp_ok($passed // 0, '>=', 1, "$version: requests were compared");

	is($cluster->differences, '', 'all members are equal');
	is($cluster->findings, '', 'all pages are sound');
	$cluster->stop;
	return;
}

1;
