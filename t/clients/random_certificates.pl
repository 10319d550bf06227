# Two members of etcd with drawn TLS files are taken over.  They serve, and admit on both ports those
# whom etcd has admitted.  With files that cannot work, --check and the start name the file and the cause.
#
# PGQ_CERTIFICATE_ROUNDS is the number of further draws.
#
# Tier: all
# Needs: etcd, etcd-3.7
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/random_certificates.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use Etcd 'etcd_tool';
use EtcdCheck 'start_check';
use EtcdMembers;
use FaultSeed 'fault_seed';
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;
use TlsDraw;

my $etcd = etcd_tool('etcd') // plan(skip_all => 'etcd is missing: see scripts/etcd-tools');
my $seed = fault_seed();
local $ENV{GOMAXPROCS} = 1;

# A request, the beginning of a good answer, and options of s_client
my $login = pack('N', 3 << 16) . "user\0quorum_peer\0database\0postgres\0\0";
my @HTTP = ("GET /version HTTP/1.0\r\n\r\n", qr{\AHTTP/1.. 200});
my @POSTGRES =
  (pack('N', 4 + length($login)) . $login . pack('a N', 'X', 4), qr/\AR/, qw(-starttls postgres));

sub admits
{
	my ($url, $visitor, $request, $welcome, @options) = @_;
	my @client = (
		qw(openssl s_client -quiet -no-CAfile -no-CApath -no-CAstore -cipher DEFAULT@SECLEVEL=0),
		-connect => $url =~ s{.*/}{}r);
	IPC::Run::run(
		[ @client, $visitor->client_options, @options ],
		'<', TlsDraw::saved('request', $request),
		'>', \my $answer, '2>', \my $errors);
	return $answer =~ $welcome ? 'admitted' : 'refused';
}

sub treatment
{
	my ($member, $visitor, @peer_protocol) = @_;
	return
		admits($member->{secure}, $visitor, @HTTP)
	  . ' as a client, '
	  . admits($member->{peer}, $visitor, @peer_protocol)
	  . ' as a peer';
}

sub tls_flags
{
	my ($side, %path) = @_;
	return (
		"--${side}cert-file=$path{cert}", "--${side}key-file=$path{key}",
		"--${side}trusted-ca-file=$path{ca}", "--${side}client-cert-auth");
}

sub secure_url { return EtcdMembers::free_url() =~ s/http/https/r }

sub listen_flag
{
	my ($member) = @_;
	return "--listen-client-urls=$member->{client},$member->{secure}";
}

sub new_cluster
{
	my ($size) = @_;
	my $cluster = EtcdMembers->new($etcd, 0);
	$cluster->enrol(state => 'new', peer => secure_url(), secure => secure_url()) for 1 .. $size;
	return $cluster;
}

sub serve
{
	my ($cluster, @flags) = @_;
	$cluster->start($_, listen_flag($_), @flags) for $cluster->members;
	$cluster->await_ready($_) for $cluster->members;
	return $cluster->must('kv/put', { key => 'a', value => 1 });
}

# "STATUS: REPORT" of the check for the first member
sub check
{
	my ($cluster, @flags) = @_;
	my ($member) = $cluster->members;
	my $run = start_check(
		PostgreSQL::Test::Utils::tempdir_short(),
		\my $report, $cluster->flags_of($member),
		listen_flag($member), @flags);
	$run->finish;
	return ($run->full_result >> 8) . ": $report";
}

# The log of the first member, which is to end by itself
sub failed_start
{
	my ($cluster, @flags) = @_;
	my ($member) = $cluster->members;
	$cluster->start($member, listen_flag($member), @flags);
	my $run = delete $member->{run};
	$cluster->await('the end', sub { $run->reap_nb; !$run->pumpable });
	$run->finish;
	return $cluster->log_of($member);
}

sub hand_over
{
	my ($cluster) = @_;
	$cluster->stop('KILL', $cluster->running);
	return $cluster->use_pg_quorum;
}

# docs/etcd/differences.md has this limit.
sub works_with_tls12
{
	my ($drawn) = @_;
	return $drawn->{key} !~ /^P-/ || $drawn->{recipe} !~ /Kubernetes|Terraform/;
}

sub compare
{
	my ($name, $peer_traits, @visitor_traits) = @_;
	my $dice = Dice->new($name);
	my $server = TlsDraw->new("$name, server");
	my $peer = TlsDraw->new("$name, peer", @$peer_traits);
	my @visitors =
	  map { TlsDraw->new("$name, visitor $_", @{ $visitor_traits[$_] }) } keys @visitor_traits;
	my @revoked = grep { $_->{flaw} eq 'revoked' } @visitors;
	my $list = @revoked && $dice->one_of($peer, @revoked)->revocation_list(@revoked);
	my @flags =
	  (tls_flags('', $server->files(@visitors)), tls_flags('peer-', $peer->files(@visitors)));
	push @flags, "--client-crl-file=$list", "--peer-crl-file=$list" if $list;
	push @flags, '--tls-max-version=TLS1.2'
	  if $dice->chance(0.3) && works_with_tls12($server) && works_with_tls12($peer);
	note("server: $server->{description}\npeers: $peer->{description}\n@flags");

	my $cluster = new_cluster(2);
	my ($member) = $cluster->members;
	serve($cluster, @flags);
	my @expected = map { treatment($member, $_, @HTTP) } @visitors;
	like(
		check($cluster, @flags),
		qr/\A0: (?!.*Warning: (?!Clients without TLS 1.3|http:))/s,
		"$name: the check is content");
	hand_over($cluster);
	ok(eval { serve($cluster, @flags) }, "$name: the members serve") or return diag($@);

	for my $visitor (@visitors)
	{
		my $expected = shift @expected;
		unlike($expected, qr/refused/, "$name: etcd takes a sound certificate")
		  if $visitor->{flaw} eq 'none';

		# docs/etcd/differences.md has this limit.
		$expected =~ s/refused as a peer/admitted as a peer/
		  if $visitor->{flaw} eq 'of a root for servers';
		is(treatment($member, $visitor, @POSTGRES),
			$expected, "$name: $expected: $visitor->{description}");
	}
	return;
}

