# Watches on a connection that GSSAPI encrypts.  Its session cannot work while it is idle, and is
# woken by the signal of NOTIFY instead.
#
# Tier: ci
# Needs: kerberos
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/watches/watch_gssapi.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Watchers;

use constant EVENTS => 1000;

my $dir = PostgreSQL::Test::Utils::tempdir;
my $port = PostgreSQL::Test::Cluster::get_free_port();
local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";
local $ENV{KRB5_CONFIG} = local $ENV{KRB5_KDC_PROFILE} = "$dir/krb5.conf";
local $ENV{KRB5CCNAME} = "$dir/tickets";
local $ENV{KRB5RCACHEDIR} = $dir;

append_to_file("$dir/krb5.conf", <<"CONF");
[libdefaults]
default_realm = TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
[realms]
TEST = {
  kdc = 127.0.0.1:$port
  kdc_listen = 127.0.0.1:$port
  kdc_tcp_listen = 127.0.0.1:$port
  database_name = $dir/principals
  key_stash_file = $dir/stash
}
CONF
system_or_bail(qw(kdb5_util create -s -P), 'only for this test');
for my $principal (qw(client postgres/localhost))
{
	system_or_bail('kadmin.local', '-p', 'admin', '-q', $_)
	  for "addprinc -randkey $principal", "ktadd -k $dir/keytab $principal";
}
my $kdc = IPC::Run::start([qw(krb5kdc -n)], '>', "$dir/kdc.log", '2>&1');
END { local $? = $?; $kdc->kill_kill if $kdc }

my $cluster = QuorumCluster->new(
	'gssapi',
	members => 1,
	conf => "pg_quorum.request_timeout = '120s'\nkrb_server_keyfile = '$dir/keytab'")->start;
$cluster->wait_until('a ticket', sub { run_log([ qw(kinit -k -t), "$dir/keytab", 'client' ]) });
my $encrypted =
  $cluster->conninfo(1) . ' host=localhost hostaddr=127.0.0.1 sslmode=disable gssencmode=require';
local $ENV{PGGSSENCMODE} = 'disable';

sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }

sql("SELECT quorum.create_watch('named', 'k/', prefix => true)");
my @watchers = map { Watchers->new($encrypted, 1, $_) } "SELECT quorum.watch('k/', prefix => true)",
  'LISTEN named';
is(sql('SELECT count(*) FROM pg_stat_gssapi WHERE encrypted'), 2, 'the connections are encrypted');

for my $count (1, 2)
{
	sql("SELECT quorum.put('k/0', '0')");
	is($_->settles_at($count), $count, 'an idle session hears of a change') for @watchers;
}

# More than the feed holds
my @sessions = split(/\n/, sql('SELECT pid FROM pg_stat_gssapi WHERE encrypted'));
$cluster->stop_asleep(1, $_) for @sessions;
sql("SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('k/' || n, repeat('v', 20000)) FROM generate_series(1, ${\ EVENTS}) n");
kill('CONT', @sessions);
for my $watcher (@watchers)
{
	$watcher->settles_at(EVENTS + 2);
	is_deeply(
		[ map { $_->{key} } $watcher->events ],
		[ map { "k/$_" } 0, 0 .. EVENTS ],
		'and catches up from the history');
	$watcher->finish;
}

$cluster->stop;
done_testing();
