# Fleet::Oracles - compares what the jobs have said with the history of the store.
#
# Each function returns what is wrong, as sentences.  A job has begun after the revision "after", and
# has ended before any revision that is greater than "until".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Oracles.pm

package Fleet::Oracles;

use strict;
use warnings;
use Fleet::Calls;
use Fleet::Outages;
use Fleet::Worker qw(latest said);
use List::Util qw(any first none uniq);

sub words { my ($line) = @_; return split(/ /, $line // '') }
sub items { my ($line) = @_; return join(',', sort(split(/,/, (words($line))[1] // ''))) }

# Does it end by itself?
sub is_call
{
	my ($job) = @_;
	return scalar($job->{command} =~ /^(?:get|put|putif|putttl|delete|cas|txn|once)$/);
}

# What a configuration or a list of instances should have, now or at a revision
sub contents
{
	my ($history, $job, $revision) = @_;
	my $name = $job->{arguments}[0];
	return join(',', sort map { $_->{value} } $history->range("services/$name/", $revision))
	  if $job->{command} eq 'discover';
	return join(',',
		sort map { substr($_->{key}, length($name)) . "=$_->{value}" }
		  $history->range($name, $revision));
}

# Has a follower all that the store has now?
sub is_current
{
	my ($history, $job) = @_;
	return said($job, 'event') >= $history->changes(@{ $job->{arguments} })
	  if $job->{command} eq 'watch';
	return said($job, 'has') && items(latest($job, 'has')) eq contents($history, $job)
	  if $job->{command} ne 'observe';
	my ($head) = $history->range('chief/');
	return ((words(latest($job, 'leader')))[0] // '') eq ($head ? $head->{created} : '-');
}

sub ending
{
	my ($history, $job) = @_;
	my ($end, $state) = words(latest($job, 'ended')) or return;
	my $is_call = is_call($job);

	# An outage ends only writes, and waits that have a timeout (clients/README.md#errors).
	my $is_outage = defined $state && Fleet::Outages::explains($job, $state);
	my %has_cause = (
		ok => $is_call || $job->{stopped},
		cancelled => $job->{stopped},
		timeout => $job->{has_timeout},
		lost => $job->{holder}
		? $job->{holder}{may_lose} || $job->{holder}{stopped}
		: $job->{may_lose},
		compacted => $job->{command} eq 'watch'
		  && $history->{oldest} >= ((words(latest($job, 'event')))[0] // $job->{arguments}[1] + 1),
		failed => $is_outage && $job->{has_timeout},
		unknown => $is_outage
		  && ($job->{has_timeout} || ($is_call && $job->{command} !~ /get|once/)));
	return if $has_cause{$end};

	# A call reports a missing privilege at once (clients/README.md#errors).
	return if $is_call && $job->{met_denial} && $end eq 'failed' && $state eq '42501';
	return
	  if $job->{is_closed} && $end !~ /^(?:driver|timeout|compacted)$/;    # clients/README.md#close
	return 'has ended without cause: ' . latest($job, 'ended');
}

sub snapshots
{
	my ($history, $job) = @_;
	my $least = $job->{after};
	for my $line (said($job, 'has'))
	{
		my ($revision) = words($line);
		return "has gone back from revision $least to $revision" if $revision < $least;
		my $expected = contents($history, $job, $least = $revision);
		return sprintf('has "%.200s" at revision %d, and the store "%.200s"',
			items($line), $revision, $expected)
		  if items($line) ne $expected;
	}
	return;
}

sub events
{
	my ($history, $job) = @_;
	my @expected = map { join(' ', @$_{qw(revision key)}, $_->{value} // '-') }
	  $history->changes(@{ $job->{arguments} });
	my @got = said($job, 'event');
	my $wrong = (first { $got[$_] ne ($expected[$_] // '') } 0 .. $#got) // return;
	return sprintf('has the event "%.100s" in place of "%.100s"',
		$got[$wrong], $expected[$wrong] // 'none');
}

# The key with this token, and how many were still ahead of it just before its end
sub place
{
	my ($history, $lock, $token) = @_;
	my @changes = $history->changes("$lock/", $token - 1);
	my $place = (first { $_->{created} == $token } @changes) // return;
	my $end = first { $_->{key} eq $place->{key} && !defined $_->{value} } @changes;
	return ($place,
		scalar grep { $_->{created} < $token }
		  $history->range("$lock/", $end && $end->{revision} - 1));
}

sub order
{
	my ($history, $job) = @_;
	for my $token (said($job, 'held'))
	{
		my ($place, $ahead) = place($history, $job->{lock}, $token)
		  or return "has the token $token, which no key had";
		return "was admitted with the token $token behind $ahead others"
		  if $ahead >= (Fleet::Calls::CAPACITY->{ $job->{lock} } // 1);
		next if $job->{may_lose};
		my ($holder) = $place->{value} =~ /(w\d+:\d+#\w+)/
		  or return "has no name in the key with the token $token";
		return "has lost its place in the queue before it got the token $token"
		  if any { $_->{lease} && $_->{created} < $token && $_->{value} =~ /\Q$holder\E\b/ }
		  $history->changes("$job->{lock}/", $job->{after});
	}
	return said($job, 'held') > 1
	  && !$job->{may_lose} ? 'has lost its leadership without cause' : ();
}

sub leaders
{
	my ($history, $job, $jobs) = @_;
	my %address = map {
		my $lead = $_;
		map { $_ => $lead->{arguments}[2] } said($lead, 'held')
	} grep { $_->{command} eq 'lead' } @$jobs;
	my $before = 0;
	for my $line (grep { $_ ne '-' } said($job, 'leader'))
	{
		my ($token, $address) = words($line);
		my ($place, $ahead) = place($history, 'chief', $token);
		return "has seen the leader $token after $before" if $token <= $before;
		return "has seen the leader $token, which has never led" if !$place || $ahead;
		return "has seen a wrong address: $line"
		  if !$address || $address ne ($address{$token} // $address);
		$before = $token;
	}
	return;
}

# The answer of a call if it is executed just after this revision, with the keys that it then puts
sub model
{
	my ($history, $job, $revision) = @_;
	my ($command, $key, $expected, undef, $other) = ($job->{command}, @{ $job->{arguments} });
	my ($old, $next) = ($history->version($key, $revision), $revision + 1);
	return $old->{revision} ? "$old->{value} $old->{revision}" : '-' if $command eq 'get';
	return ($next, $key) if $command eq 'put';
	return $old->{revision} == $expected ? (1, $key) : 0 if $command eq 'cas';
	return $old->{value} eq $expected ? ("1 $next", $key, $other) : "0 $old->{value}"
	  if $command eq 'txn';
	return
	   !$old->{revision} ? 0
	  : $history->version($key, $next)->{revision} ? 'the key is still there'
	  : 1;
}

# No two calls put the same value, so the history shows what each has done.
sub call
{
	my ($history, $job) = @_;
	my $result = latest($job, 'result');
	my $value = $job->{arguments}[ $job->{command} eq 'put' ? 1 : 2 ] // '';
	my $effect = join(', ',
		map { "$_->{key} at $_->{revision}" }
		grep { ($_->{value} // '-') eq $value } $history->changes('kv/', $job->{after}));
	return if !defined $result && !$effect;
	return "claims that it was not executed, but has put $effect"
	  if (latest($job, 'ended') // '') =~ /^failed/;
	for my $revision ($job->{after} .. (defined $result && $job->{until} || $history->{revision}))
	{
		my ($answer, @keys) = model($history, $job, $revision);
		return
		  if $answer eq ($result // $answer)
		  && $effect eq join(', ', map { "$_ at " . ($revision + 1) } @keys);
	}
	return 'fits no revision with the result "' . ($result // '') . "\" and the puts \"$effect\"";
}

# It is a put, which writes only while a key of its holder exists, and not at all if it reports the loss.
sub put_as_holder
{
	my ($history, $job) = @_;
	my ($holder, undef, $key, $value) = ($job->{holder}, @{ $job->{arguments} });
	my $put = first { ($_->{value} // '') eq $value } $history->changes($key, $job->{after});
	my %is_own = map { $_ => 1 } said($holder, 'held');
	return "has written at revision $put->{revision} without the lock"
	  if $put && none { $is_own{ $_->{created} } }
	  $history->range("$holder->{lock}/", $put->{revision});
	return "has reported the loss of the lock, but has written at revision $put->{revision}"
	  if $put && !$job->{is_closed} && (latest($job, 'ended') // '') eq 'lost';
	return call($history, { %$job, command => 'put', arguments => [ $key, $value ] });
}

# No other call writes its key.  Fleet::Round waits for the expiry.
sub put_with_ttl
{
	my ($history, $job) = @_;
	my ($key, $value, $ttl) = @{ $job->{arguments} };
	my ($put, $deletion, $more) = @{ $history->{versions}{$key} // [] };
	my $result = latest($job, 'result');
	return defined $result ? "has put nothing at revision $result" : () if !$put;
	return 'claims that it was not executed, but has put its key'
	  if (latest($job, 'ended') // '') =~ /^failed/;
	return "has the result $result for revision $put->{revision}"
	  if ($result // $put->{revision}) != $put->{revision};
	return 'has put another value' if $put->{value} ne $value;
	return 'has put its key without a lease' if !$put->{lease};
	return 'has put its key twice' if $more || defined(($deletion // {})->{value});
	return 'has put a key that has expired early'
	  if $deletion && $deletion->{seen_at} < $job->{began} + $ttl;
	return;
}

sub once
{
	my ($history, $job, $jobs) = @_;
	my @callers =
	  grep { $_->{command} eq 'once' && $_->{arguments}[0] eq $job->{arguments}[0] } @$jobs;
	return 'is not the only first'
	  if said($job, 'first') && grep({ said($_, 'first') } @callers) > 1;
	return (none { !said($_, 'later') } @callers) ? 'is later, and so are all others' : ();
}

# Nobody begins to work while as many earlier holders as the lock admits have a step ahead of them.
sub overlaps
{
	my ($lock, $capacity, @jobs) = @_;
	my (%first, %final);
	for my $line (
		map { said($_, 'work') }
		grep { ($_->{lock} // '') eq $lock && !$_->{is_revoked} } @jobs)
	{
		my ($token, $time) = words($line);
		$first{$token} //= $time;
		$final{$token} = $time;
	}
	my @tokens = map { said($_, 'held') } grep { ($_->{lock} // '') eq $lock } @jobs;
	return "two holders of \"$lock\" had the same token" if uniq(@tokens) < @tokens;
	return map { "the holder $_ of \"$lock\" has worked beside earlier ones" }
	  grep {
		my $token = $_;
		grep({ $_ < $token && $final{$_} > $first{$token} } keys %final) >= $capacity
	  } keys %first;
}

# Deletions have no value that tells whose they are, so they are counted.
sub deletions
{
	my ($history, @jobs) = @_;
	my $made = grep { !defined $_->{value} } $history->changes('kv/');
	my @results =
	  map { latest($_, 'result') // 'unknown' } grep { $_->{command} eq 'delete' } @jobs;
	return if $made >= grep({ $_ eq '1' } @results) && $made <= grep { $_ ne '0' } @results;
	return "the store has $made deletions for the results @results";
}

my %oracles = (
	config => \&snapshots,
	discover => \&snapshots,
	watch => \&events,
	lock => \&order,
	lead => \&order,
	observe => \&leaders,
	once => \&once,
	putif => \&put_as_holder,
	putttl => \&put_with_ttl,
	map { $_ => \&call } qw(get put delete cas txn));

sub judge
{
	my ($history, @jobs) = @_;
	my @wrong = (
		deletions($history, @jobs),
		map { overlaps($_, Fleet::Calls::CAPACITY->{$_}, @jobs) }
		  sort keys %{ +Fleet::Calls::CAPACITY });
	for my $job (@jobs)
	{
		push @wrong,
		  map { "$job->{name}$job->{id} $_" } map { $_->($history, $job, \@jobs) } \&ending,
		  $oracles{ $job->{command} } // ();
	}
	return @wrong;
}

1;
