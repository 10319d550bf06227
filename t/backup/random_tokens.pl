# Random sequences of writes, backups, restores and recoveries, all with default options.  Each
# fencing token and each sequential key must exceed all earlier ones, also those of lost clusters,
# and a token must have at most 14 digits.  A restore must bring the keys of its backup, in the order
# of their revisions, and a watch that resumes after it must learn that it has missed something.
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

use constant { YEAR => 365 * 86_400, YEAR_2000 => 946_684_800 };

note('seed ' . fault_seed());
use_own_time_of_day();
my $dice = Dice->new(fault_seed());
my $folder = PostgreSQL::Test::Utils::tempdir();
my $members = LocalMembers->new;
my ($name, $serial, $highest, $last_message, @backups) = ('n0', 0, 0, '');

# Lua prints no more digits.
my $limit = 10**14;

# The member's stopped files, and the keys in them
my $files;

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
	cmp_ok($token, '<', $limit, "$step: it is not too long");
	$highest = $token if $token > $highest;

	my $message = sql(q{SELECT quorum.put_sequential('topic/', '')});
	cmp_ok($message, 'gt', $last_message, "$step: a sequential key follows all earlier ones");
	$last_message = $message if $message gt $last_message;
	return;
}

sub check_watch
{
	my ($step, $since) = @_;
	like(
		$members->command(
			$name, qw(psql -Xc), "SELECT quorum.changes($since, 'k', prefix => true)"),
		qr/has been compacted/,
		"$step: a watch that resumes is told");
	return;
}

sub data_folder { return $members->home($name) . "/$name/data" }

