# PgQuorum::Cluster::Diagnosis - the diagnosis of a member's server, and what only its machine knows.
#
# A diagnosis is the JSON of quorum.diagnose() as a hash; docs/reference/findings.md describes it.
# It says whether the cluster "works", lists its "members", and has a list of "findings", each of
# which is one problem.  The extension makes it (src/health).  This module makes one of the same
# form if the server cannot, and adds the checks that the server cannot make.
#
# A server that is stopped or does not answer is no failure here, but a finding.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Cluster/Diagnosis.pm

package PgQuorum::Cluster::Diagnosis;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(any first max none sum);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Member::Certificates;
use PgQuorum::Member::Control;
use PgQuorum::Usage::Commands;
use PgQuorum::Cluster::Finding qw(finding restart_remedy);
use PgQuorum::Cluster::Installation;
use PgQuorum::Cluster::Lineage ();
use PgQuorum::Cluster::NoAnswer;
use PgQuorum::Member;
use PgQuorum::Migration;
use PgQuorum::Migration::Steps;

# How long the findings with these ids must last before they are reported.  A script may ask right
# after a start, during an election or a short pause of a worker, and must not fail for that.
my %GRACE_SECONDS = (
	'no-quorum' => 2,
	'logins' => 2,
	'prefix' => 3,
	'moving' => 3,
	'member-left-behind' => 3,
	'starting' => 10,
	'connecting' => 10,
	'election' => 10,
	'leader-unreachable' => 10,
	'worker-hangs' => 10);

# Findings with these ids are faces of one trouble.
my %TROUBLE_OF = map { ($_ => 'leader') } qw(no-quorum election leader-unreachable);

# A trouble has passed when it has stayed away for as long as it was there, and at least so long.
use constant CALM_SECONDS => 3;

# The worst comes first.
my @SEVERITIES = qw(critical warning advice);

# Does a diagnosis have a finding with one of these ids?
sub has_finding
{
	my ($diagnosis, @ids) = @_;
	my %is_wanted = map { ($_ => 1) } @ids;
	return any { $is_wanted{ $_->{id} } } @{ $diagnosis->{findings} };
}

sub remove_findings
{
	my ($diagnosis, @ids) = @_;
	my %is_unwanted = map { ($_ => 1) } @ids;
	$diagnosis->{findings} = [ grep { !$is_unwanted{ $_->{id} } } @{ $diagnosis->{findings} } ];
	return;
}

# A diagnosis in which nothing is known but its summary and these findings
sub blank_diagnosis
{
	my ($member, $sentence, @findings) = @_;
	my %unknown =
	  map { ($_ => undef) } qw(works survives cluster role leader revision keys clients lineage);
	my %empty = map { ($_ => []) } qw(alarms members applications leader_changes);
	return {
		%unknown, %empty,
		sentence => $sentence,
		member => $member->{name},
		findings => \@findings
	};
}

# The same for a member in a $state such as "is not running"
sub cannot_tell
{
	my ($member, $state, @findings) = @_;
	my $sentence = "Member \"$member->{name}\" $state, "
	  . 'so this machine cannot tell whether the cluster works.';
	return blank_diagnosis($member, $sentence, @findings);
}

# ---------------------------------------------------------------------------
# Asking the server

# Returns the diagnosis of this moment.
sub ask
{
	my ($member) = @_;
	my ($status, $output) = $member->ask_if_current('SELECT quorum.diagnose()');
	return JSON::PP->new->decode($output) if $status == 0;

	if (!$member->is_running)
	{
		my $text =
		  $member->is_launched
		  ? 'Start the member, with the flags that it had.'
		  : 'Start the member.';
		my $stopped =
		  finding('stopped', 'critical', $text, $member->start_command, $member->{name});
		my @obstacles =
		  $member->is_launched ? () : PgQuorum::Cluster::Installation::check_start($member);
		return cannot_tell($member, 'is not running', @obstacles, $stopped);
	}
	if (my $objection = PgQuorum::Migration::objection_in($member, $output))
	{
		my $command = $objection->{command};
		my $text =
		  ucfirst("$objection->{problem}. ") . ($command ? 'Update it.' : $objection->{step});
		my @remedy = $command ? ($command, $member->{name}) : ();
		my $finding = finding($objection->{id}, 'critical', $text, @remedy);
		return cannot_tell($member, 'needs an upgrade', $finding);
	}

	return cannot_tell(
		$member,
		'does not answer',
		PgQuorum::Cluster::NoAnswer::explain($member, $output));
}

