# PgQuorum::Doctor - the state of the cluster, and mistakes in its setup.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Doctor.pm

package PgQuorum::Doctor;

use strict;
use warnings;
use List::Util 'all';
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;

# A condition on quorum.members.  Only the leader hears from the others all the time.
use constant UNREACHABLE => q{(state = 'disconnected'
	OR state IN ('probe', 'replicate') AND coalesce(last_heard, '-infinity') < now() - interval '5 s')};

# The cluster on one screen
sub show_members
{
	my ($member) = @_;
	$member->must_run;
	my ($status, $output) = $member->execute(<<'SQL', '-P', 'footer=off', '-P', 'null=');
SELECT name, conninfo AS address, CASE WHEN is_leader THEN 'leader' WHEN is_learner THEN 'learner' ELSE 'voter' END AS role,
       state, lag AS "entries behind" FROM quorum.members ORDER BY name;
SELECT cluster_id AS cluster, revision, keys, pg_size_pretty(size) AS size, array_to_string(alarms, ', ') AS alarms, reason AS problem FROM quorum.status;
SQL
	fail('the member does not answer', $output) if $status != 0;
	print $output;
	return;
}

# Does the member's address lead to this machine?  If the member has a leader among others
# and the cluster has this address for it, it does, perhaps through NAT.
sub check_address
{
	my ($member, $answers) = @_;
	my $address = $member->{address};
	my @records = $answers ? $member->records : ();
	my ($own) = grep { $_->{is_self} && $_->{host} } @records;
	my ($ips, $problem) = PgQuorum::Address::look_up($address);
	return "The cluster has the address $own->{host} for this member, but it was set up for $address. Run \"pg_quorum renew --address\" with the right one."
	  if $own && !PgQuorum::Address::same($own->{host}, $address);
	return ucfirst("$problem. It is the address of this member.") unless @$ips;
	return () if grep({ PgQuorum::Address::is_here($_) } @$ips) or @records > 1 && $member->has_leader;
	return "This machine does not have the member's address, $address. If it has got another one, run \"pg_quorum renew --address\" with that.";
}

sub check_certificates
{
	my ($member) = @_;
	return 'The certificate authority has expired, or expires within 30 days. Run "pg_quorum renew --authority" on one member.'
	  if PgQuorum::Certificates::expires_soon($member, 'ca.crt');
	return 'The certificate of this member has expired, or expires within 30 days. Run "pg_quorum renew".'
	  if PgQuorum::Certificates::expires_soon($member, 'member.crt');
	my $flaw = PgQuorum::Certificates::flaw($member);
	return $flaw ? "The certificate of this member is not valid for $member->{address}: $flaw. Run \"pg_quorum renew\"." : ();
}

