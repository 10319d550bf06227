# Applications::Events - what happens to the cluster and the proxy.  None of it changes who may do what.
#
# Each function gets a step as in Changes.pm, which also has the stock and a list of backups.  It
# returns the members on which all credentials are to be tried.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Events.pm

package Applications::Events;

use strict;
use warnings;
use Certificates 'issue_certificate';

# A member is killed or stopped, and misses the next changes; or it comes back.
sub outage
{
	my ($step) = @_;
	my ($site, $dice) = @$step{qw(site dice)};
	if (my ($member) = $site->down)
	{
		$site->start($member);
		return $member;
	}
	$site->stop($step->{member}, $dice->one_of(qw(immediate fast)));
	return;
}

# The machine that is replaced has the keys for tokens and certificates, but they open no door.
sub replacement
{
	my ($step) = @_;
	my $site = $step->{site};
	$site->stop($step->{member}, 'immediate') if !$site->down;
	my ($member) = $site->down;
	my $tls = $site->replace($member, $step->{dice}->one_of($site->running));
	$step->{model}->end_tokens;
	for my $name ('root', $step->{name})
	{
		my $path = $site->new_path;
		issue_certificate(
			$path,
			subject => "/CN=$name",
			issuer => "$tls/ca",
			config => '/dev/null',
			extensions => ['extendedKeyUsage=clientAuth']);
		$step->{model}
		  ->give_out(name => $name, kind => 'certificate', secret => $path, has_ended => 1);
	}
	return $member;
}

sub backup
{
	my ($step) = @_;
	push(@{ $step->{backups} }, $step->{site}->new_path);
	$step->{site}->command($step->{member}, '', 'backup', $step->{backups}[-1]);
	return;
}

sub restore_keys
{
	my ($step, @options) = @_;
	backup($step) if !@{ $step->{backups} };
	my $backup = $step->{dice}->one_of(@{ $step->{backups} });
	$step->{site}->command($step->{member}, '', 'restore', $backup, qw(--replace --yes), @options);
	$step->{stock}->plant_all;
	return $step->{dice}->one_of($step->{site}->running);
}

sub restore_everything
{
	my ($step) = @_;
	$step->{model}->forget_valid_tokens;
	return restore_keys($step, '--everything');
}

sub reopening
{
	my ($step) = @_;
	$step->{site}->command($step->{member}, '', 'auth', $_, '--yes') for qw(off on);
	$step->{model}->end_tokens;
	return $step->{dice}->one_of($step->{site}->running);
}

sub failover
{
	my ($step) = @_;
	$step->{proxy}->fail_over;
	return;
}

1;
