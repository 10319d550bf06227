# Watches that have to wait, and must neither end nor miss an event.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/delayed_watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Protobuf qw(field fields_of varint_field);
use QuorumCluster;
use RawClient;
use Test::More;

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new('delayed', members => 1, gateway => 1)->start;

sub sql   { return $cluster->sql(1, "SET pg_quorum.request_timeout = '2min'; $_[0]") }

# A client that watches a key on its stream 1, from a revision below 128
sub watch
{
	my ($key, $revision, $fields) = @_;
	my $client = RawClient->http2($cluster->endpoint(1));
	$client->open_stream(1, '/etcdserverpb.Watch/Watch');
	$client->frame(DATA, 0, 1, message(field(1, field(1, $key) . varint_field(3, $revision) . ($fields // ''))));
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
	my @revision = split(/\n/, sql("SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('key', '<<' || i || '>>') FROM generate_series(0, 9) i"));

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

# The next response of a client, as { field number => [ values ] }
sub response
{
	my ($client) = @_;
	my $at = $client->{taken} // 0;
	my $await = sub { my ($end) = @_; $client->await(DATA, 1) // die 'no response' while length($client->{data}{1}) < $end };
	$await->($at + 5);
	my $end = $at + 5 + unpack('N', substr($client->{data}{1}, $at + 1, 4));
	$await->($client->{taken} = $end);
	return fields_of(substr($client->{data}{1}, $at + 5, $end - $at - 5));
}

# A revision of 70 MB, with the previous values
{
	sql("SELECT quorum.put('large/', '<<old>>'), quorum.put('large/z', '<<old>>')");
	sql("SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('large/' || i, repeat('x', 1400000))) FROM generate_series(1, 50) i");
	my $prev_kv = varint_field(6, 1);
	my $all = watch('large/', 0, field(2, 'large0') . $prev_kv);
	my $exact = watch('large/1', 0, field(2, 'large/8') . $prev_kv);
	my $one = watch('large/', 0, $prev_kv);

	# The stream of the large watch has two more: of the first key, and of the last.
	$all->frame(DATA, 0, 1, message(field(1, field(1, $_)))) for 'large/', 'large/z';
	response($all) for 1 .. 3;
	sql("SELECT quorum.delete('large/', prefix => true)");
	is(told($one, 'old'), 'old', 'a watch of one key of a very large revision does not wait for a client that does not read');
	unlike($one->data(1), qr/\x38\x01\x5a/, 'and gets no fragment');
	$all->frame(WINDOW_UPDATE, 0, $_, pack('N', 1 << 30)) for 0, 1;

	my ($said, @keys) = ('');
	my %complete;
	while (keys %complete < 3)
	{
		my $r = response($all);
		my $id = $r->{2}[0] // 0;
		die "watch $id is canceled" if $r->{4};
		$said .= $r->{7} ? "$id+ " : "$id ";
		$complete{$id} = 1 unless $r->{7};
		push @keys, map { m{(large/[0-9z]*)[\x10\x18]} } @{ $r->{11} } if $id == 0;
	}
	is_deeply(\@keys, [ sort map { "large/$_" } '', 'z', 1 .. 50 ], 'a revision of any size arrives, each event once');
	like($said, qr/^([12] )*(0\+ )+0 ([12] )*$/, 'in fragments, with nothing between them');
	sql("SELECT quorum.put('large/new', '<<new>>')");
	like(response($all)->{11}[0], qr/<<new>>/, 'the watch goes on');
	sql("SELECT quorum.delete('large/new')");

	# The events of this watch end where the first part does: 48 values are just over 64 MB.
	$exact->frame(WINDOW_UPDATE, 0, $_, pack('N', 1 << 30)) for 0, 1;
	my ($events, $r) = (0);
	do { $r = response($exact); $events += @{ $r->{11} // [] } } while $r->{3} || $r->{7};
	is($events . ($r->{11} ? '' : ', then none'), '48, then none', 'the last fragment comes also if no event is left for it');

	my $large = sql('SELECT quorum.revision()') - 2;
	my $stopped = watch('large/', $large, field(2, 'large0') . $prev_kv);
	$stopped->await(DATA, 1);

	# 15 MB for each of several groups
	my @late = map { watch('large/1', $large - $_, field(2, 'large/2') . $prev_kv . varint_field(5, 0)) } 0 .. 2;
	is(scalar(grep { defined $_->await(DATA, 1) } @late), 3, 'groups that catch up all get through a large revision');

	sql('SELECT quorum.compact(quorum.revision())');
	$stopped->frame(WINDOW_UPDATE, 0, $_, pack('N', 1 << 30)) for 0, 1;
	do { $r = response($stopped) } while $r->{3} || $r->{7};
	is($r->{5}[0], $large + 2, 'a compaction between two fragments ends the watch');
	$stopped->frame(DATA, 0, 1, message(field(3, '')));
	ok(response($stopped)->{2}, 'its stream takes requests again');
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
