# Members of a release that cannot talk to this one: the newer members say so, and the logs stay quiet.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/too_old_members.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Releases;
use Test::More;

Psql::keep_all_sessions();

my @releases = grep { !$_->{rolling} } releases();
plan skip_all => 'all releases for this PostgreSQL can talk to this one' unless @releases;

for my $release (@releases)
{
	my $cluster = QuorumCluster->new(
		$release->{name},
		postgres => $release->{postgres},
		login => '',
		options => 'user=quorum_peer');
	$cluster->make_member($_) for $cluster->members;
	$cluster->agreed or die 'no leader';
	$cluster->sql(1, "SELECT quorum.put('before', 'x')");

	my $log_of = sub { slurp_file($cluster->node($_[0])->logfile) };
	my $reason = sub { $cluster->try_sql($_[0], 'SELECT reason FROM quorum.status') // '?' };
	my $upgrade = sub {
		my ($i, $conf) = @_;
		$cluster->node($i)->stop;
		$cluster->node($i)->append_conf('postgresql.conf', $conf // '');
		$cluster->node($i)->rotate_logfile;
		use_release($cluster->node($i), undef);
		$cluster->start_member($i);
	};
	my $names = sub {
		my ($i, $old) = @_;
		my $said =
		  qr/Members have a pg_quorum that is too old to talk to this one: $old\.  Restart them with the new version\.$/;
		ok($cluster->wait_until('a reason', sub { $reason->($i) =~ $said }),
			"n$i names the old members")
		  or diag($reason->($i));
	};
	my $is_refused = sub {
		my ($new, @old) = @_;
		my $said = qr/could not talk to member "n$new": its pg_quorum is too new/;
		ok( $cluster->wait_until(
				'a refusal',
				sub {
					grep { $log_of->($_) =~ $said } @old;
				}),
			"n$new tells an old member why");
	};

	# Without TLS the raft worker reads the messages, with TLS a backend does.
	$upgrade->(1, 'ssl = off');
	$names->(1, 'n\d, n\d');
	$is_refused->(1, 2, 3);
	is($cluster->sql(2, "SELECT quorum.put('old', 'majority') > 0"), 't', 'the old majority works');

	$upgrade->(2);
	$names->($_, 'n3') for 1, 2;
	$is_refused->(2, 3);
	$cluster->leader(among => [ 1, 2 ]);
	is($cluster->sql(1, "SELECT quorum.put('new', quorum.get('old')) > 0"),
		't', 'the new majority works');

	for my $i (1, 2)
	{
		$cluster->wait_until(
			'more attempts',
			sub {
				$cluster->sql($i,
					"SELECT failures >= 5 FROM quorum.pg_stat_quorum_peers WHERE name = 'n3'") eq
				  't';
			}) or die "n$i does not try again";
		is(scalar(() = $log_of->($i) =~ /"n3": its pg_quorum is too old/g),
			1, "n$i says it once in the log");
	}
	is(join("\n", $log_of->($_) =~ /ERROR: .*(?:invalid message|pg_quorum is too).*/g),
		'', "n$_ has logged no error for it")
	  for $cluster->members;

	$upgrade->(3);
	ok($cluster->agreed, 'all members take part');
	ok($cluster->wait_until('no reason', sub { $reason->($_) eq '' }), "n$_ has no problem")
	  for $cluster->members;
	is($cluster->sql(3, "SELECT quorum.get('before'), quorum.get('new')"),
		'x|majority', 'nothing is lost');
	is($cluster->differences, '', 'all members are equal');
	$cluster->stop;
}

done_testing();
