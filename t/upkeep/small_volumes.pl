# Members of the command on small volumes, with random sizes, values and faults.
#
# While a majority has room, no write is refused.  No server runs out of space, each member has
# what the test has written, and one that was short of space comes back by itself.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/small_volumes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use Hosts;
use HostServers qw(be_patient pg_ctl);
use List::Util qw(all any max shuffle);
use Psql;
use Test::More;
use Timeout 'eventually';

use constant { MB => 1024 * 1024, VOLUME => '/srv/volume', RESERVE => 48 };

Psql::keep_all_sessions();
note('PGQ_FAULT_SEED=' . fault_seed());
srand(fault_seed());

# The less room, the less must be written to fill it.
sub draw_size { return 160 + int(rand($ENV{PGQ_SOAK} ? 224 : 16)) }

my $bed = Hosts->new;
$bed->add("n$_")
  ->must('mkdir '
	  . VOLUME
	  . ' && mount -n -t tmpfs -o mode=755,size='
	  . draw_size()
	  . 'm volume '
	  . VOLUME)
  for 1 .. 3;
my @hosts = $bed->cluster(3, '--data', VOLUME);
be_patient(@hosts);

# Bytes that do not compress, and are the same on all members
$_->sql(
	'CREATE TABLE noise AS SELECT string_agg(sha512(int4send(i)), NULL) AS bytes FROM generate_series(1, 24000) i'
) for @hosts;

sub others
{
	my ($host) = @_;
	return grep { $_ != $host } @hosts;
}

sub df
{
	my ($host, $column) = @_;
	return $host->must("df -m --output=$column " . VOLUME) =~ s/.*\s//sr;
}
sub free_mb { my ($host) = @_; return df($host, 'avail') }
sub size_mb { my ($host) = @_; return df($host, 'size') }
sub resize { my ($host, $mb) = @_; return $host->must("mount -n -o remount,size=${mb}m " . VOLUME) }

sub log_mb
{
	my ($host) = @_;
	return $host->sql("SELECT pg_relation_size('quorum.raft_log') >> 20");
}

sub store_mb
{
	my ($host) = @_;
	return $host->sql("SELECT pg_relation_size('quorum.mvcc') >> 20");
}

