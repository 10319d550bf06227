# Watches that have to wait, and must neither end nor miss an event.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/237_delayed_watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new('delayed', members => 1, gateway => 1)->start;

sub sql   { return $cluster->sql(1, "SET pg_quorum.request_timeout = '2min'; $_[0]") }
sub field { my ($number, $bytes) = @_; return pack('CC/a', $number << 3 | 2, $bytes) }

# A client that watches a key on its stream 1, from a revision below 128
sub watch
{
	my ($key, $revision, $fields) = @_;
	my $client = RawClient->http2($cluster->endpoint(1));
	$client->open_stream(1, '/etcdserverpb.Watch/Watch');
	$client->frame(DATA, 0, 1, message(field(1, field(1, $key) . pack('CC', 3 << 3, $revision) . ($fields // ''))));
	$client->await(DATA, 1) // die 'no watch';
	return $client;
}

# The values that a client is told, when it has got this one
sub told
{
	my ($client, $last) = @_;
	1 while $client->data(1) !~ /<<$last>>/ && defined $client->await(DATA, 1);
	return join(' ', $client->data(1) =~ /<<(\w+)>>/g);
}

# More watches catch up than there are groups for.  While the file exists, a group keeps the batch
# that it has read, so a watch that needs a part of this batch cannot join.
{
	my $fault = $cluster->node(1)->data_dir . '/fault.hub_untold';
	my @revision = split(/\n/, sql("SELECT quorum.put('key', '<<' || i || '>>') FROM generate_series(0, 9) i"));

	my @starts = ((0) x 18, 1, 2);
	append_to_file($fault, '');
	my @clients = map { watch('key', $revision[$_]) } @starts;
	unlink($fault);
	is_deeply([ map { told($_, 9) } @clients ], [ map { join(' ', $_ .. 9) } @starts ],
		'a watch that begins within the batch of a group takes no events from the others');

	# A group that is moved back has to read again, which the compaction makes impossible.
	append_to_file($fault, '');
	@clients = map { watch('key', $revision[5]) } 1 .. 16;
	watch('other', 0) for 1 .. 10;    # turns in which the groups read
	sql("SELECT quorum.compact($revision[9])");
	my $newcomer = watch('key', $revision[9]);
	unlink($fault);
	is(scalar(grep { told($_, 5) =~ /^5/ } @clients), 16, 'a new watch does not move the groups of others back');
	is(told($newcomer, 9), '9', 'and is served too');
}

# A revision of 70 MB, with the previous values
{
	sql("SELECT quorum.put('large/', '<<old>>')");
	sql("SELECT count(quorum.put('large/' || i, repeat('x', 1400000))) FROM generate_series(1, 50) i");
	my $prev_kv = pack('CC', 6 << 3, 1);
	my $all = watch('large/', 0, field(2, 'large0') . $prev_kv);
	my $one = watch('large/', 0, $prev_kv);
	sql("SELECT quorum.delete('large/', prefix => true)");
	my $canceled = pack('CCCC', 4 << 3, 1, 5 << 3, sql('SELECT quorum.revision()') + 1);
	$all->await(DATA, 1);
	is(substr($all->data(1), -4), $canceled, 'a revision that is too large ends a watch like a compaction');
	is(told($one, 'old'), 'old', 'a watch of one of its keys gets its event');
	unlike($one->data(1), qr/\x38\x01\x5a/, 'and not as a fragment');

	# 15 MB for each of several groups
	my $deleted = sql('SELECT quorum.revision()');
	my @late = map { watch('large/1', $deleted - $_, field(2, 'large/2') . $prev_kv . pack('CC', 5 << 3, 0)) } 0 .. 2;
	is(scalar(grep { defined $_->await(DATA, 1) } @late), 3, 'groups that catch up all get through a large revision');
}

# The store is locked for longer than a request may take.
{
	my $client = watch('locked', 0);
	my $session = $cluster->session(1);
	$cluster->send_to($session, "BEGIN; LOCK TABLE quorum.mvcc; SELECT 'is locked';");
	$cluster->hear($session, qr/is locked/) or die 'no lock';
	$client->frame(DATA, 0, 1, message(field(3, '')));    # asks for progress
	$client->call(3, '/etcdserverpb.KV/Range', field(1, 'key'));
	is($client->status(3, 120), 14, 'a read of a locked store times out');
	$cluster->close_session($session);
	$cluster->wait_until('a write', sub { $cluster->try_sql(1, "SELECT quorum.put('locked', '<<after>>')") });
	like(told($client, 'after'), qr/^after/, 'a watch goes on');
}

$cluster->stop;
done_testing();
