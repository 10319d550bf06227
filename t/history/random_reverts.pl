# Random writes, leases, compactions and crashes, between which drawn prefixes go back to drawn times,
# revisions and cursors.  The oracle is a copy of the keys after each step.
#
# PGQ_FAULT_SEED chooses the seed, and PGQ_FAULT_SECONDS lets further seeds follow for so long.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/random_reverts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use List::Util 'uniq';
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

use constant STEPS => 60;

my @PIECES = ('a', 'b', '/', "\0", "\xff");

# Small requests make parts of few values.
my $cluster = QuorumCluster->new(
	'reverts',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.max_request_bytes = 128kB")->start;
Psql::keep_all_sessions();

my %keys;       # by key: value, lease, version, create_revision and mod_revision
my @moments;    # each with its revision, time, and keys
my $revision;

sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }

sub bytea
{
	my ($bytes) = @_;
	return defined $bytes ? "'\\x" . unpack('H*', $bytes) . "'::bytea" : 'NULL::bytea';
}

sub draw_name
{
	my ($most) = @_;
	return join('', map { pick(@PIECES) } 0 .. rand($most));
}
sub draw_value { return pick('', 'v', "\0\xff", 'w' x 65, 'x' x 20_000, int(rand(1000))) }
sub is_below { my ($key, $prefix) = @_; return index($key, $prefix) == 0 }