sub await_leader
{
	return wait_until(
		'a leader',
		sub {
			sql(q{SELECT role FROM quorum.status}) eq 'leader' && sql('SELECT quorum.revision()');
		});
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

# The cluster is lost, and the next one knows only a backup.  $load makes it from that file.
sub begin_anew
{
	my ($load) = @_;
	my $backup = $dice->one_of(@backups);
	command(qw(stop --yes));
	($name, $files) = ("n$serial", undef);
	$load->($backup->{file});
	is(contents(), $backup->{contents}, 'the new cluster has the keys of the backup');
	return;
}

sub create_from { my ($file) = @_; return succeeded($members->create($name, '--restore', $file)) }

sub restore_into_empty
{
	my ($file) = @_;
	succeeded($members->create($name));
	return command('restore', $file);
}

sub script_into_empty
{
	my ($file) = @_;
	succeeded($members->create($name));
	my $conninfo =
	  join(' ', 'user=postgres', 'host=' . data_folder(), 'port=' . $members->port($name));
	return system_or_bail("$FindBin::RealBin/../../scripts/restore", $file, $conninfo);
}

sub copy_files
{
	command(qw(stop --yes));
	$files = { folder => "$folder/files$serial" };
	system_or_bail(qw(cp -a), data_folder(), $files->{folder});
	command('start');
	await_leader();
	$files->{contents} = contents();
	return;
}

# The member goes back to older files.  $start makes it serve again.
sub put_back
{
	my ($start) = @_;
	if (!$files)
	{
		copy_files();
		check_token('copy');
	}
	command(qw(stop --yes));
	system_or_bail(qw(rm -r), data_folder());
	system_or_bail(qw(cp -a), $files->{folder}, data_folder());
	$start->();
	await_leader();
	is(contents(), $files->{contents}, 'the member has the keys of its files');
	return;
}

sub start_with
{
	my ($setting) = @_;
	append_to_file(data_folder() . '/postgresql.auto.conf', "pg_quorum.$setting = on\n");
	command('start');
	return sql("ALTER SYSTEM RESET pg_quorum.$setting");
}

# Without this file, the member is quarantined.
sub lose_identity { return system_or_bail('rm', data_folder() . '/pg_quorum.identity') }

sub start_new_cluster
{
	lose_identity();
	$members->command($name, 'start');
	wait_until('the quarantine', sub { sql('SELECT role FROM quorum.status') eq 'quarantined' });
	return sql('SELECT quorum.new_cluster()');
}

sub start_by_force
{
	lose_identity();
	return start_with('force_new_cluster');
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

# Export the store, and import it again.  Returns the result of the command.
sub try_import
{
	return $members->command($name, qw(psql -Xq -v ON_ERROR_STOP=1 -c), <<'SQL');
CREATE TEMP TABLE saved AS SELECT * FROM quorum.export() WITH ORDINALITY AS e (chunk, n);
SELECT quorum.import('SELECT chunk FROM saved ORDER BY n', replace => true)
SQL
}

sub import_in_sql
{
	my $contents = contents();
	unlike(succeeded(try_import()), qr/WARNING/, 'the import has no warning');
	is(contents(), $contents, 'and keeps the keys');
	return;
}

my %quiet_steps = (
	write => \&write_keys,
	backup => \&back_up,
	copy => \&copy_files,
	wait => sub { advance_time_of_day($dice->one_of(1, 60, 3600)) });
my %jumps = (
	replace => \&replace,
	create => sub { begin_anew(\&create_from) },
	restore => sub { begin_anew(\&restore_into_empty) },
	script => sub { begin_anew(\&script_into_empty) },
	put_back => sub {
		put_back(sub { command('start') });
	},
	new_cluster => sub { put_back(\&start_new_cluster) },
	force => sub { put_back(\&start_by_force) },
	recover => \&recover,
	import => \&import_in_sql);
my %steps = (%quiet_steps, %jumps);

sub take
{
	my (@names) = @_;
	for my $step (@names)
	{
		my $seen = sql('SELECT quorum.revision()');
		$steps{$step}->();
		check_token($step);
		check_watch($step, $seen) if $jumps{$step};
	}
	return;
}

sub take_random_steps
{
	my @steps = ((sort keys %steps), qw(write backup replace)) x ($ENV{PGQ_SOAK} ? 6 : 1);
	return take($dice->shuffled(@steps));
}

# The holder of a lock in a backup may have lost it since.  So its token must not count again, but
# nobody else may get the lock while the holder can believe in it.
sub test_held_lock
{
	my $acquire =
	  q{SELECT quorum.acquire('held', 'first#00000000-0000-0000-0000-000000000001', ttl => '1 hour')};
	my $old = sql($acquire);
	@backups = ();
	take(qw(backup create));
	is(sql("SELECT quorum.renew('held', $old) IS NULL, quorum.release('held', $old)"),
		't|f', 'a token from before the backup neither renews nor releases');
	is(sql(q{SELECT quorum.acquire('held', 'second')}), '', 'nobody else gets the lock');
	my $new = sql($acquire);
	cmp_ok($new, '>', $old, 'the holder gets a higher token by repeating its call');
	is(sql("SELECT quorum.release('held', $new)"), 't', 'which releases the lock');
	return;
}

# Neither a restart nor a move that says so has lost anything.
sub test_kept_revisions
{
	my $state = 'SELECT quorum.revision(), quorum.compacted_revision()';
	command('psql', '-Xc', 'SELECT quorum.lease_revoke(id) FROM quorum.leases');
	my $before = sql($state);
	command(qw(stop --yes));
	start_with('force_new_cluster');
	await_leader();
	is(sql($state), $before, 'force_new_cluster leaves the revisions of the only member alone');
	copy_files();
	put_back(sub { start_with('keep_revisions') });
	is(sql($state), $before, 'keep_revisions keeps the revisions and the history of a copy');
	return;
}

sub start_with_wrong_clock
{
	my $error = int(30 * YEAR);
	advance_time_of_day(-$error);
	my $log = data_folder() . '/server.log';
	system_or_bail(qw(pg_ctl start -D), data_folder(), '-l', $log);
	ok(wait_until('the refusal', sub { slurp_file($log) =~ /clock is wrong/ }),
		'a copy does not serve by a wrong clock');
	return advance_time_of_day($error);
}

sub test_wrong_clock
{
	my ($year) = @_;
	my $error = int(($year - 1970) * YEAR + 1000 - time_of_day());
	advance_time_of_day($error);
	like(try_import(), qr/\A1: .*clock is wrong/s, "a clock in $year is refused");
	advance_time_of_day(-$error);
	return check_token("a clock in $year");
}

succeeded($members->create($name));
take(qw(write backup put_back));
take_random_steps() if !$ENV{PGQ_SHORT};

# After a recovery, the revisions of the keys lie far apart.  Restores must not add that up.
take(qw(recover write backup), ('import') x ($ENV{PGQ_SOAK} ? 200 : 2), qw(replace create));
test_held_lock();

my @years = (1970, 2001, 2300, 9000);
test_wrong_clock($_) for $ENV{PGQ_SHORT} ? $dice->one_of(@years) : $dice->shuffled(@years);

if ($ENV{PGQ_SHORT})
{
	done_testing();
	exit;
}

test_kept_revisions();

put_back(\&start_with_wrong_clock);
check_token('a start with a wrong clock');

# A lost cluster has made 60,000 revisions in each second of a day.
advance_time_of_day(86_400);
$highest += 60_000 * 86_400;
take('create');

advance_time_of_day(int((2056 - 1970) * YEAR - time_of_day()));
take(qw(create put_back));

# Release 1.4.0 has jumped to the microseconds since 2000, in this cluster and later in a lost one.
sub microseconds { return int((time_of_day() - YEAR_2000) * 1_000_000) }
$limit = 2**53;
replace('--revision', microseconds());
@backups = ();
take(qw(backup copy));
for my $step (qw(put_back create))
{
	advance_time_of_day(86_400);
	$highest = microseconds();
	take($step);
}

# From here on, the store is ahead of the clock.
like(
	replace(qw(--revision 5000000000000000)),
	qr/revision 5000000000000000$/m,
	'a revision that is given is taken exactly');
($files, @backups) = ();
take(qw(backup write replace put_back put_back));
like(
	$members->create('refused', '--restore', $backups[0]{file}),
	qr/\A1: .*ahead of the server's clock.*--revision/s,
	'a new cluster cannot tell how far the lost one has gone, and asks');

# So many revisions that the import must renumber them in blocks
if ($ENV{PGQ_SOAK})
{
	sql(q{SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('k' || i, '')) FROM generate_series(1, 400000) i});
	take(qw(import import));
}

done_testing();
