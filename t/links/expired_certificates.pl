# A member whose certificate for the other members has expired makes only itself useless, says so, and
# comes back when the certificate is replaced.  It also says when their authority has expired.
#
# TLS is set up as by "pg_quorum create", except that server and client have a file each.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/links/expired_certificates.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates qw(issue_certificate request_certificate);
use HTTP::Tiny;
use POSIX qw(strftime);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $folder = PostgreSQL::Test::Utils::tempdir();
my @all = (1 .. 3);

issue_certificate("$folder/ca", days => 2);
request_certificate("$folder/member", subject => '/CN=quorum_peer');
append_to_file("$folder/index", '');
append_to_file("$folder/serial", "1000\n");
append_to_file("$folder/ca.cnf", <<"END");
[ca]
default_ca = own
[own]
database = $folder/index
serial = $folder/serial
new_certs_dir = $folder
certificate = $folder/ca.crt
private_key = $folder/ca.key
default_md = sha256
policy = any
unique_subject = no
x509_extensions = member
[any]
commonName = supplied
[member]
subjectAltName = IP:127.0.0.1
extendedKeyUsage = serverAuth, clientAuth
[authority]
basicConstraints = critical, CA:true
END

# Give a member a certificate that ends in so many seconds, as server, client or both.
sub issue
{
	my ($i, $seconds, @uses) = @_;
	system_or_bail(qw(openssl ca -batch -notext -startdate 20200101000000Z -config), "$folder/ca.cnf",
		'-enddate', strftime('%Y%m%d%H%M%SZ', gmtime(time() + $seconds)), '-in', "$folder/member.csr", '-out', "$folder/leaf.crt");
	for my $use (@uses)
	{
		append_to_file("$folder/new.crt", slurp_file("$folder/leaf.crt") . slurp_file("$folder/ca.crt"));
		rename("$folder/new.crt", "$folder/$use$i.crt") or die "could not rename: $!";
	}
	return;
}

# The same authority, with a certificate that has expired
request_certificate("$folder/ca", key => "$folder/ca.key");
system_or_bail(qw(openssl ca -batch -notext -selfsign -extensions authority -startdate 20200101000000Z -enddate 20210101000000Z),
	'-config', "$folder/ca.cnf", '-in', "$folder/ca.csr", '-out', "$folder/expired.crt");

# Let a member trust these authorities for servers, or for clients.
sub trust
{
	my ($i, $whom, @authorities) = @_;
	append_to_file("$folder/new.crt", slurp_file("$folder/$_.crt")) for @authorities;
	rename("$folder/new.crt", "$folder/for_$whom$i.crt") or die "could not rename: $!";
	return;
}

my $cluster = QuorumCluster->new('expired', gateway => 1, conf => "pg_quorum.election_timeout = '1s'",
	hba => "local all all trust\nhostssl all quorum_peer all cert\nhost all quorum_peer all reject\nhost all all 127.0.0.1/32 trust");
for my $i (@all)
{
	issue($i, 86400, qw(server client));
	trust($i, $_, 'ca') for qw(servers clients);
	$cluster->make_member($i, <<"CONF");
ssl = on
ssl_ca_file = '$folder/for_clients$i.crt'
ssl_cert_file = '$folder/server$i.crt'
ssl_key_file = '$folder/member.key'
pg_quorum.peer_conninfo = 'user=quorum_peer sslmode=verify-full sslrootcert=$folder/for_servers$i.crt sslcert=$folder/client$i.crt sslkey=$folder/member.key'
CONF
}
$cluster->agreed or die "the members do not agree on a leader\n";
$cluster->await_gateways;

sub health_is
{
	my ($i, $words, $name) = @_;
	my $said;
	$cluster->wait_until($name, sub {
			my $answer = HTTP::Tiny->new(timeout => 20)->get('http://' . $cluster->endpoint($i) . '/health');
			return ($said = "$answer->{status} $answer->{content}") =~ $words;
		});
	return like($said, $words, $name);
}

sub work_on
{
	my ($when, @members) = @_;
	for my $i (@members)
	{
		health_is($i, qr/^200 .*"reason":""/, "$when: n$i is well");
		like($cluster->sql($i, "SELECT quorum.put('$when', '$i')"), qr/^\d+$/, "$when: and takes a write");
	}
	return;
}