# The manual has the two that are left out as limits; see the refusals below.
my @flaws = grep { !/named as its authority|of an old intermediate/ } TlsDraw::flaws();

compare(
	"seed $seed",
	[ recipe => 'Kubernetes', key => 'RSA-2048', form => 'empty lines' ],
	[ recipe => 'Kubernetes', shape => 'a renewed root' ],
	[ recipe => 'OpenSSL 1', shape => 'two roots of one name' ],
	[ recipe => 'Vault', shape => 'a chain', names => 'IP:127.0.0.1' ],
	(map { [ recipe => $_ ] } $ENV{PGQ_SOAK} ? TlsDraw::recipes() : 'Terraform'),
	(map { [ shape => $_ ] } $ENV{PGQ_SOAK} ? TlsDraw::shapes() : 'a trusted leaf'),
	(map { [ flaw => $_ ] } @flaws));
for my $round (1 .. $ENV{PGQ_CERTIFICATE_ROUNDS} // ($ENV{PGQ_SOAK} ? 20 : 1))
{
	my $dice = Dice->new($seed, $round);
	compare(
		"seed $seed, round $round",
		[],
		map { [ flaw => $dice->one_of('none', 'none', 'revoked', $dice->one_of(@flaws)) ] } 1 .. 4);
}

# ---- Refusals.  etcd lives on its old connections, whatever its files are by now.

my @plain = (recipe => 'cfssl', shape => 'a root', key => 'P-256');
my @unsigned = (recipe => 'Kubernetes');
my @REFUSALS = (
	[ 'peer-', qr/same subject as its authority/, [ flaw => 'named as its authority' ] ],
	[ '', qr/digitalSignature/, \@unsigned, '--tls-max-version=TLS1.2' ],
	[ 'peer-', qr/no shared cipher/, \@unsigned, '--tls-max-version=TLS1.2' ],
	[ 'peer-', qr/purpose.*for a client/, [ flaw => 'for servers' ] ],
	[ 'peer-', qr/purpose.*for a server/, [ flaw => 'for clients' ] ],
	[ 'peer-', qr/does not match host name/, [ flaw => 'for another host' ] ],
	[ 'peer-', qr/invalid CA/, [ flaw => 'of an old intermediate' ] ],
	[ 'peer-', qr/too weak/, [ flaw => 'with SHA-1' ] ]);
splice(@REFUSALS, 2) if !$ENV{PGQ_SOAK};

sub plain_files { my (@traits) = @_; return TlsDraw->new($seed, @plain, @traits)->files }

my @sound = map { tls_flags($_, plain_files()) } '', 'peer-';
my $cluster = new_cluster(2);
serve($cluster, @sound);
like(
	check($cluster, @sound, tls_flags('peer-', plain_files(flaw => 'of an expired root'))),
	qr/\A1: .*^Problem: .*expired, when its authority/ms,
	'an expired authority');
like(
	check(
		$cluster,
		tls_flags('', plain_files(@unsigned)),
		tls_flags('peer-', plain_files(flaw => 'without its chain'))),
	qr/\A0: .*^Warning: Clients without TLS 1.3.*^Warning: No authority in/ms,
	'what depends on the clients or on the other members is a warning');

my @starts;
for my $refusal (@REFUSALS)
{
	my ($side, $cause, $traits, @more) = @$refusal;
	my %path = plain_files(@$traits);
	my @flags = (@sound, tls_flags($side, %path), @more);
	my $message = qr/"\Q$path{cert}\E".*$cause/;
	like(
		check($cluster, @flags),
		qr/\A1: .*^Problem: [^\n]*$message/ms,
		"the check names the file, and $cause");
	push @starts, [ $message, @flags ];
}
hand_over($cluster);
for my $start (@starts)
{
	my ($message, @flags) = @$start;
	like(failed_start($cluster, @flags), $message, 'the start ends with the same words');
}
ok(serve($cluster, @sound), 'with other files, the takeover succeeds');

my ($message, @flags) = @{ $starts[0] };
for my $state ($ENV{PGQ_SOAK} ? qw(new existing) : ())
{
	$cluster = new_cluster(2);
	$cluster->use_pg_quorum;
	like(failed_start($cluster, @flags, "--initial-cluster-state=$state"),
		$message, "a member without data ends too, if its cluster is $state");
}
$cluster = new_cluster(1);
$cluster->use_pg_quorum;
ok(serve($cluster, @flags), 'a member without peers serves all the same');
undef $cluster;

done_testing();
