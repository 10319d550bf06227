# A copy of a member that calls quorum.rejoin() beside the original does not replace it.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/copy_beside.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use File::Copy;
use QuorumNode;
use Test::More;
use Time::HiRes 'time';
use Waits 'make_leader';

Psql::keep_all_sessions();

# A member that is silent for ten heartbeats may be replaced.
my $cluster = QuorumCluster->new('beside', conf => "pg_quorum.heartbeat_interval = '500ms'")->start;
$cluster->sql(1, "SELECT quorum.put('a', '1')");

sub fails
{
	my ($node, $query) = @_;
	my $stderr = '';
	$node->psql('postgres', $query, stderr => \$stderr, extra_params => [ '-v', 'VERBOSITY=verbose' ], timeout => 60);
	my ($state) = $stderr =~ /ERROR:\s+([0-9A-Z]{5}):/;
	return ($state // '', $stderr);
}

sub role { my ($node) = @_; my ($rc, $out) = $node->psql('postgres', 'SELECT role FROM quorum.status'); return $out // '' }

# Start a copy of a member's data on another port.
sub start_copy
{
	my ($member) = @_;
	my $node = $cluster->node($member);
	my $copy = QuorumNode->new("copy_$member");
	$node->stop('fast');
	mkdir($copy->basedir);
	system_or_bail('cp', '-R', $node->data_dir, $copy->data_dir);
	chmod(0700, $copy->data_dir);
	$cluster->start_member($member);
	$cluster->agreed;
	$copy->append_conf('postgresql.conf', 'port = ' . $copy->port);
	$copy->start;
	ok($cluster->wait_until('quarantine of the copy', sub { role($copy) eq 'quarantined' }), 'the copy is quarantined');
	causes('quarantined', $copy->safe_psql('postgres', 'SELECT quorum.diagnose()'));
	return $copy;
}

sub is_refused
{
	my ($what, $member, $copy) = @_;
	my $id = $cluster->sql($member, 'SELECT member_id FROM quorum.status');
	my $began = time();
	my ($state, $message) = fails($copy, 'SELECT quorum.rejoin()');
	note(sprintf('%s: refused after %.1f s: %s', $what, time() - $began, $message));
	is($state, '55000', "$what: rejoin() fails");
	like($message, qr/running member.*Remove this instance/s, "$what: and says why, and what to do");
	is(role($copy), 'quarantined', "$what: the copy stops asking");
	causes('copy', $copy->safe_psql('postgres', 'SELECT quorum.diagnose()'));
	is($copy->safe_psql('postgres', "SELECT quorum.get('a', serializable => true)"), '1', "$what: and has its data");
	$copy->restart;
	ok($cluster->wait_until('quarantine after a restart', sub { role($copy) eq 'quarantined' }),
		"$what: nor does it ask after a restart");

	# Long enough for a replacement.
	$cluster->node($member)->stop('fast');
	my @others = grep { $_ != $member } $cluster->members;
	my ($witness) = $cluster->followers_among(@others);
	my $heard = 'SELECT messages_received FROM quorum.pg_stat_quorum';
	my $before = $cluster->sql($witness, $heard);
	$cluster->wait_until('heartbeats', sub { $cluster->sql($witness, $heard) > $before + 20 }) or die "the leader is silent\n";
	$cluster->start_member($member);
	$cluster->agreed;
	is($cluster->sql($member, 'SELECT member_id FROM quorum.status'), $id, "$what: the original is restarted as the same member");
	is($cluster->sql($member, 'SELECT quarantined IS NULL FROM quorum.status'), 't', "$what: and takes part");
	return;
}

# The copy of a follower asks the leader itself; that of the leader asks only the others.
my ($follower) = $cluster->followers;
my $copy = start_copy($follower);
is_refused('copy of a follower', $follower, $copy);

my ($leader) = grep { $_ != $follower } $cluster->members;
my $second = start_copy($leader);
make_leader($cluster, $leader);
is_refused('copy of the leader', $leader, $second);
$second->stop('fast');

# When the original is gone, the copy can take its place, at its address.
my $node = $cluster->node($follower);
my ($other, $third) = grep { $_ != $follower } $cluster->members;
$copy->stop('fast');
$node->stop('fast');
$copy->append_conf('postgresql.conf', 'port = ' . $node->port);
$_->append_conf('postgresql.conf', "pg_quorum.heartbeat_interval = '100ms'") for $copy, map { $cluster->node($_) } $other, $third;
$cluster->node($other)->stop('fast');
$cluster->node($third)->reload;
$copy->{_port} = $node->port;
$copy->start;
$cluster->wait_until('start of the copy', sub { role($copy) eq 'quarantined' });

# Without a quorum the call ends before the instance is a member.
my $call = $cluster->session_on($copy, '-v', 'VERBOSITY=sqlstate');
$cluster->send_to($call, "SET pg_quorum.request_timeout = '1h'; SELECT quorum.rejoin();");
$cluster->wait_until('its request', sub { role($copy) eq 'joining' });
$copy->safe_psql('postgres', "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT quorum.rejoin%'");
ok($cluster->hear($call, qr/57014/), 'a rejoin() without a quorum is interrupted');
is(role($copy), 'joining', 'the instance goes on asking');
$cluster->start_member($other);
my $began = time();
$copy->safe_psql('postgres', 'SELECT quorum.rejoin()');
note(sprintf('joined after %.1f s', time() - $began));
ok($cluster->wait_until('promotion', sub { role($copy) =~ /follower|leader/ }), 'a repeated rejoin() waits until it is a member');
is($copy->safe_psql('postgres', "SET pg_quorum.request_timeout = '60s'; SELECT quorum.put('b', '2') > 0"), 't', 'which works');
is($cluster->current_sql($third, 'SELECT count(*) FROM quorum.members'), 3, 'there are three members');

# A member that was heard from a moment ago is not taken for one that is running.
$node = $cluster->node($third);
my $file = $node->data_dir . '/pg_quorum.identity';
$node->stop('fast');
copy($file, "$file.copy") or die "could not copy \"$file\": $!";
rename("$file.copy", $file) or die "could not rename \"$file.copy\": $!";
$node->start;
$cluster->wait_until('quarantine', sub { role($node) eq 'quarantined' });
$began = time();
$node->safe_psql('postgres', 'SELECT quorum.rejoin()');
note(sprintf('joined after %.1f s', time() - $began));
ok($cluster->wait_until('promotion', sub { role($node) =~ /follower|leader/ }), 'a member can rejoin at once after its quarantine');

$copy->stop('fast');
$cluster->stop;
done_testing();
