# Fleet::Faults - what goes wrong around the workers.
#
# A fault has "hosts" that do not serve while it lasts, and can have the functions "mend" and "tend".
# The latter is called now and then.  With "hits_all", any worker can get errors although all hosts serve.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Faults.pm

package Fleet::Faults;

use strict;
use warnings;
use HostServers 'pg_ctl';
use Hosts::System 'must';

sub victim
{
	my ($site, $dice) = @_;
	return $dice->chance(0.5) ? $site->{bed}->leader : $dice->one_of($site->members);
}

sub power
{
	my ($site, $dice) = @_;
	my $host = victim($site, $dice);
	$host->power_cut;
	return { hosts => [$host], mend => sub { $host->power_on } };
}

sub stop
{
	my ($site, $dice) = @_;
	my $host = victim($site, $dice);
	pg_ctl($host, 'stop');
	return { hosts => [$host], mend => sub { pg_ctl($host, 'start') } };
}

sub freeze
{
	my ($site, $dice, $client) = @_;
	my $host = $dice->chance(0.5) ? victim($site, $dice) : $client;
	$host->freeze(network => $dice->chance(0.5));
	return { hosts => [$host], mend => sub { $host->thaw } };
}

# Clients still reach the members that have lost the others.
sub partition
{
	my ($site, $dice) = @_;
	my @hosts = $dice->chance(0.3) ? $site->members : victim($site, $dice);
	for my $host (@hosts)
	{
		$site->{bed}->partition($host, [ grep { $_ != $host } $site->members ]);
	}
	return { hosts => \@hosts, mend => sub { $site->{bed}->heal } };
}

# Either its statements arrive late, or their answers do.
sub cut
{
	my ($site, $dice, $client) = @_;
	$site->{bed}->drop($dice->shuffled($client, $site->{bed}->others($client)),
		only => $dice->one_of(qw(all data)));
	return { hosts => [$client], mend => sub { $site->{bed}->heal } };
}

sub slow
{
	my ($site, $dice, $client) = @_;
	$client->delay($dice->one_of(20, 100), 10);

	# not every kernel can limit a rate
	my $is_narrow = eval {
		must(qw(tc qdisc add dev), $client->cable, qw(root tbf rate 2mbit burst 32k latency 200ms));
		1;
	};
	return {
		text => $client->name,
		mend => sub {
			must(qw(tc qdisc delete dev), $client->cable, 'root') if $is_narrow;
			$client->delay(0);
		}
	};
}

sub pooler
{
	my ($site) = @_;
	$site->stop_pooler;
	return { hosts => [ $site->host('pooler') ], mend => sub { $site->start_pooler } };
}

sub signal_sessions
{
	my ($how, @members) = @_;
	$_->sql("SELECT pg_${how}_backend(pid) FROM pg_stat_activity WHERE usename LIKE 'app%'")
	  for @members;
	return;
}

sub signals
{
	my ($site, $dice) = @_;
	return {
		hits_all => 1,
		tend => sub {
			signal_sessions($dice->one_of(qw(cancel terminate)), $dice->one_of($site->members));
		}
	};
}

sub full
{
	my ($site, $dice) = @_;
	my $host = victim($site, $dice);
	my $crowd = $site->{crowds}{ $host->name };
	$crowd->fill;
	signal_sessions('terminate', $host);
	return { hosts => [$host], tend => sub { $crowd->fill }, mend => sub { $crowd->leave } };
}

# All members are almost full.  Pools keep what they get, so the crowd makes room again.
sub tight
{
	my ($site) = @_;
	my @crowds = values %{ $site->{crowds} };
	my $tend = sub { $_->fill && $_->leave(3) for @crowds };
	return { hits_all => 1, tend => $tend, mend => sub { $_->leave for @crowds } };
}

# On one member, names mean other keys for the workers that can go elsewhere.
sub prefix
{
	my ($site, $dice, undef, $round) = @_;
	my $host = victim($site, $dice);
	my $other =
	  $dice->one_of(grep { $_ ne $round->{prefix} } '', 'other/', 'shop/kv/', '{database}/');
	my @roles =
	  map { $_->{role} } grep { $_->{is_direct} && !$_->{needs}{ $host->name } } $round->workers;
	my $alter = sub {
		my ($action) = @_;
		$host->sql("SET client_min_messages = error; ALTER ROLE $_ IN DATABASE postgres $action")
		  for @roles;
		signal_sessions('terminate', $site->members);
	};

	# a client that has had no answer would take that prefix for its own
	$round->catch_up($round->workers);
	$alter->("SET quorum.prefix = '$other'");
	return { text => $host->name . " '$other'", mend => sub { $alter->('RESET quorum.prefix') } };
}

my %faults = (
	power => [ 3, \&power ],
	stop => [ 1, \&stop ],
	freeze => [ 2, \&freeze ],
	partition => [ 3, \&partition ],
	cut => [ 3, \&cut ],
	slow => [ 2, \&slow ],
	pooler => [ 1, \&pooler ],
	signals => [ 2, \&signals ],
	prefix => [ 3, \&prefix ],
	full => [ 1, \&full ],
	tight => [ 2, \&tight ]);

sub cause
{
	my ($round, $dice) = @_;
	my $kind =
	  $dice->weighted(map { $_ => $faults{$_}[0] } grep { $round->wants($_) } keys %faults);
	my $fault =
		$kind
	  ? $faults{$kind}[1]->($round->{site}, $dice, $dice->one_of($round->workers)->{host}, $round)
	  : {};
	my @names = map { $_->name } @{ $fault->{hosts} // [] };
	return {
		%$fault,
		down => { map { $_ => 1 } @names },
		text => join(' ', $kind // 'none', $fault->{text} // @names)
	};
}

1;
