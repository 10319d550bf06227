# An owner who is no superuser drops a database, although our processes run as a superuser.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/drop_database.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use QuorumNode;
use Test::More;

# Its pg_quorum.database is "shop", which the role of that name owns.
sub start_instance
{
	my ($name, $conf) = @_;
	my $node = QuorumNode->new($name);
	$node->init;
	$node->append_conf('postgresql.conf', <<"CONF");
shared_preload_libraries = 'pg_quorum'
listen_addresses = '127.0.0.1'
fsync = on
pg_quorum.database = 'shop'
pg_quorum.allow_drop = on
pg_quorum.request_timeout = '60s'
$conf
CONF
	$node->start;
	$node->safe_psql('template1', <<'SQL');
CREATE EXTENSION pg_quorum;
CREATE ROLE shop LOGIN CREATEDB IN ROLE quorum_writer;
ALTER ROLE shop SET quorum.prefix = '{database}/';
SQL
	return $node;
}

sub as_owner
{
	my ($node, $sql) = @_;
	return ($node->psql('postgres', $sql, extra_params => [ '-U', 'shop' ]))[2];
}

sub create_database
{
	my ($node, $name) = @_;
	my $error = as_owner($node, "CREATE DATABASE $name");
	die $error if $error ne '';
	return;
}

sub session_that_uses
{
	my ($node, $database, $sql) = @_;
	my $session = IdleSession->on_port($node->port, 'shop', $database);
	$session->sql($sql);
	return $session;
}

# The ways of test runners
my %drop = (
	forced =>
	  sub { my ($node, $name) = @_; return as_owner($node, "DROP DATABASE $name WITH (FORCE)") },
	by_hand => sub {
		my ($node, $name) = @_;
		return as_owner($node,
			"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '$name'; DROP DATABASE $name"
		);
	});

my $member = start_instance('member', '');

sub create_store
{
	create_database($member, 'shop');
	return $member->poll_query_until('shop', "SELECT role = 'leader' FROM quorum.status");
}

create_store();

# A worker that takes its time to end
my $owner = IdleSession->on_port($member->port, 'shop', 'postgres');
my $worker = $member->safe_psql('postgres',
	"SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'");
kill('STOP', $worker) or die "no worker: $!";
$owner->begin('DROP DATABASE shop WITH (FORCE)');
$member->poll_query_until('postgres',
	"SELECT wait_event IS NOT NULL AND query ~ 'DROP' FROM pg_stat_activity WHERE pid = "
	  . $owner->pid);
kill('CONT', $worker);
is(eval { $owner->result; '' } // $@,
	'', "the store's database is dropped with FORCE, beside the workers");

as_owner($member, 'DROP DATABASE IF EXISTS shop');
create_store();
create_database($member, 'elsewhere');
my $user = session_that_uses($member, 'elsewhere', "SELECT quorum.put('a', 'b')");
like(
	as_owner($member, 'DROP DATABASE shop'),
	qr/is being accessed by other users/,
	'without FORCE it stays while another database uses the store');
is($drop{forced}->($member, 'shop'), '', 'with FORCE it goes');
is($user->sql('SELECT 1'), 1, 'and the session of the other database stays');

$member->safe_psql('postgres', 'DROP DATABASE IF EXISTS shop WITH (FORCE)');
create_store();
$member->safe_psql('postgres', 'CREATE ROLE app LOGIN IN ROLE quorum_writer');
my $proxy = start_instance('proxy',
	"pg_quorum.proxy_for = 'host=127.0.0.1 port=" . $member->port . " dbname=shop user=app'");

for my $way (sort keys %drop)
{
	for my $place ([ $member, 'test' ], [ $proxy, 'test' ], [ $proxy, 'shop' ])
	{
		my ($node, $name) = @$place;
		$name .= "_$way" if $name eq 'test';
		create_database($node, $name);
		my $session =
		  session_that_uses($node, $name, "SELECT quorum.lock('$way'), quorum.watch('$way')");
		$session->sql("SELECT quorum.put('$way', '')");
		$session->hear;
		is($drop{$way}->($node, $name),
			'', $node->name . ": $name is dropped $way, beside a lock and a watch");
		$node->safe_psql('postgres', "DROP DATABASE IF EXISTS $name WITH (FORCE)");
	}
}

create_database($proxy, 'shop');
is(as_owner($proxy, 'ALTER DATABASE shop RENAME TO former'),
	'', 'a proxy does not warn of a rename, since it has no store');

$_->stop for $proxy, $member;
done_testing();
