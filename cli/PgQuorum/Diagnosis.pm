# PgQuorum::Diagnosis - the diagnosis of a member's server, and what only its machine knows.
#
# The extension makes the diagnosis (src/health), and docs/operate/monitoring.md describes it.  A check
# belongs here only if the server cannot make it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Diagnosis.pm

package PgQuorum::Diagnosis;

use strict;
use warnings;
use JSON::PP;
use List::Util qw(all any first max sum);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Commands;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Library;
use PgQuorum::Lineage ();

# How many seconds these findings may last before they are reported.  A script may ask right after
# a start, during an election or a short pause of a worker, and must not fail for that.
my %patience = (
	'no-quorum' => 2,
	prefix => 3,
	moving => 3,
	logins => 2,
	'member-left-behind' => 3,
	map { ($_ => 10) } qw(starting connecting election leader-unreachable worker-hangs));

# What the library of a release knows
use constant ASK_RELEASE => <<'SQL';
SET statement_timeout = '30s';
SELECT json_build_object('status', s, 'members', (SELECT coalesce(json_agg(m ORDER BY name), '[]') FROM quorum.members m)) FROM quorum.status s
SQL

sub finding
{
	my ($id, $severity, $text, $command, $run_on) = @_;
	return {
		id => $id,
		severity => $severity,
		text => $text,
		command => $command,
		run_on => $run_on
	};
}

# A diagnosis in which nothing is known
sub blank
{
	my ($member, $sentence, @findings) = @_;
	return {
		(map { ($_ => undef) } qw(works survives cluster role leader revision keys lineage)),
		(map { ($_ => []) } qw(alarms members leader_changes)),
		sentence => $sentence,
		member => $member->{name},
		findings => \@findings
	};
}

sub cannot_tell
{
	my ($member, $why, @findings) = @_;
	return blank($member,
		"Member \"$member->{name}\" $why, so this machine cannot tell whether the cluster works.",
		@findings);
}

