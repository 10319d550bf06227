# A lock is renewed while the leader applies a long command, unless a command may change its key.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/long_apply.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Elections 'prevent_elections';
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new('long_apply', conf => "pg_quorum.request_timeout = '1min'")->start;
my $leader = prevent_elections($cluster);
my ($follower) = $cluster->followers;
my @holds = map { $cluster->node($_)->data_dir . '/fault.hold_apply' } $cluster->members;

sub sql { my ($query) = @_; return $cluster->sql($leader, $query) }
sub commit_index { return sql('SELECT commit_index FROM quorum.status') }

# Run the code while these statements are committed one after the other, and not applied.
sub while_unapplied
{
	my ($statements, $code) = @_;
	append_to_file($_, '') for @holds;
	my @sessions;
	for my $statement (@$statements)
	{
		my $before = commit_index();
		push @sessions, $cluster->session($leader);
		$cluster->send_to($sessions[-1], "$statement;\n\\echo END");
		$cluster->wait_until('the commit', sub { commit_index() > $before }) or die "no commit\n";
	}
	$code->();
	unlink(@holds) == @holds or die "could not remove a fault: $!\n";
	$cluster->hear($_, qr/END/) && $cluster->close_session($_) for @sessions;
	return;
}

# Returns the statement that renews a new lock, and the key of that lock.
sub acquire
{
	my ($name) = @_;
	my $token = sql("SELECT quorum.acquire('$name', 'me', '1h')");
	return (
		"SELECT quorum.renew('$name', $token) > '30min'",
		$cluster->current_sql($follower, "SELECT key FROM quorum.range('$name/', prefix => true)"));
}

my $other_lease = sql("SELECT quorum.lease_grant('1h')");
my @harmless = (
	"SELECT quorum.delete('bulk/', prefix => true)",
	"SELECT quorum.put('job', 'v')",
	"SELECT quorum.txn(NULL, ARRAY[quorum.op_delete('job0', prefix => true)], NULL)",
	"SELECT quorum.lease_revoke($other_lease)");
my ($renew) = acquire('job');
while_unapplied(
	\@harmless,
	sub {
		is($cluster->sql($_, $renew), 't', "n$_ renews a lock beside commands for other keys")
		  for $leader, $follower;
	});

my %harmful = (
	put => "SELECT quorum.put('KEY', 'v')",
	delete => "SELECT quorum.delete('KEY')",
	prefix => "SELECT quorum.delete('prefix', prefix => true)",
	txn => "SELECT quorum.txn(NULL, ARRAY[quorum.op_delete('KEY')], NULL)");
for my $name (sort keys %harmful)
{
	my ($call, $key) = acquire($name);
	while_unapplied(
		[ $harmless[0], $harmful{$name} =~ s/KEY/$key/r ],
		sub {
			is($cluster->try_sql($follower, "SET pg_quorum.request_timeout = '1s'; $call"),
				undef, "no renewal is confirmed behind its own key's $name");
		});
}

$cluster->stop;
done_testing();
