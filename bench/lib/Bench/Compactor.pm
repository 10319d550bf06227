# Bench::Compactor - compact a cluster as Kubernetes does: each time to the revision
# of the time before.
#
# The members' own periodic compaction would do the same.  But it would go on between
# the measurements, and it does not tell when the old versions are removed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Compactor.pm

package Bench::Compactor;

use strict;
use warnings;
use IPC::Open3;
use List::Util qw(max);
use Time::HiRes qw(time);

sub new { my ($class) = @_; return bless { calls => [], compacted => 0, next => 0 }, $class }

# Does not wait for the compaction.
sub compact
{
	my ($self, $cluster, $member) = @_;
	if ($self->{next} > $self->{compacted})
	{
		my $pid = open3(my $input, my $output, undef,
			qw(curl --silent --show-error --fail-with-body --noproxy * --max-time 600), '--write-out', ' %{time_total}',
			'--data', qq({"revision": $self->{next}, "physical": true}), $cluster->url($member, 'kv/compaction'));
		push @{ $self->{calls} }, { pid => $pid, output => $output, began => time() };
		$self->{compacted} = $self->{next};
	}
	$self->{next} = $cluster->post($member, 'maintenance/status', {})->{header}{revision};
	return;
}

# Wait for the compactions.  Returns when the last one ended, or 0 if there was none.
sub finish
{
	my ($self) = @_;
	my $ended = 0;
	for my $call (splice(@{ $self->{calls} }))
	{
		my $answer = join('', readline($call->{output}));
		waitpid($call->{pid}, 0);

		# on a machine that stalls, the next call can be first
		die "a compaction has failed: $answer\n" if $? && $answer !~ /has been compacted/;
		$ended = max($ended, $call->{began} + (split(' ', $answer))[-1]);
	}
	return $ended;
}

1;