# Each check returns what is wrong, in words that need no explanation, or nothing.
my @checks = (
	sub {
		my ($member) = @_;
		my $reason = $member->sql('SELECT coalesce(quarantined, reason) FROM quorum.status');
		return $reason ? "This member has a problem: $reason" : ();
	},
	sub {
		my ($member) = @_;
		return () if $member->has_leader || $member->sql('SELECT role FROM quorum.status') =~ /^(?:quarantined|removed|idle)$/;
		return 'This member has no leader, so it takes no writes. A majority of the members must run and reach each other.';
	},
	sub {
		my ($member) = @_;
		return () if $member->is_launched;    # it would have ended
		return map { "\"pg_quorum.listen_client_urls\" names $_, which is not an address of this machine. Correct it with \"pg_quorum renew --client-url\"." }
		  grep { !PgQuorum::Address::is_here($_) } PgQuorum::Address::hosts_of_urls($member->sql('SHOW pg_quorum.listen_client_urls'));
	},
	sub {
		my ($member) = @_;
		return map { "Member \"$_\" cannot be reached. Start it or run \"pg_quorum doctor\" there, or remove it if it will not come back." }
		  split(/\n/, $member->sql("SELECT name FROM quorum.members WHERE NOT is_self AND " . UNREACHABLE));
	},
	sub {
		my ($member) = @_;
		my $voters = $member->sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner');
		return 'The cluster has one member. If this machine fails, nothing works. Add two members.' if $voters == 1;
		return "The cluster has $voters members. It survives the loss of " . ($voters / 2 - 1) . ', as with ' . ($voters - 1) . '. Add one, or remove one.'
		  if $voters > 0 && $voters % 2 == 0;
		return ();
	},
	sub {
		my ($member) = @_;
		my @rows = $member->records;
		return () if @rows < 2;
		my @local = grep { PgQuorum::Address::is_loopback($_->{host} // '') } @rows;
		return 'All members run on this machine. If it fails, nothing works.' if @local == @rows || all { $_->{host} && PgQuorum::Address::is_here($_->{host}) } @rows;
		my $advice = $member->is_launched ? 'Run "etcdctl member update".' : 'Run "pg_quorum renew --address" there.';
		return map { "Member \"$_->{name}\" tells the others that its address is $_->{conninfo}, which leads them to themselves. $advice" } @local;
	},
	sub {
		my ($member) = @_;
		my @found = (-e "$member->{data}/patroni.dynamic.json" ? 'Patroni' : (),
			$member->sql('SHOW shared_preload_libraries') =~ /repmgr/ ? 'repmgr' : ());
		return map { "$_ manages this PostgreSQL instance. It may rewind or restore it, and then the member is quarantined. Use an instance of its own for the member." } @found;
	},
	sub {
		my ($member) = @_;
		my ($quota, $size) = split(/\|/, $member->sql("SELECT pg_size_bytes(current_setting('pg_quorum.quota_bytes')), size_in_use FROM quorum.status"));
		return $quota > 0 && ($size || 0) > 0.8 * $quota ? 'The store has almost reached its quota. Compact it, or raise "pg_quorum.quota_bytes".' : ();
	},
	sub {
		my ($member) = @_;
		my $workers = $member->sql("SELECT count(*) FROM pg_stat_activity WHERE backend_type LIKE 'pg_quorum %'");
		my $needed = $member->sql('SHOW pg_quorum.listen_client_urls') eq '' ? 3 : 4;
		return $workers < $needed ? "Only $workers of the $needed background workers run. Raise \"max_worker_processes\", and restart the member." : ();
	},
	sub {
		my ($member) = @_;
		my ($installed, $available) = split(/\|/, $member->sql("SELECT installed_version, default_version FROM pg_available_extensions WHERE name = 'pg_quorum'"));
		return $installed ne $available ? "The extension has version $installed, the library $available. When all members have this library, run ALTER EXTENSION pg_quorum UPDATE." : ();
	},
	sub {
		my ($member) = @_;
		return map { "\"$_\" is off. A crash of the machine can lose acknowledged writes. Turn it on." }
		  grep { $member->sql("SHOW $_") eq 'off' } qw(fsync full_page_writes);
	});

# Why the member cannot be asked anything; nothing if it can.
sub check_server
{
	my ($member) = @_;
	return "A command for member \"$member->{name}\" was interrupted. Repeat it." if $member->stage && $member->stage ne 'start';
	return "Member \"$member->{name}\" is not running. Start it with \"" . $member->start_command . '".' unless $member->is_running;
	my ($status, $output) = $member->execute('SELECT FROM quorum.status');
	return $status == 0 ? () : "Member \"$member->{name}\" does not answer: " . $output =~ s/\n.*//sr;
}

# Print what is wrong; returns how much it is.
sub examine
{
	my ($member) = @_;
	my @found = check_server($member);
	my $answers = !@found;
	push(@found, map { $_->($member) } @checks) if $answers;
	push(@found, check_address($member, $answers), check_certificates($member)) if $member->is_made && !$member->is_launched;
	say_line("- $_") for @found;
	say_line('Nothing is wrong.') unless @found;
	return scalar @found;
}

1;
