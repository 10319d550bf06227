# README's first screen, word for word, on the host of compose.quickstart.yaml, in Docker and Podman.
# Nothing of it is open beyond the loopback or without the password, and compose.yaml stays closed.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_first_try.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Compose;
use Containers::Engine qw(docker image on_host);
use Manual qw(section text_of fits readme_session);
use Test::More;
use Timeout 'eventually';

my $screen = section(text_of('README.md'), 'Try it');
my ($up, $psql, $etcdctl) = map { $screen =~ /^ {4}($_ .*?)(?: +#.*)?$/m } qw(docker psql etcdctl);
my ($console) = $screen =~ /<(http:.*?)>/;
my ($podman_up) = text_of('docs/start/containers.md') =~ /`(podman-compose .*?)`/;
my @sql_ports = qw(5441 5442 5443);
my @etcd_ports = qw(2379 22379 32379);

# Type a line in the clone.  Returns its status, and then its output and errors.
sub type
{
	my ($line) = @_;
	return join(' ', on_host(qw(env -C /engine/present sh -c), $line));
}

# The same in a shell that has got the password
sub type_with_password
{
	my ($line) = @_;
	my ($source) = $screen =~ /^ {4}(\. \S+)/m;
	return type("$source && $line");
}

sub sql { my ($port, $sql) = @_; return type_with_password("$psql -Atw -p $port -c \"$sql\"") }

sub all_read
{
	my ($value) = @_;
	return !grep { sql($_, "SELECT quorum.get('state/web1')") !~ /^0 $value$/m } @sql_ports;
}

sub follow_screen
{
	my ($script, $printed) = readme_session();
	my $session = type_with_password("$psql -w -v ON_ERROR_STOP=1 <<'END'\n${script}END");
	ok(fits($session, $printed), 'the examples print what is shown') or diag($session);
	eventually('the killed member is back, and each port of SQL has the key',
		sub { all_read('draining') });
	like(
		type_with_password($etcdctl =~ s/22379/$_/r),
		qr/^0 state\/web1\ndraining$/m,
		"and so has port $_") for @etcd_ports;
	my $urls = join(',', type_with_password('etcdctl member list') =~ m{(http://[\w.]+:\d*2379)}g);
	like(
		type_with_password("etcdctl --endpoints=$urls endpoint health"),
		qr/\A0 (?:.*?is healthy){3}/s,
		'the members tell addresses that the host reaches');
	like(type("curl -sSf $console"), qr/^0 .*<title>pg_quorum/s, 'the console is there');
	my ($site) = $console =~ m{(http://[^/]+)};
	my $headers = "-H 'Origin: $site' -H 'pg-quorum-console: 1'";
	my $txn = '{"success": [{"request_put": {"key": "YQ=="}}]}';
	like(
		type("curl -s $headers -d '$txn' $site/v3/kv/txn"),
		qr/user name is empty/,
		'and asks for a login');
	my ($password) = type_with_password('printenv PGPASSWORD') =~ /^0 (\w+)/;
	my $login = qq({"name": "admin", "password": "$password"});
	my ($token) =
	  type("curl -sSf $headers -d '$login' $site/v3/auth/authenticate") =~ /"token":"(.*?)"/;
	like(type("curl -sSf $headers -H 'Authorization: $token' -d '$txn' $site/v3/kv/txn"),
		qr/^0 /, 'with which it may write');
	like(type("$psql -wl -p $_"), qr/^2 .*no password supplied/s, "port $_ asks for the password")
	  for @sql_ports;

	my @addresses =
	  map { /-> (\S+):\d+$/mg } map { docker('port', $_) } split(' ', docker(qw(ps -q)));
	is("@addresses", join(' ', ('127.0.0.1') x 6), 'all ports are on the loopback');
	return;
}

# Compose builds no image whose name it finds.
Containers::Engine::start('present');
docker('tag', image('present'), "pg_quorum-quickstart-$_") for Containers::Compose::names();
my $began = time();
like(type($up), qr/^0 /, $up);
note('that took ' . (time() - $began) . ' s');
follow_screen();

my ($compose) = $up =~ /(.*) up/;
like(type("$compose exec n1 pg_quorum doctor"), qr/^0 /, 'the doctor is content');
my $user = '--user "admin:$(cat /run/pg_quorum/password)"';
like(type("$compose exec n1 sh -c 'etcdctl $user get state/web1'"),
	qr/^draining$/m, 'the host needs no etcdctl');
like(type("$compose stop n1"), qr/^0 /, 'a member stops');
eventually('the others take a write',
	sub { sql(5442, "SELECT quorum.put('state/web1', 'red')") =~ /^0 / });
like(type("$compose down && $up"), qr/^0 /, 'new containers start');
ok(all_read('red'), 'with the data');
like(type("$compose down --volumes"), qr/^0 /, 'it is removed');
is(docker(qw(volume ls --quiet)), '', 'with all its volumes');

my $closed = Containers::Compose->new('closed')->up_and_wait;
for my $container ($closed->containers)
{
	is(docker('port', $container->name), '', 'compose.yaml publishes nothing');
	isnt(($container->run('psql -h 127.0.0.1 -p 5440 -U postgres -wl'))[0], 0, 'and trusts nobody');
}

Containers::Engine::start_podman('present');
docker('tag', image('present'), "pg_quorum-quickstart_$_") for Containers::Compose::names();
like(type($podman_up), qr/^0 /, $podman_up);
eventually("port $_ answers", sub { sql($_, 'SELECT quorum.read_barrier()') =~ /^0 / })
  for @sql_ports;
follow_screen();

done_testing();