sub wal_mb
{
	my ($host) = @_;
	return $host->sql('SELECT sum(size)::int8 >> 20 FROM pg_ls_waldir()');
}
sub role { my ($host) = @_; return $host->try_sql('SELECT role FROM quorum.status') // '' }

# Does this member know of no low disk?  It learns of new room later than df does.
sub knows_of_room
{
	my ($host) = @_;
	my $low = $host->try_sql(q{SELECT quorum.diagnose() @> '{"findings": [{"id": "disk"}]}'});
	return ($low // '') eq 'f';
}

# Somebody else's files leave at most so much free.
sub fill
{
	my ($host, $mb) = @_;
	my $excess = free_mb($host) - $mb;
	return if $excess <= 0;
	return $host->must("fallocate -l ${excess}M \$(mktemp " . VOLUME . '/foreign.XXXXXX)');
}
sub unfill { my ($host) = @_; return $host->must('rm ' . VOLUME . '/foreign.*') }

# For each key, the piece of the noise that it must have
my %model;

# Overwrite a few keys on the leader, and compact after each 4 MB.
sub statements
{
	my ($mb) = @_;
	my $sql = '';
	for (1 .. $mb / 4)
	{
		my ($key, $size) =
		  (pick('a' .. 'c'), int(1_400_000 / ($ENV{PGQ_SOAK} ? 300 : 10)**rand()));
		my $count = int(4 * MB / $size) + 1;
		$model{$key} = "substr(bytes, $count, $size)";
		$sql .= "SET pg_quorum.commit_mode = immediate;
		  	SELECT count(quorum.put('$key'::bytea, substr(bytes, i, $size))) FROM noise, generate_series(1, $count) i;"
		  . 'SELECT quorum.compact(quorum.revision(), physical => true);';
	}
	return $sql;
}

sub writes
{
	my ($mb, @among) = @_;
	my ($status, undef, $errors) = $bed->leader(@among)->psql(statements($mb));
	is("$status$errors", '0', "$mb MB are written")
	  or die "the values of the keys are not known after a failed write\n";
	return;
}

sub all_agree
{
	my ($when) = @_;
	my $query =
		'SELECT '
	  . join(' AND ', map { "quorum.get('$_'::bytea) = $model{$_}" } sort keys %model)
	  . ' FROM noise';
	for my $host (@hosts)
	{
		eventually("$when: " . $host->name . ' has all, and room',
			sub { ($host->try_sql($query) // '') eq 't' && free_mb($host) > RESERVE });
		note(sprintf('%d MB free, WAL %d, log %d', free_mb($host), wal_mb($host), log_mb($host)));
	}
	eventually(
		"$when: the members know that all have room",
		sub {
			all { knows_of_room($_) } @hosts;
		});
	return;
}

# After most keys are gone, the store's free pages must leave room for the log and the WAL.
sub all_get_space_back
{
	return eventually(
		'and all get space back',
		sub {
			all { free_mb($_) >= RESERVE + max(store_mb($_), 16) } @hosts;
		});
}

my %faults = (
	'no checkpoint ends' => sub {
		my %pid = map {
			$_->name =>
			  $_->sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
		} @hosts;
		my $held = $bed->leader;
		my @stopped = pick(0, 1) ? @hosts : others($held);
		for my $host (@stopped)
		{
			# it holds no lock while it is idle
			my $idle = "SELECT wait_event FROM pg_stat_activity WHERE pid = $pid{ $host->name }";
			$bed->wait_until(
				'an idle checkpointer',
				sub {
					$host->must(
						"kill -CONT $pid{ $host->name }; sleep 0.1; kill -STOP $pid{ $host->name }"
					);
					return $host->sql($idle) eq 'CheckpointerMain';
				});
		}
		my (undef, undef, $errors) =
		  $held->psql("SET pg_quorum.request_timeout = '3s';" . statements(400));
		like($errors, qr/timeout|timed out|in time/, 'the writes wait');
		cmp_ok(free_mb($_), '>', RESERVE / 2, 'before the volume is full') for @hosts;
		$_->must("kill -CONT $pid{ $_->name }") for @stopped;
		%model = ();
		writes(8);
	},
	'a member is down' => sub {
		my ($host) = @_;
		pg_ctl($host, 'stop');
		writes($ENV{PGQ_SOAK} ? 200 : 24, others($host));
		pg_ctl($host, 'start');
	},
	'a full volume' => sub {
		my ($host) = @_;
		HostServers::configure($host, disk_reserve => '1GB');
		eventually(
			'a reserve that is set holds, and the member frees what it can',
			sub { role($host) eq 'suspended' && log_mb($host) <= 6 && wal_mb($host) <= 48 });
		fill($host, 2 + int(rand(10)));
		$host->sql('ALTER SYSTEM RESET pg_quorum.disk_reserve; SELECT pg_reload_conf()');
		writes(8, others($host));
		is(role($host), 'suspended', 'it waits for room');
		unfill($host);
	},
	'most volumes are low for a moment' => sub {
		my ($spared) = @_;
		eventually(
			'a member with room refuses writes too',
			sub {
				# take also what the members give back
				fill($_, RESERVE * 5 / 8) for others($spared);
				my (undef, undef, $errors) = $spared->psql("SELECT quorum.put('probe', '')");
				return $errors =~ /disks of most members are almost full/;
			});
		unfill($_) for others($spared);
		all_agree('without the files');
		writes(8);
	},
	'a store that outgrows the volumes' => sub {
		my ($smallest) = @_;
		resize($_, size_mb($smallest) + 64)
		  for grep { size_mb($_) < size_mb($smallest) + 64 } others($smallest);
		my $grow = sub {
			"SET pg_quorum.commit_mode = immediate;
				SELECT count(quorum.put(('grown/$_[0]/' || i)::bytea, substr(bytes, i, $_[0]))) FROM noise, generate_series(1, 9999) i";
		};
		my @jobs = map {
			$_->start(
				$_->psql_command(
					options => [qw(-v VERBOSITY=verbose)],
					stdin => $grow->(50_000 + int(rand(1_400_000)))))
		} (@hosts) x ($ENV{PGQ_SOAK} ? 8 : 2);
		$_->finish(600) for @jobs;
		like(join('', map { $_->errors } @jobs), qr/53100/, 'writes that need space are refused');
		note('the member with the smallest volume is ' . role($smallest));
		my $shrink =
		  "SELECT quorum.delete('grown/', prefix => true); SELECT quorum.compact(quorum.revision())";
		eventually(
			'but the keys can be deleted',
			sub {
				any { $_->try_sql($shrink) } @hosts;
			});
		all_get_space_back();
	},
	'a store of free pages' => sub {
		my %size = map { $_->name => size_mb($_) } @hosts;
		resize($_, size_mb($_) - free_mb($_) + RESERVE + 160) for @hosts;
		$bed->leader->sql(
			"SET pg_quorum.commit_mode = immediate;
				SELECT count(quorum.put(('freed/' || i)::bytea, substr(bytes, i, 1000000))) FROM noise, generate_series(1, 80) i;"
			  . "SELECT quorum.delete('freed/', prefix => true);"
			  . 'SELECT quorum.compact(quorum.revision(), physical => true)');
		all_agree('after the deletion');
		all_get_space_back();
		resize($_, max(size_mb($_), $size{ $_->name })) for @hosts;
	},
	'a resized volume' => sub {
		my ($host) = @_;
		resize($host, 1024);
		writes(56);
		eventually('the WAL uses the new room', sub { wal_mb($host) > 64 });
		resize($host, 1024 - free_mb($host) + 18 + int(rand(6)));
		all_agree('with less than half of the reserve left');
		resize($host, max(draw_size(), size_mb($host)));
	});

writes($ENV{PGQ_SOAK} ? 400 : 8);
for my $fault (shuffle(sort keys %faults))
{
	$faults{$fault}->(pick(@hosts));
	all_agree("after \"$fault\"");
}
for my $host (@hosts)
{
	unlike(
		$host->server_log,
		qr/No space left|PANIC|damage|terminated by/,
		$host->name . ' has never run out of space');
	is($host->sql('SELECT count(*) FROM quorum.check()'), 0, 'and is sound');
}

done_testing();
