# ReleaseDifferences - where the pg_regress files of a release print something else today.
#
# t/upgrades/release_programs.pl fails on any other difference, and on one of these that does not occur.
#
#   reason      why this breaks no promise
#   releases    whose files it is about
#   file        only in this file
#   updated     only after the update
#   statement   only in the output of the statements that match
#   from, to    what is replaced in both outputs before they are compared, by default with nothing
#   grows       the output may have more words, but must have all that it had
#   program     the replacement is made in the script, so that its other statements still count
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/ReleaseDifferences.pm

package ReleaseDifferences;

use strict;
use warnings;
use Exporter 'import';

our @EXPORT = qw(release_differences);    ## no critic (ProhibitAutomaticExportation)

my $formerly_void = join(
	'|', qw(assert_token auth_disable auth_enable compact drop_watch lease_revoke member_remove
	  member_update move_leader proclaim role_add role_delete role_grant_permission role_revoke_permission stat_reset
	  user_add user_change_password user_delete user_grant_role user_map user_revoke_role));

sub reworded
{
	my ($from, $to) = @_;
	return { reason => "reworded: $to", from => qr/\Q$from\E/, to => $to };
}

# The later release stands in all of these.
my @first = (
	reworded('cannot tell events', 'cannot send events'),
	reworded(
		'need an existing key, and each operation of a transaction a request',
		'require an existing key, and each operation of a transaction must contain a request'),
	reworded(
		'Operations of which only one can be carried out belong into the success and failure lists of one transaction',
		'To execute only one of two operations on a key, put one into the success list and the other into the failure list'
	),
	reworded('There is something behind the last chunk', 'It continues after the last chunk'),
	reworded('It is put together from different copies', 'It contains chunks of different copies'),
	reworded(
		'no chunk of a copy, or of a version that is not known here',
		'not a chunk of a copy, or its format is not supported'),
	reworded('the only one of its kind in its object', 'the only field of its group in the object'),
	{
		reason => 'the error has a detail and a hint',
		statement => qr/CALL quorum\.raft_stream/,
		from => qr/^(?:DETAIL|HINT).*\n/m
	},
	{
		reason => 'import() checks the permission before it reads the copy',
		file => 'export',
		statement => qr/import\('SELECT decode\(''''/,
		from => qr/copy is damaged\n.*\n.*|permission denied: role is no user of the store\n.*/
	},
	{
		reason => 'a user sees only the leases whose keys it may read',
		file => 'lease',
		program => 1,
		from => qr/count\(\*\) > 1 AS leases FROM quorum\.leases/,
		to => 'count(*) = 1 AS leases FROM quorum.leases'
	},
	{
		reason => 'a key without a lease in the queue of a lock is an error, and no holder',
		file => 'locks',
		program => 1,
		from => qr/quorum\.put\('(?:b\/other|s\/\d)', '\w*'\K\)/,
		to => ', quorum.lease_grant(3600))'
	},
	{
		reason => 'the address of a member must have a host',
		file => 'members',
		program => 1,
		from => qr/(?:'|\| )\K(?=port=)/,
		to => 'host=127.0.0.1 '
	},
	{
		reason => 'the address of a member has no password',
		file => 'members',
		program => 1,
		from => qr/ port=1\K password=secret(?=')/
	},
	{
		reason => 'two spellings of an address are the same address',
		file => 'members',
		program => 1,
		from => qr/(?:\(:n2, '|n2 +\| )host=127\.0\.0\.1 port=\K2/,
		to => '5'
	},
	{
		reason => 'the log has a further entry about the cluster',
		file => 'members',
		statement => qr/raft_log/,
		from => qr/^configuration \| "UPDATE" \| \|\n|\d+ rows/m
	},
	{
		reason => 'that entry can come between any two statements',
		file => 'txn',
		program => 1,
		from => qr/commit_index - :before_commit_index AS entries FROM quorum\.status/,
		to =>
		  "count(*) AS entries FROM quorum.raft_log WHERE type = 'normal' AND index > :before_commit_index"
	},
	{
		reason => 'so wait for it before comparing positions in the log',
		file => 'relations',
		program => 1,
		from => qr/^SELECT quorum\.read_barrier\(\) AS barrier \\gset$/m,
		to =>
		  q{DO $$ BEGIN FOR i IN 1..3600 LOOP EXIT WHEN EXISTS (SELECT FROM quorum.raft_log, quorum.status }
		  . q{WHERE request -> 'member_change' ? 'instances' AND index <= commit_index); PERFORM pg_sleep(0.05); END LOOP; END $$;}
	},
	{
		reason => 'functions that returned void return true or a revision',
		updated => 1,
		statement => qr/quorum\.(?:$formerly_void)\(/,
		from => qr/(?:^|(?<=\|) )(?:t|true|\d+)(?: (?=\|)|$)|(?<=\|) (?=\|)/m
	},
	{
		reason => 'the same in the list of functions',
		updated => 1,
		file => 'install',
		statement => qr/AS routine/,
		from => qr/ void$/m
	},
	{
		reason => 'export() and peer_hash() have more arguments, with defaults',
		updated => 1,
		file => 'install',
		statement => qr/AS routine/,
		from => qr/export\(\Kboolean,text|peer_hash\(bigint\K,bigint,bigint/
	},
	{
		reason => 'quorum.keys is a foreign table',
		updated => 1,
		file => 'install',
		statement => qr/c\.relkind, a\.amname/,
		from => qr/^keys \| v.*\n|\d+ rows/m
	});

my @both = (
	{
		reason => 'names may be longer',
		file => 'members',
		program => 1,
		from => qr/repeat\('n', \K64\b/,
		to => 254
	},
	{ reason => 'the error says so', file => 'members', from => qr/name has 1 to \K\d+/ },
	(   map {
			{
				reason => 'keys may be longer',
				program => 1,
				from => qr/(?:repeat\('[kx]', |The limit is )\K$_\b/,
				to => $_ + 608
			}
		} 2030,
		2031, 2032, 2048,
		2049),
	{
		reason => 'a call that is cancelled while it enters the queue has a detail',
		file => 'locks',
		program => 1,
		from => qr/^(?=SET statement_timeout = '50ms';$)/m,
		to => "SELECT quorum.revision() + 4 AS due \\gset\n\\set VERBOSITY terse\n"
	},
	{
		reason => 'and may make no revisions',
		file => 'locks',
		program => 1,
		from => qr/^RESET statement_timeout;\n\K/m,
		to =>
		  "\\set VERBOSITY default\nSELECT count(quorum.put('b/other', 'x', ignore_lease => true)) AS made_up "
		  . "FROM generate_series(quorum.revision() + 1, :due) \\gset\n"
	},
	{
		reason => 'a session is warned when it loses a lock',
		file => 'locks',
		from => qr/^WARNING: this session has lost .*\n.*\n.*\n/m
	},
	{
		reason => 'the hint names a further way',
		file => 'errors',
		from => qr/ With "quorum\.prefix", other databases can use .*/
	});

my @all = (
	{
		reason => 'a refusal has its cause as a detail',
		file => 'members',
		from => qr/ \| (?:No other member has a vote|The member is not ready\..*)\./
	},
	{
		reason => 'there are forms with "force"',
		updated => 1,
		file => 'members',
		statement => qr/AS function/,
		from => qr/\d+ rows/,
		grows => 1
	},
	{
		reason => 'an import says that it switches authentication off',
		file => 'export',
		from => qr/^WARNING: the import has switched .*\n(?:DETAIL: .*\n)?/m
	},
	{
		reason => 'the library has a new version',
		file => 'relations',
		statement => qr/version, reason/,
		from => qr/\| \d+\.\d+ \|$/m
	},
	{
		reason => 'until the update, the catalog has another',
		file => 'relations',
		statement => qr/SELECT extversion =/,
		from => qr/^[tf]$/m
	},
	{
		reason => 'there are more functions',
		updated => 1,
		file => 'install',
		statement => qr/AS routine|DISTINCT p\.proname/,
		from => qr/\d+ rows/,
		grows => 1
	});

# Only the later release has these statements
my @second = (
	{
		reason => 'a topic without subscribers gives a warning',
		file => 'acquire',
		from => qr/^WARNING: topic has no subscribers\n.*\n.*\n/m
	},
	{
		reason => 'INSERT INTO quorum.keys is no error any more',
		file => 'range',
		program => 1,
		from => qr/^INSERT INTO quorum\.keys .*\n(?:ERROR: .*\n)?/m
	});

my @with_poll = (
	{
		reason => "the error has the reason that the release's manual names",
		file => 'poll',
		from => qr/"code": "25006", \K"reason": "read_only", /
	});

my @up_to_1_3_0 = (
	{
		reason => 'detail and hint tell a lost lock from a changed key',
		file => 'on_commit',
		from => qr/^ERROR: could not commit, because keys .*\n\KDETAIL: .*\nHINT: .*\n/m
	},
	{
		reason => 'a constant bump gave two clusters the same tokens',
		file => 'export',
		from => qr/revision is \K\d{10,}/
	});

sub release_differences
{
	my @commits = qw(0836451 ca28a80 751f9a5 5af3427 605a9f9);
	return (map { +{ %$_, releases => ['0836451'] } } @first),
	  (map { +{ %$_, releases => [ '0836451', 'ca28a80' ] } } @both),
	  (map { +{ %$_, releases => ['ca28a80'] } } @second),
	  (map { +{ %$_, releases => [ '0836451', 'ca28a80', '751f9a5' ] } } @all),
	  (map { +{ %$_, releases => ['5af3427'] } } @with_poll),
	  (map { +{ %$_, releases => \@commits } } @up_to_1_3_0);
}

1;
