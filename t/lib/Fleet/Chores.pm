# Fleet::Chores - what administrators do to servers and roles while the workers run.
#
# These are faults as in Fleet::Faults, which draws them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Chores.pm

package Fleet::Chores;

use strict;
use warnings;
use Fleet::Site;
use HostServers 'pg_ctl';

sub restart
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	pg_ctl($host, 'restart');
	return { hosts => [$host] };
}

sub restart_proxy
{
	my ($round) = @_;
	my $proxy = $round->{site}->proxy;
	my $unblock = $round->{ways}->block(hosts => [$proxy]);
	$proxy->must([ qw(pg_ctl stop -D), $proxy->data_dir ], user => 'postgres');
	$proxy->start_server;
	$unblock->();
	return { hosts => [$proxy] };
}

sub reload
{
	my ($round) = @_;
	my $site = $round->{site};
	return { tend => sub { $_->sql('SELECT pg_reload_conf()') for $site->members, $site->proxy } };
}

sub transfer
{
	my ($round, $dice) = @_;
	my $move = sub {
		my $host = $dice->one_of($round->{site}->members);
		$host->try_sql("SELECT quorum.move_leader('" . $host->name . "')");
	};
	return { hits_all => 1, tend => $move };
}

sub compaction
{
	my ($round) = @_;
	return { tend => sub { $round->{history}->compact } };
}

# Cancel the statements of the workers on these servers, or terminate their sessions.
sub signal_sessions
{
	my ($round, $how, @servers) = @_;
	my $unblock = $round->{ways}->block;
	$_->sql("SELECT pg_${how}_backend(pid) FROM pg_stat_activity WHERE usename LIKE 'app%'")
	  for @servers;
	return $unblock->();
}

sub signals
{
	my ($round, $dice) = @_;
	my @servers = ($round->{site}->members, $round->{site}->proxy);
	my $signal =
	  sub { signal_sessions($round, $dice->one_of(qw(cancel terminate)), $dice->one_of(@servers)) };
	return { hits_all => 1, tend => $signal };
}

sub idle_timeout
{
	my ($round, $dice) = @_;
	my @servers = ($round->{site}->members, $round->{site}->proxy);
	my $timeout = $dice->one_of(qw(300ms 1s));
	my $alter = sub {
		my ($action) = @_;
		$_->sql("ALTER SYSTEM $action; SELECT pg_reload_conf()") for @servers;
	};
	my $unblock = $round->{ways}->block(hosts => []);    # no way is closed, but connections end
	$alter->("SET idle_session_timeout = '$timeout'");
	return {
		text => $timeout,
		hits_all => 1,
		mend => sub { $alter->('RESET idle_session_timeout'); $unblock->() }
	};
}

# Statements that shut a role out, and that let it in again
my %bars = (
	password =>
	  [ "ALTER ROLE %s PASSWORD 'another'", "ALTER ROLE %s PASSWORD '${\ Fleet::Site::PASSWORD}'" ],
	nologin => [ 'ALTER ROLE %s NOLOGIN', 'ALTER ROLE %s LOGIN' ],
	limit => [ 'ALTER ROLE %s CONNECTION LIMIT 0', 'ALTER ROLE %s CONNECTION LIMIT -1' ],
	grant => [ 'REVOKE quorum_writer FROM %s', 'GRANT quorum_writer TO %s' ]);

# One member shuts out the workers that were given others too.
sub bar
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	my $kind = $dice->one_of(sort keys %bars);
	my @workers = grep { $_->{given} > 1 } $round->workers;
	my $alter = sub {
		my ($format) = @_;
		$host->sql(sprintf($format, $_)) for map { ($_->{role}, $_->{twin_role} // ()) } @workers;
	};
	my $unblock =
	  $round->{ways}->block(hosts => [$host], workers => \@workers, logins => $kind ne 'grant');
	$alter->($bars{$kind}[0]);
	my $terminates = $dice->chance(0.7);
	signal_sessions($round, 'terminate', $host) if $terminates;
	return {
		text => $host->name . " $kind" . ($terminates ? ', and its sessions end' : ''),
		hits_all => 1,
		denies => [ $kind eq 'grant' ? @workers : () ],
		mend => sub { $alter->($bars{$kind}[1]); $unblock->() }
	};
}

# A member is removed while it runs, and is then added again.
sub removal
{
	my ($round, $dice) = @_;
	my $host = $round->{site}->victim($dice);
	my ($other) = grep { $_ != $host } $round->{site}->members;
	$other->pg_quorum('remove', $host->name, '--yes', '--force');
	my $rejoin = sub {
		$host->must([qw(pg_quorum rejoin --yes --force)], stdin => $other->token);
		$round->{site}->await_voters;
	};
	return { hosts => [$host], mend => $rejoin };
}

# A fourth member joins, which has none of the workers' roles, and then leaves.
sub addition
{
	my ($round) = @_;
	my $site = $round->{site};
	my $host = $site->host('n4');
	$host->set_size(2);
	$host->join_cluster(($site->members)[0]);
	my $leave = sub {
		$host->pg_quorum('leave', '--force');
		$host->pg_quorum('destroy', '--yes');
		delete $host->{member};
		$site->await_voters;
	};
	return { hits_all => 1, mend => $leave };
}

# On the proxy, another application commits a row and a key, and its synchronous standby does not answer.
sub standby
{
	my ($round) = @_;
	my $site = $round->{site};
	my $proxy = $site->proxy;
	my $waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
	my $stranger = $proxy->session;
	$stranger->query(
			'BEGIN; SET LOCAL synchronous_commit = on; SET LOCAL pg_quorum.commit_mode = on_commit;'
		  . " INSERT INTO orders DEFAULT VALUES; SELECT quorum.put('$round->{prefix}order', '')");
	$stranger->send_line('COMMIT;');
	my $release = sub {
		$stranger->send_line('\q');
		$site->{bed}->wait_until('the end of the COMMIT',
			sub { $proxy->sql("SELECT pg_cancel_backend(pid) $waiting"); !$stranger->is_running });
	};
	return { delays => { $proxy->name => 1 }, hits_all => 1, mend => $release };
}

1;
