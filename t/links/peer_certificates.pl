# TLS between members as etcd knows it: unverified, and with certificates of an intermediate
# authority that have the host's name; allowed names, revocation, the client's address.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/peer_certificates.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use IPC::Run;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Timeout 'wait_until';

my $tls = PostgreSQL::Test::Utils::tempdir();

sub openssl
{
	my (@arguments) = @_;
	my ($out, $err);
	IPC::Run::run([ 'openssl', @arguments ], '<', \undef, '>', \$out, '2>', \$err)
	  or BAIL_OUT("openssl: $err");
	return $out;
}

sub issue
{
	my ($name, $issuer, @extensions) = @_;
	return issue_certificate(
		"$tls/$name",
		issuer => $issuer && "$tls/$issuer",
		days => 2,
		extensions => \@extensions);
}

issue('root');
issue('middle', 'root');
issue('self');
my %hosts = (
	host1 => 'IP:127.0.0.1',
	host2 => 'IP:127.0.0.1,DNS:*.example.test',
	named => 'DNS:localhost',
	far => 'IP:192.0.2.1');
issue($_, 'middle', 'basicConstraints=CA:FALSE', "subjectAltName=$hosts{$_}") for sort keys %hosts;
issue('bare', 'middle', 'basicConstraints=CA:FALSE');

# As docs/reference/security.md says
append_to_file("$tls/trusted.crt",
		openssl(qw(x509 -addtrust serverAuth -addtrust clientAuth -in), "$tls/middle.crt")
	  . slurp_file("$tls/middle.crt"));

# ---------------------------------------------------------------------------
# Encrypted, but not verified
# ---------------------------------------------------------------------------

my $cluster = QuorumCluster->new(
	'peer_tls',
	members => 2,
	urls => 1,
	login => 'user=quorum_peer sslmode=require',
	hba => "local all all trust\nhostssl all quorum_peer all trust\n",
	conf =>
	  "pg_quorum.peer_verify_server = off\nssl_ca_file = ''\nssl_cert_file = '$tls/self.crt'\nssl_key_file = '$tls/self.key'\n"
)->start;
is( $cluster->sql(
		1,
		"SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'quorum_peer'"
	),
	't',
	'without verification, https is TLS with any certificate');

# ---------------------------------------------------------------------------
# Verified
# ---------------------------------------------------------------------------

sub login
{
	my ($name) = @_;
	return
	  "user=quorum_peer sslrootcert=$tls/trusted.crt sslcert=$tls/$name.crt sslkey=$tls/$name.key";
}

# The postmaster has read the file when a new session shows the last line of it.
my $reloads = 0;

sub configure
{
	my ($i, %settings) = @_;
	my $mark = 'reload' . ++$reloads;
	$cluster->node($i)
	  ->append_conf('postgresql.conf',
		join('', map { "$_ = '$settings{$_}'\n" } keys %settings) . "test.mark = $mark");
	$cluster->node($i)->reload;
	wait_until($mark,
		sub { ($cluster->try_sql($i, "SELECT current_setting('test.mark', true)") // '') eq $mark })
	  or BAIL_OUT('no reload');
	return;
}

sub end_links
{
	my ($i) = @_;
	return $cluster->sql($i,
		"SELECT count(pg_terminate_backend(pid, 30000)) FROM pg_stat_activity WHERE usename = 'quorum_peer'"
	);
}

sub logs
{
	my ($i, $pattern) = @_;
	return $cluster->wait_until("$pattern",
		sub { end_links(3 - $i); slurp_file($cluster->node($i)->logfile) =~ $pattern });
}

configure($_, 'pg_quorum.peer_verify_server' => 'on') for 1, 2;
ok(logs(1, qr/root certificate file/),
	'by default, sslmode=require does not turn the verification off');
configure(1, 'pg_quorum.peer_conninfo' => login('host1') . ' sslmode=require');
ok(logs(1, qr/certificate verify failed/), 'with an authority, the certificate is verified');

for my $i (1, 2)
{
	unlink($cluster->node($i)->data_dir . '/pg_hba.conf');
	$cluster->node($i)
	  ->append_conf('pg_hba.conf',
		"local all all trust\nhostssl all quorum_peer all trust clientcert=verify-ca\n");
	configure(
		$i,
		ssl_ca_file => "$tls/trusted.crt",
		ssl_cert_file => "$tls/host$i.crt",
		ssl_key_file => "$tls/host$i.key",
		'pg_quorum.peer_conninfo' => login("host$i"),
		'pg_quorum.peer_verify_client_san' => 'on');
}
end_links($_) for 1, 2;
ok($cluster->wait_until('a write', sub { $cluster->try_sql(1, "SELECT quorum.put('a', 'b')") }),
	'an intermediate authority is a trust anchor');

# Why n1 refuses a login with this certificate; '' if it does not
sub refusal
{
	my ($name) = @_;
	my ($out, $err) = ('', '');
	IPC::Run::run(
		[
			'psql',
			'-X',
			'-d',
			'host=127.0.0.1 dbname=postgres sslmode=require port='
			  . $cluster->port(1) . ' '
			  . login($name)
		],
		'<',
		\undef,
		'>',
		\$out,
		'2>',
		\$err);
	return $err;
}

is(refusal($_), '', "the certificate of $_ is accepted") for qw(host2 named bare);
like(refusal('far'), qr/does not name the address/, 'that of another machine is not');
isnt(refusal('self'), '', 'nor one of another authority');

append_to_file("$tls/index", '');
append_to_file("$tls/config",
	"[ca]\ndefault_ca = own\n[own]\ndatabase = $tls/index\ndefault_md = sha256\ndefault_crl_days = 1\n"
);
my @authority =
  ('ca', '-config', "$tls/config", '-cert', "$tls/middle.crt", '-keyfile', "$tls/middle.key");
configure(1, 'pg_quorum.peer_crl_file' => "$tls/list");
like(refusal('bare'), qr/peer_crl_file cannot be read/, 'a missing revocation list lets nobody in');
openssl(@authority, '-revoke', "$tls/bare.crt");
openssl(@authority, '-gencrl', '-out', "$tls/list");
like(refusal('bare'), qr/is revoked/, 'a revoked certificate is refused, without a reload');
is(refusal('named'), '', 'others are not');
openssl(qw(crl -outform DER -in), "$tls/list", '-out', "$tls/der");
rename("$tls/der", "$tls/list") or BAIL_OUT("rename: $!");
like(refusal('bare'), qr/is revoked/, 'the list may be in DER');

configure(1, 'pg_quorum.peer_cert_allowed_hostname' => 'nobody.test,a.example.test');
is(refusal('host2'), '', 'an allowed host');
like(refusal('named'), qr/peer_cert_allowed_hostname/, 'another host');

configure(
	1,
	'pg_quorum.peer_cert_allowed_hostname' => '',
	'pg_quorum.peer_cert_allowed_cn' => 'host, named');
is(refusal('named'), '', 'an allowed common name');
like(refusal('host2'), qr/peer_cert_allowed_cn/, 'another common name');
ok(logs(1, qr/"n2".*\n?.*it has no certificate with a common name/),
	'which is not accepted of a server either');

$cluster->stop;
done_testing();