# Have all findings lasted for their GRACE_SECONDS?  $first_seen has the time from which each id is
# measured here.  That of a finding begins only when those before it have lasted.
sub have_findings_lasted
{
	my ($diagnosis, $first_seen) = @_;
	my $now = clock_gettime(CLOCK_MONOTONIC);
	for my $finding (@{ $diagnosis->{findings} })
	{
		my $id = $finding->{id};
		$first_seen->{$id} //= $now;

		# The server knows the age of some findings.
		my $age = max($finding->{seconds} // 0, $now - $first_seen->{$id});
		return 0 if $age < ($GRACE_SECONDS{$id} // 0);
	}
	return 1;
}

# The same as ask(), but it asks again until passing findings have gone, or have lasted.
sub of_server
{
	my ($member) = @_;
	my ($diagnosis, %first_seen);
	my $is_settled = sub {
		$diagnosis = ask($member);
		return have_findings_lasted($diagnosis, \%first_seen);
	};
	wait_for(sum(values %GRACE_SECONDS), $is_settled);
	return $diagnosis;
}

# The findings of a diagnosis that can pass and return, by their trouble.  A start does not return.
sub passing_troubles
{
	my ($diagnosis) = @_;
	my @findings =
	  grep { $GRACE_SECONDS{ $_->{id} } && $_->{id} ne 'starting' && $_->{severity} ne 'advice' }
	  @{ $diagnosis->{findings} };
	return map { ($TROUBLE_OF{ $_->{id} } // $_->{id}, $_) } @findings;
}

# Note the troubles of a diagnosis in $spells, which has the time at which each "began" and "ended".
# Returns the findings of those that had ended, and are back.
sub note_troubles
{
	my ($diagnosis, $spells) = @_;
	my $now = clock_gettime(CLOCK_MONOTONIC);
	my %present = passing_troubles($diagnosis);
	$spells->{$_} //= { began => $now } for keys %present;
	$spells->{$_}{ended} //= $now for grep { !$present{$_} } keys %$spells;
	return map { $present{$_} } grep { defined $spells->{$_}{ended} } keys %present;
}

sub may_return
{
	my ($spell) = @_;
	return 0 if !defined $spell->{ended};
	my $calm = clock_gettime(CLOCK_MONOTONIC) - $spell->{ended};
	return $calm < max(CALM_SECONDS, $spell->{ended} - $spell->{began});
}

# The same as of_server(), but a trouble that has gone is watched for a while, and counts if it
# returns.  Otherwise a member that fails most of the time would be judged by its best moment.
sub watched
{
	my ($member) = @_;
	my ($diagnosis, @returned, %first_seen, %spells);
	my $is_settled = sub {
		$diagnosis = ask($member);
		@returned = note_troubles($diagnosis, \%spells);
		return 1 if @returned;
		return 0 if !have_findings_lasted($diagnosis, \%first_seen);

		# What has lasted is reason enough for a report.
		return 1 if passing_troubles($diagnosis);
		return none { may_return($_) } values %spells;
	};
	wait_for(sum(values %GRACE_SECONDS), $is_settled);
	$_->{text} .= '  This had passed a moment ago, and has come back.' for @returned;
	return $diagnosis;
}

# ---------------------------------------------------------------------------
# Checks on the machine.  Each check_ function returns a list of findings, which is mostly empty.

# The hosts of these elements of "members", as far as they have valid addresses
sub hosts_of
{
	my (@records) = @_;
	my @hosts;
	for my $record (@records)
	{
		my ($host) = PgQuorum::Base::Address::of_conninfo($record->{address} // '');
		push(@hosts, $host) if defined $host;
	}
	return @hosts;
}

# The IP address from which this machine would send to one of these hosts, or nothing
sub source_address
{
	my (@hosts) = @_;
	for my $host (@hosts)
	{
		next
		  if !PgQuorum::Base::Address::is_ip($host) || PgQuorum::Base::Address::is_loopback($host);
		my $socket = PgQuorum::Base::Address::open_socket(
			PeerHost => $host,
			PeerPort => PgQuorum::Base::Address::DISCARD_PORT,
			Proto => 'udp');
		return $socket->sockhost if $socket;
	}
	return;
}

# A finding that advises a move to a host, which is undef if there is no good guess
sub advise_move
{
	my ($member, $diagnosis, $text, $host) = @_;
	my $severity = $diagnosis->{leader} ? 'warning' : 'critical';
	my $command = 'pg_quorum move --address ' . ($host // 'ADDRESS');
	return finding('address', $severity, $text, $command, $member->{name});
}

# Does the cluster have the member's address, and does that lead to this machine?
sub check_address
{
	my ($member, $diagnosis) = @_;
	my $address = $member->{address};
	my @records = @{ $diagnosis->{members} };
	my ($recorded) = hosts_of(grep { $_->{is_self} } @records);
	if ($recorded && !PgQuorum::Base::Address::is_same_host($recorded, $address))
	{
		my $right_one = first { PgQuorum::Base::Address::is_on_this_machine($_) } $recorded,
		  $address;
		my $text = "The cluster has the address $recorded for this member, "
		  . "but it was set up for $address. Move it to the right one.";
		return advise_move($member, $diagnosis, $text, $right_one);
	}

	my ($ips, $problem) = PgQuorum::Base::Address::look_up_for_others($address);
	if (!@$ips)
	{
		my $text = ucfirst("$problem. It is the address of this member.");
		return finding('address', 'warning', $text);
	}
	return if any { PgQuorum::Base::Address::is_on_this_machine($_) } @$ips;

	# If the member works with others, the address leads here all the same, perhaps through NAT.
	my $reaches_others =
	  any { !$_->{is_self} && $_->{reachable} && $_->{role} ne 'awaited' } @records;
	return if $diagnosis->{leader} && $reaches_others;

	my $likely_address = source_address(hosts_of(@records), @$ips);
	my $text = "This machine does not have the member's address, $address. "
	  . 'If it has got another one for good, move the member there.';
	return advise_move($member, $diagnosis, $text, $likely_address);
}

# Does this machine have the addresses at which the member is to serve etcd's API?
sub check_client_urls
{
	my ($member) = @_;
	my $urls = $member->try_sql('SHOW pg_quorum.listen_client_urls') // '';
	my $command = 'pg_quorum renew --client-url URL';
	my @findings;
	for my $host (PgQuorum::Base::Address::hosts_of_urls($urls))
	{
		next if PgQuorum::Base::Address::is_on_this_machine($host);
		my $text =
		  "\"pg_quorum.listen_client_urls\" names $host, which is not an address of this machine.";
		push(@findings, finding('client-url', 'warning', $text, $command, $member->{name}));
	}
	return @findings;
}

# Would the others accept the member's certificate?  The server's own findings take precedence.
sub check_certificate
{
	my ($member, $diagnosis) = @_;
	return if has_finding($diagnosis, qw(authority certificate invalid-certificate));
	my $flaw = PgQuorum::Member::Certificates::verification_error($member);
	return if !$flaw;
	my $text = "The certificate of this member is not valid for $member->{address}: $flaw.";
	my $command = 'pg_quorum renew';
	if (PgQuorum::Member::Certificates::expires_soon($member, 'ca.crt'))
	{
		$command .= ' --authority --keep-clients';
	}
	return finding('invalid-certificate', 'warning', $text, $command, $member->{name});
}

# The server may have found another authority at the address of a former member.  It cannot tell
# that member from a stranger, so its finding is removed from the diagnosis, and made here anew.
sub check_other_authority
{
	my ($member, $diagnosis) = @_;
	my $lineage = $diagnosis->{lineage} // {};
	return if !defined $lineage->{other_authority};
	my ($host, $port) = PgQuorum::Base::Address::of_conninfo($lineage->{other_authority});
	remove_findings($diagnosis, 'other-authority');
	return if !PgQuorum::Cluster::Lineage::had_same_authority($member, $host, $port);

	my $address = PgQuorum::Base::Address::with_port($host, $port);
	my $text =
		"A former member runs at $address, and cannot be asked, "
	  . 'because the certificate authority was changed. Run "pg_quorum doctor" there. '
	  . 'If it has a leader, two clusters can grant the same lock. '
	  . 'Compare their keys with "pg_quorum status", and give up the side that lacks your data: '
	  . 'run "pg_quorum destroy" and "pg_quorum join" on its machines.';
	return finding('other-authority', 'warning', $text);
}

# Are all members on this machine?  The server sees that only if they have the same address.
sub check_one_machine
{
	my ($diagnosis) = @_;
	my @hosts = hosts_of(@{ $diagnosis->{members} });
	return if @hosts < 2 || has_finding($diagnosis, 'one-machine');
	for my $host (@hosts)
	{
		return
		  if !PgQuorum::Base::Address::is_ip($host)
		  || !PgQuorum::Base::Address::is_on_this_machine($host);
	}
	my $text = 'All members run on this machine. If it fails, nothing works.';
	return finding('one-machine', 'advice', $text);
}

# Has this command a higher version than the server's library?  The server does not notice new
# packages.
sub check_library
{
	my ($member, $diagnosis) = @_;
	my $record = first { $_->{is_self} && defined $_->{version} } @{ $diagnosis->{members} };
	return if !$record;
	my $running = PgQuorum::Migration::comparable($record->{version});
	my $installed = PgQuorum::Migration::comparable(PgQuorum::Usage::Commands::VERSION_OF_RELEASE);
	return if $running ge $installed;
	my $text = "This member runs pg_quorum $record->{version}. Restart it with the new library.";
	return finding('old-library', 'warning', $text, restart_remedy($member));
}

# For a member whose library or SQL is not the present one: what else does its upgrade need?
sub check_upgrade
{
	my ($member, $diagnosis) = @_;
	return if !check_library($member, $diagnosis) && !has_finding($diagnosis, 'extension');
	my @findings = map { finding('upgrade', @$_{qw(severity text command)}, $member->{name}) }
	  PgQuorum::Migration::Steps::of_member($member);
	return @findings
	  if has_finding($diagnosis, 'open') || !PgQuorum::Migration::Steps::is_open($member);
	my $text = "The cluster is open: in etcd's API, each client may use all keys and change the "
	  . 'members. Run "pg_quorum auth on" as the last step of the upgrade.';
	return (@findings, finding('open', 'advice', $text));
}

# Has "create", "join" or "destroy" left the member in a state in which its server can tell nothing?
sub is_incomplete
{
	my ($member) = @_;
	return 1 if $member->is_only_named;
	my $stage = $member->stage;
	return 0 if !$stage;
	return 1 if $stage ne 'start';

	# In the last stage, the server can tell more once it has the extension.
	return has_finding(ask($member), 'no-answer');
}

sub diagnose_incomplete
{
	my ($member) = @_;
	my $text = 'A command for this member was interrupted. Repeat it.';
	my @remedy;

	# In these stages the member has no data yet, or was to be removed.
	if ($member->stage =~ /\A(?:initdb|settings|destroy)\z/ || $member->is_only_named)
	{
		$text = 'A command for this member was interrupted. Repeat it, or remove what is left.';
		@remedy = ("pg_quorum destroy --name $member->{name}", $member->{name});
	}
	my $interrupted = finding('interrupted', 'critical', $text, @remedy);
	return cannot_tell($member, 'is not complete', $interrupted);
}

# For a member that is stopped: has "create" or "join" more to do than to start it?
sub check_stage
{
	my ($member, $diagnosis) = @_;
	return if !$member->stage || !has_finding($diagnosis, 'stopped');
	return finding('interrupted', 'warning',
		'A command for this member was interrupted. Repeat it.');
}

# The diagnosis of a member whose server cannot be asked, from its PgQuorum::Cluster::Remains; otherwise
# nothing.  A supervisor may know what the member waits for.
sub of_remains
{
	my ($remains) = @_;
	my $name = $remains->{name};
	my $text = $remains->verdict('look') eq 'refuse' ? $remains->in_sentences : undef;
	($text) = PgQuorum::Member::Control::ask(PgQuorum::Member::home(), $name, 'explain')
	  if $remains->{state} eq 'new';
	return if !$text;
	my @remedy = $remains->{state} eq 'unlinked' ? ("pg_quorum start --name $name", $name) : ();
	my $finding = finding('cannot-start', 'critical', $text, @remedy);
	return cannot_tell({ name => $name }, 'is not complete', $finding);
}

# Returns what watched() does, with the findings of this machine added, and the worst first.
# Within a severity those of the machine come first, as they may be the cause of the others.
sub with_machine
{
	my ($member) = @_;
	my @missing =
	  $member->is_launched ? () : PgQuorum::Cluster::Installation::check_programs($member);
	return cannot_tell($member, 'has no PostgreSQL', @missing) if @missing;

	my $diagnosis = is_incomplete($member) ? diagnose_incomplete($member) : watched($member);
	my @findings = (check_library($member, $diagnosis), check_one_machine($diagnosis));
	push(@findings, check_stage($member, $diagnosis));
	if ($member->is_made && !$member->is_launched)
	{
		my @address_findings = check_address($member, $diagnosis);
		push(@findings, @address_findings);
		push(@findings, check_certificate($member, $diagnosis));
		push(@findings, check_other_authority($member, $diagnosis));
		push(@findings, PgQuorum::Cluster::Installation::check_unit($member));
		push(@findings, PgQuorum::Cluster::Installation::check_layout($member));
		push(@findings, PgQuorum::Cluster::Installation::check_configuration($member));

		# Without a role, the server has not answered.
		if ($diagnosis->{role})
		{
			# These steps come before the restart.
			unshift(@findings, check_upgrade($member, $diagnosis));
			push(@findings, check_client_urls($member));
			push(@findings, PgQuorum::Cluster::Installation::check_restart($member));
		}

		# If this member has the wrong address, the others only seem to be lost.
		if (any { $_->{severity} eq 'critical' } @address_findings)
		{
			remove_findings($diagnosis, qw(lost-majority unreachable));
		}
	}
	push(@findings, @{ $diagnosis->{findings} });

	my @sorted;
	for my $severity (@SEVERITIES)
	{
		push(@sorted, grep { $_->{severity} eq $severity } @findings);
	}
	$diagnosis->{findings} = \@sorted;
	return $diagnosis;
}

1;
