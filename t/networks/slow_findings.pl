# What doctor says on each member about one that catches up, by the log and by a snapshot, and about
# narrow links and slow disks.  t/cluster/pace.pl tests the figures.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/slow_findings.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use HostServers qw(be_patient pg_ctl prevent_elections);
use Hosts;
use JSON::PP;
use List::Util 'first';
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(slow_disks => 'flushes');
my @hosts = $bed->cluster(3);
my ($leader, $other, $slow) = @hosts;
be_patient(@hosts);
prevent_elections($bed, $leader);

# The members that have been seen to catch up, and the advice that would harm them since
my (%is_slow, %mistakes);

sub diagnose
{
	my ($host) = @_;
	my $diagnosis = decode_json($host->try_sql('SELECT quorum.diagnose()') // return {});
	my $viewer = $host->name;
	for my $finding (@{ $diagnosis->{findings} })
	{
		my $subject = $finding->{text} =~ /"(n\d)"/ ? $1 : $viewer;
		$is_slow{$viewer}{$subject} = 1 if $finding->{id} eq 'catching-up';
		$mistakes{"$viewer: $finding->{text}"} = 1
		  if $is_slow{$viewer}{$subject}
		  && ($finding->{command} // '') =~ /start|rejoin|replace|recover/;
	}
	return $diagnosis;
}

sub member_in
{
	my ($diagnosis, $host) = @_;
	return first { $_->{name} eq $host->name } @{ $diagnosis->{members} // [] };
}

# A source for causes(): the diagnosis of a member, with only the findings that match
sub saying
{
	my ($host, $pattern) = @_;
	return sub {
		my @findings = grep { $_->{text} =~ $pattern } @{ diagnose($host)->{findings} // [] };
		return { findings => \@findings };
	};
}

sub doctor_says
{
	my ($pattern, $expected_status, $name) = @_;
	my $matches = sub {
		my ($status, $output) = $other->run([qw(pg_quorum doctor)]);
		return $status == $expected_status && $output =~ $pattern && $output;
	};
	my $output = $bed->wait_until($name, $matches);
	note($output);
	return ok($output, $name);
}

sub await_calm
{
	my ($name) = @_;
	my $is_calm = sub {
		return !grep { encode_json(diagnose($_)) =~ /"(?:catching-up|cannot-keep-up|slow-disk)"/ }
		  @hosts;
	};
	return ok($bed->wait_until($name, $is_calm), $name);
}

use constant PUT => "quorum.put('k' || i, repeat(md5(random()::text), 1000))";

sub write_values
{
	my ($count) = @_;
	return $leader->sql('SET pg_quorum.commit_mode = immediate; SELECT count('
		  . PUT
		  . ") FROM generate_series(1, $count) i");
}

# Write so many values of 32 kB five times a second, until the job is stopped
sub keep_writing
{
	my ($count) = @_;
	return $leader->start(
		$leader->psql_command(
				stdin => "SET pg_quorum.commit_mode = immediate;\nSELECT count("
			  . PUT
			  . ") FROM generate_series(1, $count) i \\watch 0.2\n"));
}

# ---------------------------------------------------------------------------
# By the log, behind a narrow link
# ---------------------------------------------------------------------------

pg_ctl($slow, 'stop');
write_values(1500);
$slow->limit_bandwidth(4);
pg_ctl($slow, 'start');
causes('catching-up',
	saying($_, qr{"n3" catches up by the log: .* takes [\d.]+ .B/s.* needs about .* Its link}))
  for @hosts;
my $figures = member_in(diagnose($other), $slow)->{catch_up};
is("@$figures{qw(by limit write_rate)}", 'log link 0', 'programs get the same');
doctor_says(qr/\AThe cluster works.*advice: Member "n3" catches up/s, 0, 'that is no warning');
pg_ctl($other, 'stop');
causes('catching-up', saying($leader, qr/^Writes wait until member "n3" has caught up/));
pg_ctl($other, 'start');

$slow->limit_bandwidth(2);
my $writes = keep_writing(16);
causes('cannot-keep-up',
	saying($_, qr/"n3" .* does not gain on the writes.* Its link .* more bandwidth/))
  for @hosts;
is(member_in(diagnose($other), $slow)->{catch_up}{seconds_left}, undef, 'it has no time left');
doctor_says(qr/\AThe cluster works.*warning: Member "n3" needs/s, 1, 'that is one, and no failure');
$writes->stop;
$slow->limit_bandwidth(0);
await_calm('the finding ends with a wider link');

# ---------------------------------------------------------------------------
# By a snapshot, for a member that joins
# ---------------------------------------------------------------------------

my $new = $bed->add('n4');
$new->limit_bandwidth(8);
my $join = $new->start([ qw(pg_quorum join --learner), $new->own_options, $leader->address ],
	stdin => $leader->token);
causes('catching-up', saying($_, qr/"n4" catches up by a snapshot: .* needs about .* Its link/))
  for $leader, $other;
doctor_says(qr/"n4" catches up by a snapshot/, 0, 'a snapshot is no warning');
ok( $bed->wait_until(
		'its own diagnosis',
		sub {
			my (undef, $output) = $new->run([qw(pg_quorum doctor)]);
			return $output =~ /"n4" catches up by a snapshot/ && $output !~ /critical|rejoin/;
		}),
	'the member that joins knows it too, and is not in trouble');
$new->limit_bandwidth(0);
is($join->finish, 0, 'it joins');
$bed->wait_until('its removal', sub { $leader->try_sql("SELECT quorum.member_remove('n4')") });
$bed->wait_until('three members', sub { !member_in(diagnose($other), $new) });
$new->power_cut;

# ---------------------------------------------------------------------------
# Slow disks
# ---------------------------------------------------------------------------

$writes = keep_writing(1);
$slow->delay_flushes(4000);
causes('slow-disk', saying($_, qr/^The disk of member "n3" is slow/)) for @hosts;
causes('cannot-keep-up', saying($_, qr/"n3" .* does not gain.* Its disk is the limit/)) for @hosts;
ok(member_in(diagnose($other), $slow)->{slow_disk}, 'programs learn which disk is slow');
doctor_says(qr/\AThe cluster works.*warning: The disk of member "n3"/s, 1, 'it is no failure');

$_->delay_flushes(400) for @hosts;
causes('slow-disk', saying($_, qr/^The disks of all members are slow/)) for @hosts;
doctor_says(qr/\AThe cluster works(?!.*"n\d").*all members are slow/s, 1, 'none is blamed');
$_->delay_flushes(0) for @hosts;
await_calm('the finding ends with fast disks');
$writes->stop;

is(join(', ', sort keys %mistakes), '', 'nobody was told to restart, rejoin or replace a member');

done_testing();