sub member_of_release
{
	my ($row) = @_;
	return {
		(   map { ($_ => undef) }
			  qw(stays_learner former_address standing lag round_trip_ms version size disk_free cannot_reach)
		),
		%$row{qw(id name is_self)},
		reachable => $row->{is_self}
		  || ($row->{state} // '') =~ /\A(?:connected|replicate|snapshot)\z/
		? JSON::PP::true
		: undef,
		address => $row->{conninfo},
		role => $row->{is_leader} ? 'leader' : $row->{is_learner} ? 'learner' : 'follower'
	};
}

# The server still runs the library that it had before an upgrade.
sub of_release
{
	my ($member, $views) = @_;
	my $status = $views->{status};
	my $problem = $status->{quarantined} // $status->{reason}
	  // (@{ $status->{alarms} } ? "Alarms are on: @{ $status->{alarms} }." : undef);
	my $works = defined $status->{leader} && !@{ $status->{alarms} };
	my @found = (
		defined $problem ? finding('trouble', $works ? 'warning' : 'critical', $problem) : (),
		!defined $status->{leader}
		  && !defined $problem ? finding('election', 'critical', 'This member has no leader.') : (),
		finding(
			'old-library',
			'warning',
			'This member still runs an older pg_quorum, which can tell no more. Restart it.',
			$member->is_launched ? () : ('pg_quorum restart', $member->{name})));
	my $diagnosis =
	  $status->{role} =~ /\A(?:leader|follower|candidate|learner)\z/
	  ? {
		%{
			blank(
				$member,
				$works
				? 'The cluster works.'
				: 'The cluster does not work, or this member is cut off from it.',
				@found)
		},
		works => $works ? JSON::PP::true : JSON::PP::false
	  }
	  : cannot_tell($member, "is $status->{role}", @found);
	return {
		%$diagnosis, %$status{qw(role leader revision keys alarms)},
		cluster => $status->{cluster_id},
		members => [ map { member_of_release($_) } @{ $views->{members} } ]
	};
}

sub ask
{
	my ($member) = @_;
	my ($status, $output) =
	  $member->execute("SET statement_timeout = '30s';\n" . PgQuorum::Library::call('diagnose'),
		'-A', '-t');
	return JSON::PP->new->decode($output) if $status == 0;
	return cannot_tell(
		$member,
		'is not running',
		finding(
			'stopped', 'critical',
			'Start the member' . ($member->is_launched ? ', with the flags that it had.' : '.'),
			$member->start_command, $member->{name})) if !$member->is_running;
	if (PgQuorum::Error::has_reason($output, 'undefined_function'))
	{
		($status, $output) = $member->execute(ASK_RELEASE, '-A', '-t');
		return of_release($member, JSON::PP->new->decode($output)) if $status == 0;
	}
	return cannot_tell(
		$member,
		'does not answer',
		finding('no-answer', 'critical', $output =~ s/\n.*//sr =~ s/\Apsql:\S* +//r));
}

sub has_finding
{
	my ($diagnosis, $ids) = @_;
	return any { $_->{id} =~ /\A(?:$ids)\z/ } @{ $diagnosis->{findings} };
}

sub of_server
{
	my ($member) = @_;
	my ($diagnosis, %since);
	wait_for(
		sum(values %patience),
		sub {
			$diagnosis = ask($member);
			my $now = clock_gettime(CLOCK_MONOTONIC);
			all
			{
				max($_->{seconds} // 0, $now - ($since{ $_->{id} } //= $now)) >=
				  ($patience{ $_->{id} } // 0)
			} @{ $diagnosis->{findings} };
		});
	return $diagnosis;
}

# The address from which this machine would send to one of these hosts.  Nothing is sent.
sub own_address
{
	my (@hosts) = @_;
	my $socket =
	  first { defined }
	  map { PgQuorum::Address::open_socket(PeerHost => $_, PeerPort => 9, Proto => 'udp') }
	  grep { PgQuorum::Address::is_ip($_) && !PgQuorum::Address::is_loopback($_) } @hosts;
	return $socket && $socket->sockhost;
}

sub host_of
{
	my ($record) = @_;
	return (PgQuorum::Address::of_record($record->{address} // ''))[0] // ();
}

# Does the member's address lead to this machine?  If the member has a leader among others
# and the cluster has this address for it, it does, perhaps through NAT.
sub check_address
{
	my ($member, $diagnosis) = @_;
	my $address = $member->{address};
	my @records = @{ $diagnosis->{members} };
	my ($recorded) = map { host_of($_) } grep { $_->{is_self} } @records;
	my $move = sub {
		my ($text, $to) = @_;
		return finding(
			'address', $diagnosis->{leader} ? 'warning' : 'critical',
			$text, 'pg_quorum move --address ' . ($to // 'ADDRESS'),
			$member->{name});
	};
	return $move->(
		"The cluster has the address $recorded for this member, but it was set up for $address. Move it to the right one.",
		first { PgQuorum::Address::is_here($_) } $recorded,
		$address) if $recorded && !PgQuorum::Address::same($recorded, $address);
	my ($ips, $problem) = PgQuorum::Address::look_up($address);
	return finding('address', 'warning', ucfirst("$problem. It is the address of this member."))
	  if !@$ips;
	return ()
	  if (any { PgQuorum::Address::is_here($_) } @$ips)
	  || $diagnosis->{leader}
	  && any { !$_->{is_self} && $_->{reachable} && $_->{role} ne 'awaited' } @records;
	return $move->(
		"This machine does not have the member's address, $address. If it has got another one for good, move the member there.",
		own_address((map { host_of($_) } @records), @$ips));
}

sub check_client_urls
{
	my ($member) = @_;
	return map {
		finding(
			'client-url', 'warning',
			"\"pg_quorum.listen_client_urls\" names $_, which is not an address of this machine.",
			'pg_quorum renew --client-url URL',
			$member->{name})
	  }
	  grep { !PgQuorum::Address::is_here($_) }
	  PgQuorum::Address::hosts_of_urls($member->try_sql('SHOW pg_quorum.listen_client_urls') // '');
}

sub check_certificate
{
	my ($member, $diagnosis) = @_;
	return () if has_finding($diagnosis, 'authority|certificate|invalid-certificate');
	my $flaw = PgQuorum::Certificates::flaw($member) or return ();
	return finding(
		'invalid-certificate',
		'warning',
		"The certificate of this member is not valid for $member->{address}: $flaw.",
		'pg_quorum renew'
		  . (
			PgQuorum::Certificates::expires_soon($member, 'ca.crt')
			? ' --authority --keep-clients'
			: ''),
		$member->{name});
}

# The server cannot tell a former member with another authority from a stranger at its address.
sub check_other_authority
{
	my ($member, $diagnosis) = @_;
	my ($host, $port) =
	  PgQuorum::Address::of_record(($diagnosis->{lineage} // {})->{other_authority} // return);
	@{ $diagnosis->{findings} } =
	  grep { $_->{id} ne 'other-authority' } @{ $diagnosis->{findings} };
	return () if !PgQuorum::Lineage::had_same_authority($member, $host, $port);
	return finding('other-authority', 'warning',
			'A former member runs at '
		  . PgQuorum::Address::with_port($host, $port)
		  . ', and cannot be asked, because the certificate authority was changed. Run "pg_quorum doctor" there. If it has a leader, two clusters can grant the same lock.'
		  . ' Give up one side: run "pg_quorum destroy" and "pg_quorum join" on its machines.');
}

# The server sees that only if the members have the same address.
sub check_one_machine
{
	my ($diagnosis) = @_;
	my @hosts = map { host_of($_) } @{ $diagnosis->{members} };
	return ()
	  if @hosts < 2
	  || has_finding($diagnosis, 'one-machine')
	  || !all { PgQuorum::Address::is_ip($_) && PgQuorum::Address::is_here($_) } @hosts;
	return finding('one-machine', 'advice',
		'All members run on this machine. If it fails, nothing works.');
}

# The server does not know that new packages have been installed.
sub check_library
{
	my ($member, $diagnosis) = @_;
	my ($running) = map { $_->{version} // () } grep { $_->{is_self} } @{ $diagnosis->{members} }
	  or return ();
	my ($its, $ours) = map { pack('N*', /\d+/g) } $running, PgQuorum::Commands::VERSION_OF_RELEASE;
	return () if $its ge $ours || has_finding($diagnosis, 'old-library');
	return finding(
		'old-library',
		'warning',
		'This member runs an older pg_quorum than this command. Restart it with the new library.',
		$member->is_launched ? () : ('pg_quorum restart', $member->{name}));
}

# The same as of_server(), with the findings of this machine.  These come first, as they may be
# the cause of the others.
sub with_machine
{
	my ($member) = @_;
	# in the last stage, the server can tell more once it has the extension
	my $interrupted = $member->is_only_named
	  || $member->stage && ($member->stage ne 'start' || has_finding(ask($member), 'no-answer'));
	my @removal =
	  $member->stage =~ /\A(?:initdb|settings|destroy)\z/ || $member->is_only_named
	  ? ("pg_quorum destroy --name $member->{name}", $member->{name})
	  : ();
	my $diagnosis =
	  $interrupted
	  ? cannot_tell(
		$member,
		'is not complete',
		finding(
			'interrupted',
			'critical',
			'A command for this member was interrupted. Repeat it'
			  . (@removal ? ', or remove what is left.' : '.'),
			@removal))
	  : of_server($member);
	my @found = (check_library($member, $diagnosis), check_one_machine($diagnosis));
	if ($member->is_made && !$member->is_launched)
	{
		my @address = check_address($member, $diagnosis);
		push(@found,
			@address,
			check_certificate($member, $diagnosis),
			check_other_authority($member, $diagnosis),
			$diagnosis->{role} ? check_client_urls($member) : ());

		# the others are not lost: this member is
		@{ $diagnosis->{findings} } =
		  grep { $_->{id} !~ /\A(?:lost-majority|unreachable)\z/ } @{ $diagnosis->{findings} }
		  if any { $_->{severity} eq 'critical' } @address;
	}
	push(@found, @{ $diagnosis->{findings} });
	$diagnosis->{findings} = [
		map {
			my $severity = $_;
			grep { $_->{severity} eq $severity } @found
		} qw(critical warning advice)
	];
	return $diagnosis;
}

1;
