# Failover::Doctor - ends the faults, and does what "pg_quorum doctor" prints.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Doctor.pm

package Failover::Doctor;

use strict;
use warnings;
use Failover::Page;
use JSON::XS;
use Timeout 'happens_within';

# Seconds after which no further advice is asked for
use constant LIMIT => 600;

# "replace" says what the machine of the lost member has to run.
sub replace
{
	my ($site, $asked, $finding) = @_;
	my $lost = $site->bed->host($finding->{text} =~ /"(\w+)"/);
	return if !$lost->{has_lost_member};
	my $output = $site->type($asked, "$finding->{command} --yes");
	my ($join) = $output =~ /^ +(pg_quorum join .*)/m;
	$join =~ s{ADDRESS(?: --client-url \S+)?}{\$ADDRESS --client-url https://\$ADDRESS:2379};
	$site->type($lost, 'pg_quorum destroy --yes');
	$site->type($lost, $join, stdin => $output);
	delete $lost->{has_lost_member};
	return;
}

sub follow
{
	my ($site, $asked, $finding) = @_;
	return replace($site, $asked, $finding) if $finding->{id} eq 'lost-member';

	# No majority is lost for good, and each doctor is asked anyway.
	my $line = $finding->{command} // return;
	return if $line =~ /\Apg_quorum (?:recover|token|doctor)\z/;
	$line .= ' --yes' if $line =~ /revoke|rejoin|remove/;
	$site->attempt($finding->{run_on} ? $site->bed->host($finding->{run_on}) : $asked, $line);
	return;
}

# Returns the number of findings that the machine had.
sub consult
{
	my ($site, $host) = @_;
	my (undef, $json) = $site->attempt($host, 'pg_quorum doctor --json', quiet => 1);
	my @findings = @{ decode_json($json)->{findings} };
	for my $finding (@findings)
	{
		$site->note("$finding->{id}: $finding->{text}");
		follow($site, $host, $finding);
	}
	return scalar @findings;
}

sub mend
{
	my ($site, $dice) = @_;
	$site->bed->heal;
	$site->boot($_) for $dice->shuffled(grep { !$_->is_on } $site->hosts);
	my $finds_nothing = sub {
		return !grep { consult($site, $_) } $dice->shuffled($site->hosts);
	};
	return if happens_within(LIMIT, $finds_nothing, first_pause => 3);
	return $site->wrong('healthy', 'the advice does not lead to a healthy cluster');
}

1;
