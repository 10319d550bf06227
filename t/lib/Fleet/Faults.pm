# Fleet::Faults - what goes wrong around the workers.
#
# A fault has "hosts" that do not serve while it lasts, and can have the functions "mend" and "tend".
# The latter is called now and then.  With "hits_all", any worker can get errors although all hosts serve.
# "denies" has the workers that lack their privileges on a member.
# The workers behind the hosts in "delays" need not get on, but must keep their locks.
# A fault tells Fleet::Ways what it blocks, unless the gauges of the members see that.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Faults.pm

package Fleet::Faults;

use strict;
use warnings;
use Fleet::Chores;
use HostServers 'pg_ctl';
use Hosts::System 'must';

sub power
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	$host->power_cut;
	return { hosts => [$host], mend => sub { $host->power_on } };
}

sub stop
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	pg_ctl($host, 'stop');
	return { hosts => [$host], mend => sub { pg_ctl($host, 'start') } };
}

sub freeze
{
	my ($round, $dice, $client) = @_;
	my $host = $dice->chance(0.7) ? $round->{site}->victim($dice) : $client->{host};
	my $unblock = $round->{ways}->block(hosts => [$host]);
	$host->freeze(network => $dice->chance(0.5));
	return { hosts => [$host], mend => sub { $host->thaw; $unblock->() } };
}

# Clients still reach the members that have lost the others.
sub partition
{
	my ($round, $dice) = @_;
	my $site = $round->{site};
	my @hosts = $dice->chance(0.3) ? $site->members : $site->victim($dice);
	for my $host (@hosts)
	{
		$site->{bed}->partition($host, [ grep { $_ != $host } $site->members ]);
	}
	return { hosts => \@hosts, mend => sub { $site->{bed}->heal } };
}

# Either its statements arrive late, or their answers do.
sub cut
{
	my ($round, $dice, $client) = @_;
	my ($bed, $host) = ($round->{site}{bed}, $client->{host});
	my $unblock = $round->{ways}->block(hosts => [$host]);
	$bed->drop($dice->shuffled($host, $bed->others($host)), only => $dice->one_of(qw(all data)));
	return { hosts => [$host], mend => sub { $bed->heal; $unblock->() } };
}

sub slow
{
	my ($round, $dice, $client) = @_;
	my $host = $client->{host};
	my $milliseconds = $dice->one_of(20, 100);
	$round->{links}->set_delay($host, $milliseconds);

	my $widen = $dice->chance(0.5) && $round->{links}->narrow($host);
	return {
		text => $host->name . " $milliseconds ms" . ($widen ? ', narrow' : ''),
		mend => sub {
			$widen->() if $widen;
			$round->{links}->set_delay($host, $client->{delay});
		}
	};
}

sub pooler
{
	my ($round) = @_;
	my $site = $round->{site};
	my $unblock = $round->{ways}->block(hosts => [ $site->host('pooler') ]);
	$site->stop_pooler;
	return {
		hosts => [ $site->host('pooler') ],
		mend => sub { $site->start_pooler; $unblock->() }
	};
}

sub full
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	my $crowd = $round->{site}{crowds}{ $host->name };
	my $unblock = $round->{ways}->block(hosts => [$host], logins => 1);
	$crowd->fill;
	Fleet::Chores::signal_sessions($round, 'terminate', $host);
	return {
		hosts => [$host],
		tend => sub { $crowd->fill },
		mend => sub { $crowd->leave; $unblock->() }
	};
}

# All members are almost full.  Pools keep what they get, so the crowd makes room again.
sub tight
{
	my ($round) = @_;
	my @crowds = values %{ $round->{site}{crowds} };
	my $unblock = $round->{ways}->block(logins => 1);
	return {
		hits_all => 1,
		tend => sub { $_->fill && $_->leave(3) for @crowds },
		mend => sub { $_->leave for @crowds; $unblock->() }
	};
}

# On one member, names mean other keys for the workers that can go elsewhere.
sub prefix
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	my $other =
	  $dice->one_of(grep { $_ ne $round->{prefix} } '', 'other/', 'shop/kv/', '{database}/');
	my @workers = grep { $_->{is_direct} && !$_->{needs}{ $host->name } } $round->workers;
	my $alter = sub {
		my ($action) = @_;
		$host->sql(
			"SET client_min_messages = error; ALTER ROLE $_->{role} IN DATABASE postgres $action")
		  for @workers;
		Fleet::Chores::signal_sessions($round, 'terminate', $round->{site}->members);
	};

	# a client that has had no answer would take that prefix for its own
	$round->catch_up($round->workers);
	my $unblock = $round->{ways}->block(hosts => [$host], workers => \@workers);
	$alter->("SET quorum.prefix = '$other'");
	return {
		text => $host->name . " '$other'",
		mend => sub { $alter->('RESET quorum.prefix'); $unblock->() }
	};
}

my %faults = (
	power => [ 4, \&power ],
	stop => [ 1, \&stop ],
	freeze => [ 3, \&freeze ],
	partition => [ 3, \&partition ],
	cut => [ 2, \&cut ],
	slow => [ 2, \&slow ],
	pooler => [ 1, \&pooler ],
	prefix => [ 2, \&prefix ],
	full => [ 1, \&full ],
	tight => [ 2, \&tight ],
	standby => [ 2, \&Fleet::Chores::standby ],
	signals => [ 2, \&Fleet::Chores::signals ],
	restart => [ 1, \&Fleet::Chores::restart ],
	restart_proxy => [ 0.5, \&Fleet::Chores::restart_proxy ],
	reload => [ 0.5, \&Fleet::Chores::reload ],
	transfer => [ 1, \&Fleet::Chores::transfer ],
	compaction => [ 0.5, \&Fleet::Chores::compaction ],
	idle_timeout => [ 1, \&Fleet::Chores::idle_timeout ],
	bar => [ 4, \&Fleet::Chores::bar ],
	removal => [ 0.7, \&Fleet::Chores::removal ],
	addition => [ 0.5, \&Fleet::Chores::addition ]);

sub cause
{
	my ($round, $dice) = @_;
	my $kind =
	  $dice->weighted(map { $_ => $faults{$_}[0] } grep { $round->wants($_) } keys %faults);
	my $fault = $kind ? $faults{$kind}[1]->($round, $dice, $dice->one_of($round->workers)) : {};
	my @names = map { $_->name } @{ $fault->{hosts} // [] };
	return {
		%$fault,
		down => { map { $_ => 1 } @names },
		text => join(' ', $kind // 'none', $fault->{text} // @names)
	};
}

1;
