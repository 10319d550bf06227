# With default settings, a write belongs to its transaction.  Only one that is a
# transaction by itself is sent at once, and returns its revision.
#
# Tier: default
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/lone_writes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Socket::INET;
use QuorumCluster;
use Test::More;
use Timeout qw(eventually);

my $cluster = QuorumCluster->new('lone', members => 1)->start;
my %nodes =
  (member => $cluster->node(1), proxy => $cluster->start_proxy("listen_addresses = '127.0.0.1'"));
my $node;

# The last line of a script's output, or the SQLSTATE of its first error.
sub outcome
{
	my ($sql) = @_;
	my (undef, $out, $err) =
	  $node->psql('postgres', $sql, extra_params => [ '-v', 'VERBOSITY=sqlstate' ]);
	return $err =~ /ERROR:\s+(\w{5})/ ? $1 : (split(/\n/, $out))[-1] // '';
}

sub revision { return $cluster->sql(1, 'SELECT quorum.revision()') }

# Drivers hide the messages of the extended protocol, on which the mode depends.
sub message { my ($type, $body) = @_; return $type . pack('N', 4 + length $body) . $body }

sub execute
{
	my ($sql) = @_;
	return
		message('P', pack('Z* Z* n', '', $sql, 0))
	  . message('B', pack('Z* Z* n3', '', '', 0, 0, 0))
	  . message('E', pack('Z* N', '', 0));
}

# The first column of each row and each SQLSTATE, until ReadyForQuery or the end of the connection.
sub replies
{
	my ($socket) = @_;
	my @replies;
	while (read($socket, my $head, 5))
	{
		my ($type, $length) = unpack('a N', $head);
		read($socket, my $body, $length - 4);
		last if $type eq 'Z';
		push @replies, unpack('x2 N/a', $body) if $type eq 'D';
		push @replies, $body =~ /\0C(\w{5})\0/ if $type eq 'E';
	}
	return "@replies";
}

sub connection
{
	my $socket = IO::Socket::INET->new('127.0.0.1:' . $node->port) or die "no connection: $!";
	print $socket message('',
		pack('N (Z*)*', 3 << 16, user => $cluster->superuser, database => 'postgres', ''));
	replies($socket);
	return $socket;
}

sub exchange
{
	my (@messages) = @_;
	my $socket = connection();
	print $socket @messages, message('S', '');
	return replies($socket);
}