# End the connections to a member, from the members whose names are like this.
sub end_links
{
	my ($to, $from) = @_;
	$cluster->sql($to, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'pg_quorum/$from'");
	return;
}

sub await_links
{
	for my $i (@all)
	{
		$cluster->wait_until("all links to n$i", sub {
				$cluster->sql($i, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'CALL quorum.raft_stream%'") >= 4 })
		  or die "links are missing\n";
	}
	return;
}

for my $case ([qw(follower server)], [qw(follower client)], [qw(leader server)], [qw(leader client)], [qw(leader server client)])
{
	my ($role, @uses) = @$case;
	next if $role eq 'follower' && !$ENV{PGQ_SOAK};
	my $when = "$role, " . join(' and ', @uses);

	# A member that was sick within the last minute is no successor.
	$cluster->advance_clock(61) if $ENV{FAULT_POINTS};
	await_links();
	my ($sick) = $role eq 'leader' ? $cluster->leader : $cluster->followers;
	my @others = grep { $_ != $sick } @all;
	my $node = $cluster->node($sick);
	my $from = -s $node->logfile;
	my $said = qr/The $uses[0] certificate of this member \S+ has expired/;

	# In the last case, the certificate expires while it is in use.
	issue($sick, @uses == 2 ? 3 : -60, @uses);
	$node->reload;
	health_is($sick, qr/^200 .*$said/, "$when: the member warns while its connections last");
	isnt($cluster->leader(among => \@others), $sick, "$when: another member leads");

	end_links($sick, '%');
	end_links($_, "n$sick") for @others;
	health_is($sick, qr/^503 .*$said/, "$when: without them it is not well, and says why");
	like($cluster->sql($sick, 'SELECT reason FROM quorum.status'), $said, "$when: so does its status");
	work_on($when, @others);

	# libpq needs no reload.
	issue($sick, 86400, @uses);
	$node->reload if $uses[0] eq 'server';
	work_on("$when, replaced", $sick);
	is(scalar(() = slurp_file($node->logfile, $from) =~ /LOG:  member has no valid certificate/g), 1, "$when: one line is in its log");
}

for my $whom (qw(servers clients))
{
	my $when = "authority for $whom";
	my $said = qr/The certificate $when \S+ has expired/;
	await_links();
	my ($sick) = $cluster->followers;

	trust($sick, $whom, 'expired');
	$cluster->node($sick)->reload;
	health_is($sick, qr/^200 .*$said/, "$when: the member warns while its connections last");
	end_links($sick, '%');
	end_links($_, "n$sick") for grep { $_ != $sick } @all;
	health_is($sick, qr/^503 .*$said/, "$when: without them it is not well, and says why");
	like($cluster->sql($sick, 'SELECT reason FROM quorum.status'), $said, "$when: so does its status");

	trust($sick, $whom, qw(expired ca));
	$cluster->node($sick)->reload if $whom eq 'clients';
	work_on("$when, a valid one beside it", $sick);
}

sub handovers { return scalar(() = join('', $cluster->server_logs) =~ /handing leadership over/g) }

# No successor would be better.  The first minute lets each member hear of the others.
SKIP:
{
	skip 'needs a build with fault points', 21 unless $ENV{FAULT_POINTS};
	await_links();
	issue($_, -60, 'server') for @all;
	$cluster->node($_)->reload for @all;
	health_is($_, qr/^200 .*has expired/, "all certificates: n$_ warns") for @all;
	my @handovers;
	for my $minute (0 .. 3)
	{
		$cluster->advance_clock(61);
		$cluster->wait_until("a write on n$_", sub { $cluster->try_sql($_, "SELECT quorum.put('all', '$minute')") }) for @all;
		push @handovers, handovers();
	}
	is($handovers[-1], $handovers[0], 'all certificates: leadership comes to rest');
	issue($_, 86400, 'server') for @all;
	$cluster->node($_)->reload for @all;
	work_on('all certificates, replaced', @all);

	$cluster->advance_clock(61);
	for my $round (1 .. 5)
	{
		my $sick = $cluster->leader;
		for my $case ([ -60, qr/has expired/ ], [ 86400, qr/"reason":""/ ])
		{
			issue($sick, $case->[0], 'server');
			$cluster->node($sick)->reload;
			health_is($sick, $case->[1], "certificates in turn, round $round");
		}
	}
	cmp_ok(handovers() - $handovers[-1], '<=', 3, 'certificates in turn: leadership comes to rest');
}
is($cluster->differences(@all), '', 'all members are equal');
$cluster->stop;
done_testing();
