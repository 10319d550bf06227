# Watches that poll without notifications, as on a pool: they outlast a compaction if they have
# missed nothing, and poll less often while their keys are quiet.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/polled_watches.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use IdleSession qw(bytes_of);
use JSON::XS;
use List::Util qw(any);
use MIME::Base64;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Timeout qw(eventually wait_until);

Psql::keep_all_sessions();
local $ENV{PGQ_FAULTS} = 1;

my $cluster =
  QuorumCluster->new('polled', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;

sub sql { my ($query) = @_; return $cluster->sql(1, $query) }
sub put { my ($key) = @_; return sql("SELECT quorum.put('$key', 'v')") }
sub compact { return sql('SELECT quorum.compact(quorum.revision(), physical => true)') }

# The first response that answers all items
sub poll
{
	my (@items) = @_;
	return wait_until(
		'all answers',
		sub {
			my $request =
			  encode_json({ items => \@items, seen => sql('SELECT quorum.revision()') });
			my $response = decode_json(sql("SELECT quorum.poll('$request')"));
			return @{ $response->{items} // [] } == @items && $response;
		});
}

# An item that watches from now on
sub watch
{
	my ($key, %options) = @_;
	my $item = { watch => { key => bytes_of($key), %options } };
	return { %$item, position => poll($item)->{items}[0]{position} };
}

# The keys of the watch's next events, or the SQLSTATE of its error
sub outcome
{
	my ($item) = @_;
	my $answer = poll($item)->{items}[0];
	return $answer->{error}{code} if $answer->{error};
	return join(' ', map { decode_base64($_->{kv}{key}) } @{ $answer->{events} // [] });
}

put('shop/deleted/a');
my %watch =
  map { $_ => watch("shop/$_/", prefix => \1) } qw(quiet busy deleted fleeting last later);
put('shop/busy/a') for 1, 2;
sql("SELECT quorum.delete('shop/deleted/a')");
put('shop/fleeting/a');
sql("SELECT quorum.delete('shop/fleeting/a')");
put('shop/last/a');
compact();
put('shop/later/a');
is(outcome($watch{quiet}), '', 'a quiet watch outlasts a compaction');
is(outcome($watch{last}), 'shop/last/a', 'so does one whose event has the compacted revision');
is(outcome($watch{later}), 'shop/later/a', 'or a later one');
is(outcome($watch{$_}), '72000', "a watch of a $_ key learns of its loss")
  for qw(busy deleted fleeting);

# Keys and bounds around the length of which the member remembers keys
my $dice = Dice->new('polled watches');

sub draw_key
{
	my $tail = join('', map { $dice->one_of(qw(a b)) } 1 .. $dice->one_of(1 .. 4));
	return 'long/' . 'x' x $dice->one_of(2, 48, 49) . $tail;
}

my ($spared, @wrong) = (0);
for (1 .. 8)
{
	my @ranges = map { [ sort(draw_key(), draw_key()) ] } 1 .. 15;
	push @ranges, map { [ draw_key(), '' ] } 1 .. 10;
	my @items =
	  map { { watch => { key => bytes_of($_->[0]), range_end => bytes_of($_->[1]) } } } @ranges;
	my $since = sql('SELECT quorum.revision()');
	$_->{watch}{since} = $since for @items;
	my @keys = map { draw_key() } 1 .. 3;
	put($_) for @keys, 'other', 'other';
	compact();
	my $answers = poll(@items)->{items};

	for my $i (0 .. $#ranges)
	{
		my ($from, $to) = @{ $ranges[$i] };
		next if $answers->[$i]{error};
		$spared++;
		push @wrong, "$from to $to"
		  if any { $to eq '' ? $_ eq $from : $_ ge $from && $_ lt $to } @keys;
	}
}
is_deeply(\@wrong, [], 'no watch of a range skips an event');
cmp_ok($spared, '>', 50, 'and many go on');

my $overrun = watch('shop/overrun');
put('shop/overrun');
sql("SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.txn('{}', array(SELECT quorum.op_put('shop/many/' || k, i::text) FROM generate_series(1, 128) AS k)))
	FROM generate_series(1, 130) AS i");
compact();
is(outcome($overrun), '72000',
	'an event is not skipped behind more changes than the member remembers');

my $restarted = watch('shop/restarted');
put($_) for qw(shop/restarted other other);
$cluster->node(1)->stop;
$cluster->start_member(1);
put('other');
compact();
is(outcome($restarted), '72000', 'nor one from before a restart');

# Time only makes an interval longer.  So a short one is awaited by repeating its cause.
sub interval_after_quiet
{
	my (@items) = @_;
	poll(@items);
	$cluster->advance_clock(5);
	return poll(@items)->{wait_ms};
}

my $flags = watch('flags/', prefix => \1);
my $pause = interval_after_quiet($flags, { leader => bytes_of('election') });
ok($pause > 1500 && $pause <= 2000, 'idle watchers poll about every two seconds');
eventually(
	'and often again after an event',
	sub {
		put('flags/a');
		$flags->{position} = poll($flags)->{items}[0]{position};
		return poll($flags)->{wait_ms} < 500;
	});
sql("SELECT quorum.acquire('l', 'first', ttl => '1h')");
my $waiter = { lock => bytes_of('l'), holder => bytes_of('second'), ttl_ms => 3_600_000 };
cmp_ok(interval_after_quiet($flags, $waiter),
	'<', 500, 'a waiter polls often however long it has waited');

# A new cluster gets its number just after it was founded.
SKIP:
{
	skip('needs a build with FAULT_POINTS=1', 2) if !$ENV{FAULT_POINTS};
	append_to_file($cluster->node(1)->data_dir . '/fault.hold_identities', '');
	sql('SET pg_quorum.allow_drop = on; DROP EXTENSION pg_quorum');
	sql('CREATE EXTENSION pg_quorum');
	put('shop/quiet/a') for 1 .. 5;
	like(watch('other')->{position}, qr/^0\./, 'a cluster has no number yet');
	is(outcome($watch{quiet}), '72000', 'and still refuses a position in the history of another');
}

$cluster->stop;
done_testing();