# Do these changes in the model.  Each is a key, and a value or undef, and a lease.
sub change
{
	my (@changes) = @_;
	$revision = sql('SELECT quorum.revision()');
	for my $change (@changes)
	{
		my ($key, $value, $lease) = @$change;
		my $old = delete $keys{$key};
		next if !defined $value;
		$keys{$key} = {
			value => $value,
			lease => $lease // 0,
			version => 1 + ($old->{version} // 0),
			create_revision => $old->{create_revision} // $revision,
			mod_revision => $revision
		};
	}
	push @moments,
	  { revision => $revision, time => sql('SELECT clock_timestamp()'), keys => {%keys} };
	return;
}

sub put
{
	my ($key, $value) = (draw_name(3), draw_value());
	my $lease = rand() < 0.25 ? sql('SELECT quorum.lease_grant(3600)') : 0;
	sql('SELECT quorum.put(' . bytea($key) . ', ' . bytea($value) . ", $lease)");
	return change([ $key, $value, $lease ]);
}

sub put_many
{
	my ($prefix, $count, $value) = (draw_name(2), 300 + int(rand(500)), pick('v', 'w', 'y' x 70));
	sql(    'INSERT INTO quorum.keys (key_bytes, value_bytes) SELECT '
		  . bytea($prefix)
		  . " || n::text::bytea, '$value' FROM generate_series(1, $count) AS n
		ON CONFLICT (key_bytes) DO UPDATE SET value_bytes = excluded.value_bytes, lease = 0");
	return change(map { [ "$prefix$_", $value ] } 1 .. $count);
}

sub delete_prefix
{
	my $prefix = draw_name(3);
	sql('SELECT quorum.delete(' . bytea($prefix) . ', prefix => true)');
	return change(map { [$_] } grep { is_below($_, $prefix) } keys %keys);
}

sub compact
{
	splice(@moments, 0, rand(@moments / 2));
	return sql(
		"SELECT quorum.compact($moments[0]{revision}, physical => true) WHERE quorum.compacted_revision() < $moments[0]{revision}"
	);
}

sub crash
{
	$cluster->stop_immediately(1);
	$cluster->start_member(1);
	return $cluster->wait_until('the member',
		sub { $cluster->try_sql(1, 'SELECT quorum.revision()') });
}

sub differences
{
	my ($prefix, $wanted) = @_;
	my @changes;
	for my $key (sort grep { is_below($_, $prefix) } uniq(keys %keys, keys %$wanted))
	{
		my ($is, $was) = ($keys{$key}, $wanted->{$key});
		next if grep { $_ && $_->{lease} } $is, $was;
		push @changes, [ $key, $was && $was->{value} ]
		  if !$is || !$was || $is->{value} ne $was->{value};
	}
	return @changes;
}

# What must come before the call, and its argument
sub draw_target
{
	my ($prefix, $moment) = @_;
	my $wanted = $moment->{keys};
	my @rows = map {
		'(' . bytea($_) . ', ' . bytea($wanted->{$_}{lease} ? undef : $wanted->{$_}{value}) . ')'
	  }
	  grep { is_below($_, $prefix) } keys %$wanted;
	my $rows = @rows ? 'VALUES ' . join(', ', @rows) . ' ORDER BY 1' : "SELECT '', '' WHERE false";
	return @{
		pick(
			[ '', $moment->{revision} ],
			[ '', "quorum.revision_at('$moment->{time}')" ],
			[ "CLOSE ALL; DECLARE c SCROLL CURSOR WITH HOLD FOR $rows;", "source => 'c'" ])
	};
}

sub revert
{
	my ($prefix, $moment) = (rand() < 0.2 ? '' : draw_name(2), pick(@moments));
	my ($preparation, $target) = draw_target($prefix, $moment);
	return if !grep { is_below($_, $prefix) } keys %keys, keys %{ $moment->{keys} };
	my @changes = differences($prefix, $moment->{keys});
	my $call = '(' . bytea($prefix) . ", $target)";
	my $expected = join(
		'',
		map {
			unpack('H*', $_->[0]) . '=' . (defined $_->[1] ? unpack('H*', $_->[1]) : 'none') . ' '
		} @changes);
	my $listed =
	  "SELECT coalesce(string_agg(encode(key, 'hex') || '=' || coalesce(encode(value, 'hex'), 'none') || ' ', ''), '') || '.' FROM";

	my ($shown, $made) =
	  split(
		/\n/,
		sql(
			"$preparation $listed quorum.diff$call WHERE type <> 'SKIP'; SELECT quorum.revert$call")
	  );
	die "diff$call is wrong\n" if $shown ne "$expected.";
	die "the events of revert$call are wrong\n"
	  if sql("$listed quorum.changes($revision, ''::bytea, prefix => true)") ne "$expected.";
	change(@changes);
	die "revert$call has returned a wrong revision\n"
	  if ($made // '') ne (@changes ? $revision : '');
	return;
}

sub compare
{
	my @columns = qw(lease version create_revision mod_revision);
	my $expected = join(
		"\n",
		scalar(keys %keys),
		map {
			join('|', unpack('H*', $_), unpack('H*', $keys{$_}{value}), @{ $keys{$_} }{@columns})
		} sort keys %keys);
	die "the keys differ from the model\n"
	  if $expected ne sql(
		"SELECT quorum.count('', prefix => true);
		SELECT encode(key, 'hex'), encode(value, 'hex'), "
		  . join(', ', @columns)
		  . " FROM quorum.blame(''::bytea, prefix => true) WHERE author IS NOT NULL");
	return;
}

sub play
{
	my ($seed) = @_;
	srand($seed);
	sql("SELECT quorum.delete('', prefix => true), quorum.put('a', 'v')");
	sql("SELECT quorum.delete('a')");
	(%keys, @moments) = ();
	change();
	for (1 .. STEPS)
	{
		pick(
			(\&put) x 12,
			(\&put_many) x 3,
			(\&delete_prefix) x 3,
			(\&revert) x 12,
			\&compact, \&compact, \&crash)->();
		compare();
	}
	return 1;
}

my $seed = $ENV{PGQ_FAULT_SEED} // 1;
my $until = time() + ($ENV{PGQ_FAULT_SECONDS} // 0);
while (is(eval { play($seed) } ? '' : $@, '', "seed $seed") && time() < $until)
{
	$seed++;
}
is($cluster->findings, '', 'the pages are sound');

$cluster->stop('immediate');
done_testing();
