# Random sequences of writes, backups, restores and recoveries.  Each fencing token must exceed all
# earlier ones, also those of lost clusters, and be exact in JavaScript.  A restore must bring the
# keys of its backup, in the order of their revisions.
#
# Tier: all
# Needs: nothing
# Short tier: default
# Short needs: nothing

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use LocalMembers;
use PostgreSQL::Test::Utils;
use Test::More;
use TimeOfDay qw(use_own_time_of_day advance_time_of_day time_of_day);
use Timeout 'wait_until';

use constant { MAX_EXACT => 9_007_199_254_740_991, YEAR => 365 * 86_400 };

note('seed ' . fault_seed());
use_own_time_of_day();
my $dice = Dice->new(fault_seed());
my $folder = PostgreSQL::Test::Utils::tempdir();
my $members = LocalMembers->new;
my ($name, $serial, $highest, @backups) = ('n0', 0, 0);

sub sql { my ($sql) = @_; return $members->sql($name, $sql) }

sub succeeded
{
	my ($result) = @_;
	BAIL_OUT($result) if $result !~ /\A0: /;
	return $result;
}

sub command { my (@words) = @_; return succeeded($members->command($name, @words)) }

# A digest of the keys, each with the ranks of its two revisions among those of all keys
sub contents
{
	return sql(<<'SQL');
WITH ranked AS (
	SELECT key, value, dense_rank() OVER (ORDER BY revision) AS rank
	FROM quorum.range('k', prefix => true), unnest(ARRAY[create_revision, mod_revision]) revision)
SELECT md5(string_agg(concat_ws(' ', key, value, rank), ', ' ORDER BY key, rank)) FROM ranked
SQL
}

sub check_token
{
	my ($step) = @_;
	$serial++;
	my $token = sql("SELECT quorum.acquire('job$serial', 'holder')");
	cmp_ok($token, '>', $highest, "$step: the token exceeds all earlier ones");
	cmp_ok($token, '<=', MAX_EXACT, "$step: it is exact in JavaScript");
	$highest = $token if $token > $highest;
	return;
}

sub write_keys
{
	my $count = $dice->one_of(1, 5, 30);
	my $key = $dice->one_of("'k$serial'", "'k' || i % 3", "'k$serial-' || i");
	return sql(
		"SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put($key, '$serial')) FROM generate_series(1, $count) i");
}

sub back_up
{
	push(@backups, { file => "$folder/$serial", contents => contents() });
	return command('backup', $backups[-1]{file});
}

sub replace
{
	my (@options) = @_;
	my $backup = $dice->one_of(@backups);
	my $result = command(qw(restore --replace --yes), @options, $backup->{file});
	is(contents(), $backup->{contents}, 'the store has the keys of the backup');
	return $result;
}

# The cluster is lost, and the next one knows only a backup.
sub begin_anew
{
	my $backup = $dice->one_of(@backups);
	command('stop');
	$name = "n$serial";
	succeeded($members->create($name, '--restore', $backup->{file}, '--bump'));
	is(contents(), $backup->{contents}, 'the new cluster has the keys of the backup');
	return;
}

# A second member joins and dies, which takes the majority away.
sub recover
{
	my $lost = "lost$serial";
	($members->{token}) = command('token') =~ /^  (\S+)$/m;
	succeeded($members->join_to($lost, $name));
	wait_until('the second vote',
		sub { sql('SELECT count(*) FROM quorum.members WHERE NOT is_learner') == 2 });
	system_or_bail(qw(pg_ctl stop -m immediate -D), $members->home($lost) . "/$lost/data");
	return command(qw(recover --yes));
}

# Export the store, and import it again.  Returns the warnings.
sub import_in_sql
{
	my $contents = contents();
	my $result = command(qw(psql -Xq -v ON_ERROR_STOP=1 -c), <<'SQL');
CREATE TEMP TABLE saved AS SELECT * FROM quorum.export() WITH ORDINALITY AS e (chunk, n);
SELECT quorum.import('SELECT chunk FROM saved ORDER BY n', 'bump', true)
SQL
	is(contents(), $contents, 'the import keeps the keys');
	return $result;
}

my %steps = (
	write => \&write_keys,
	backup => \&back_up,
	replace => \&replace,
	create => \&begin_anew,
	recover => \&recover,
	import => \&import_in_sql,
	wait => sub { advance_time_of_day($dice->one_of(1, 60, 3600)) });

sub take
{
	my (@names) = @_;
	for my $step (@names)
	{
		$steps{$step}->();
		check_token($step);
	}
	return;
}

sub take_random_steps
{
	my @steps = ((sort keys %steps), qw(write backup replace)) x ($ENV{PGQ_SOAK} ? 6 : 1);
	return take($dice->shuffled(@steps));
}

succeeded($members->create($name));
take(qw(write backup));
take_random_steps() if !$ENV{PGQ_SHORT};

# After a recovery, the revisions of the keys lie far apart.  Restores must not add that up.
unlike(recover(), qr/clock/, '"recover" has no objection to a right clock');
check_token('recover');
take(qw(write backup), ('import') x ($ENV{PGQ_SOAK} ? 200 : 2), qw(replace create create));
unlike(import_in_sql(), qr/WARNING/, 'a right clock gets no warning');

# A wrong clock cannot tell of other clusters, but the tokens of this one must still grow.
my @years = (1970, 2001, 2300, 9000);
for my $year ($ENV{PGQ_SHORT} ? $dice->one_of(@years) : $dice->shuffled(@years))
{
	my $error = int(($year - 1970) * YEAR + 1000 - time_of_day());
	advance_time_of_day($error);
	like(import_in_sql(), qr/WARNING: .*clock/, "a clock in $year gets a warning");
	advance_time_of_day(-$error);
	check_token("a clock in $year");
}

if ($ENV{PGQ_SHORT})
{
	done_testing();
	exit;
}

# From here on, all backups are ahead of the clock.
like(
	replace(qw(--revision 5000000000000000)),
	qr/revision 5000000000000000$/m,
	'a revision that is given is taken exactly');
@backups = ();
take(qw(backup write create write create));
take_random_steps() if $ENV{PGQ_SOAK};
like(recover(), qr/warning: .*clock/i, '"recover" says that the clock is behind the revisions');
check_token('recover');

# So many revisions that the import must renumber them in blocks
if ($ENV{PGQ_SOAK})
{
	sql(q{SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('k' || i, '')) FROM generate_series(1, 400000) i});
	take(qw(import import));
}

done_testing();