for my $where (sort keys %nodes)
{
	$node = $nodes{$where};
	outcome(<<'SQL');
SELECT quorum.delete('', prefix => true);
CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE SEQUENCE numbers;
CREATE FUNCTION twice() RETURNS text LANGUAGE sql AS $$INSERT INTO t VALUES (1), (1) RETURNING 'v'$$;
CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM 1 / 0; END$$;
SQL

	for my $lone (
		q{SELECT quorum.put('a', 'v')},
		q{SELECT * FROM quorum.put('a', 'v')},
		q{SELECT quorum.put('a', nextval('numbers'))::text},
		q{SELECT quorum.put('a', (SELECT count(*) FROM t))},
		q{PREPARE p AS SELECT quorum.put('a', $1::text); EXECUTE p('v')},
		q{SELECT revision FROM quorum.txn('{}', ARRAY[quorum.op_put('a', 'v')])},
		q{SELECT (quorum.txn('{}', ARRAY[quorum.op_put('a', 'v')])).revision},
		q{INSERT INTO quorum.keys (key, value) VALUES ('b', 'v') RETURNING create_revision},
		q{UPDATE quorum.keys SET value = 'w' RETURNING mod_revision},
		q{UPDATE quorum.keys SET value = 'x' WHERE key IN (SELECT key FROM quorum.keys FOR UPDATE SKIP LOCKED) RETURNING mod_revision},
		q{DECLARE c CURSOR WITH HOLD FOR SELECT quorum.put('a', 'v'); SELECT quorum.last_commit_revision()},
		q{SELECT '' || quorum.put('a', 'v') + 0},
		q{SELECT quorum.put('a', 'v'), quorum.role_add('r' || random()); SELECT quorum.last_commit_revision()},
		q{BEGIN; SELECT quorum.put('a', 'v'); COMMIT; SELECT quorum.last_commit_revision()})
	{
		my $before = revision();
		is(outcome($lone), $before + 1, "$where: the revision of $lone");
	}

	my $before = revision();
	for my $case (
		[ '22012', q{SELECT quorum.put('c', 'v') / 0} ],
		[ '22012', q{SELECT quorum.put('c', 'v'), 1 / (random() * 0)::int} ],
		[ '22012', q{SELECT quorum.put('c', 1 / n) FROM generate_series(1, 0, -1) n} ],
		[ '22012', q{SELECT quorum.put('c', 1 / n) FROM unnest('{1, 0}'::int[]) n} ],
		[ '22012', q{SELECT quorum.put('c', 1 / generate_series(1, 0, -1))} ],
		[ '22012', q{SELECT quorum.put('c', quorum.put('d', 'v') / 0)} ],
		[ '22012', q{SELECT quorum.put('c', 'v') \; SELECT 1 / 0} ],
		[
			'22012',
			q{DO $$DECLARE r record; BEGIN FOR r IN SELECT quorum.put('c', 'v') LOOP PERFORM 1 / 0; END LOOP; END$$}
		],
		[
			'22012',
			q{PREPARE p AS SELECT quorum.put('c', 'v'); DO $$BEGIN EXECUTE 'EXECUTE p'; PERFORM 1 / 0; END$$}
		],
		[ '22012', q{DECLARE c CURSOR WITH HOLD FOR SELECT quorum.put('c', 'v') / 0} ],
		[ '22P02', q{DELETE FROM quorum.keys RETURNING value::int} ],
		[
			'22012',
			q{CREATE TRIGGER fail AFTER UPDATE ON quorum.keys EXECUTE FUNCTION fail(); UPDATE quorum.keys SET value = 'y'}
		],
		[ '23505', q{SELECT quorum.put('c', twice())} ],
		[ '23505', q{INSERT INTO quorum.keys (key, value) VALUES ('c', twice())} ],
		[ '23505', q{WITH d AS (DELETE FROM quorum.keys) INSERT INTO t VALUES (1), (1)} ],
		[ '', q{BEGIN; DELETE FROM quorum.keys; ROLLBACK} ],
		[ '25006', q{BEGIN READ ONLY; SELECT quorum.put('c', 'v')} ],
		[ '22023', q{SELECT quorum.get('a', revision => quorum.put('c', 'v'))} ],
		[ '22023', q{BEGIN; SELECT quorum.history('c', since => quorum.put('c', 'v'))} ],
		[
			'22023',
			q{BEGIN; SELECT quorum.put('a', 'y'); SELECT quorum.cas('a', mod_revision, 'z') FROM quorum.keys}
		],
		[
			'22023',
			q{BEGIN; SELECT quorum.txn(ARRAY[quorum.if_mod_revision('c', '=', quorum.put('c', 'v'))], '{}')}
		],
		[
			'55000',
			q{BEGIN; SELECT quorum.put('c', 'v'); SELECT quorum.wait('reply', since => 1, timeout => '1s')}
		],
		[ '55000', q{SELECT quorum.last_commit_revision()} ])
	{
		my ($state, $sql) = @$case;
		is( outcome($sql) . ' at ' . revision(),
			"$state at $before",
			"$where: nothing is left of $sql");
	}

	my $put = execute(q{SELECT quorum.put('c', 'v')});
	is( exchange($put, execute('SELECT 1 / 0')) . ' at ' . revision(),
		"-1000000 22012 at $before",
		"$where: a pipeline is one transaction");
	is( exchange($put, message('H', ''), execute('SELECT 1 / 0')) . ' at ' . revision(),
		"-1000000 22012 at $before",
		'also with Flush');
	is( exchange(execute('INSERT INTO t VALUES (1), (1)'), $put) . ' at ' . revision(),
		"-1000000 23505 at $before",
		'also if the write is last');
	is(exchange($put), $before + 1, 'a write before Sync has its revision');
	is(exchange($put, message('C', "P\0")), $before + 2, 'and one whose portal is closed first');

	outcome(q{SELECT quorum.put('bytes'::bytea, '\xff')});
	$before = revision();
	is(outcome($_) . ' at ' . revision(), "22021 at $before", "$where: no value is lost by $_")
	  for q{SELECT quorum.swap('bytes', 'v')},
	  q{SELECT quorum.delete_returning('b', prefix => true)};

	my $stalled = connection();
	print $stalled execute(q{SELECT quorum.put('stalled', 'v')}), 'S';
	eventually('the write before an incomplete Sync is made', sub { revision() > $before });
	is( outcome(
			q{SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE query ~ '^SELECT quorum.put..stalled'}
		),
		't',
		"$where: that client cannot keep its session from ending");
	unlike(replies($stalled), qr/57P01/, 'and is not told of a rollback');
}

$nodes{proxy}->stop;
$cluster->stop;
done_testing();
