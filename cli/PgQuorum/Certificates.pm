# PgQuorum::Certificates - the certificate authority of a cluster, and a member's certificate.
#
# A key is useless with another certificate than its own.  So new files are made in the
# folder "work", which becomes "ready" when all are on the disk.  Only then do they take
# the places of the old ones.  install() finishes that after an interruption.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Certificates.pm

package PgQuorum::Certificates;

use strict;
use warnings;
use List::Util 'uniq';
use PgQuorum::Address;
use PgQuorum::Common;

use constant DAYS => 3650;

# A certificate that began now would not be valid yet on a machine whose clock is behind.
use constant VALID_FROM => '000101000000Z';

# This prints a key.  openssl does not notice if it cannot write a file.
use constant NEW_KEY => qw(openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256);

# Before OpenSSL 3.4, only "openssl ca" can set the beginning, and it needs all this.
my $CONFIG = <<'CONFIG';
[ca]
default_ca = signing
[signing]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = names
unique_subject = no
[names]
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
subjectKeyIdentifier = hash
[client]
basicConstraints = critical, CA:false
keyUsage = critical, digitalSignature
extendedKeyUsage = critical, clientAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
[member]
extendedKeyUsage = serverAuth, clientAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
CONFIG

sub folder
{
	my ($member) = @_;
	make_folder($member->file('tls'), oct(700), $member->{user});
	return $member->file('tls');
}

# Run openssl in the folder "work".  As the owner of the files, so that nobody else can ever
# read them.
sub openssl
{
	my ($member, @arguments) = @_;
	my ($status, $output) = capture($member->{user}, undef, 'sh', '-c', 'umask 077 && cd "$0" && exec openssl "$@"', $member->file('tls/work'), @arguments);
	fail('could not make a certificate with the files in "' . $member->file('tls') . '"', $output =~ s/\s+\z//r) if $status != 0;
	return $output;
}

# Make NAME.key, and return its certificate.
sub issue
{
	my ($member, $name, $subject, @signing) = @_;
	write_file($member->file("tls/work/$name.key"), run(undef, undef, NEW_KEY), oct(600), $member->{user});
	openssl($member, qw(req -new -out request -subj), "/CN=$subject", '-key', "$name.key");
	return openssl($member, qw(ca -batch -notext -config config -rand_serial -in request -startdate), VALID_FROM, '-days', DAYS, @signing);
}

sub alternative_names
{
	my (@hosts) = @_;
	return join(', ', uniq map { (PgQuorum::Address::is_ip($_) ? 'IP:' : 'DNS:') . $_ } @hosts, qw(localhost 127.0.0.1 ::1));
}

# Make the certificate with which a member answers, and logs in to the others.
#
#   authority   make a new authority first
#   hosts       for which it is valid, instead of the member's address
#   urls        of the gateway, for whose hosts it is valid too
sub make
{
	my ($member, %with) = @_;
	my ($tls, $user) = (folder($member), $member->{user});
	my $names = alternative_names(@{ $with{hosts} // [ $member->{address} ] }, PgQuorum::Address::hosts_of_urls($with{urls} // ''));
	install($member);
	run($user, "${CONFIG}subjectAltName = $names\n", 'sh', '-c', 'rm -rf "$0" && mkdir "$0" && : >"$0/index" && cat >"$0/config"', "$tls/work");

	my $ca = $with{authority} ? 'work/ca' : 'ca';
	write_file("$tls/$ca.crt", issue($member, 'ca', 'pg_quorum cluster', qw(-extensions authority -selfsign -keyfile ca.key)), oct(600), $user)
	  if $with{authority};
	my $own = issue($member, 'member', 'quorum_peer', qw(-extensions member -cert), "../$ca.crt", '-keyfile', "../$ca.key");
	# clients find the authority's certificate in the chain
	write_file("$tls/work/member.crt", $own . read_file("$tls/$ca.crt", $user), oct(600), $user);

	# somebody may just have copied the authority here
	sync_paths(map { "$tls/$_" } "$ca.crt", "$ca.key");
	run($user, undef, 'mv', "$tls/work", "$tls/ready");
	sync_paths($tls);
	install($member);
	return;
}

# Returns a new certificate for a client, and its key.  A member logs in as quorum_peer, and
# answers with a certificate for servers that names its host.  This one can do neither.
sub for_client
{
	my ($member, $name, $days, $serial) = @_;
	fail("the name \"$name\" is not one for a client") if $name !~ /\A(?!quorum_)[\w.@-]+\z/ai;
	install($member);
	# not in "work", which another command may be using
	my $output = run($member->{user}, $CONFIG, 'sh', '-c', <<'SHELL', $member->file('tls'), $name, VALID_FROM, $days, $serial, NEW_KEY);
set -e
work=$(mktemp -d "$0/client.XXXXXX")
trap 'rm -r "$work"' EXIT
cd "$work"
cat >config
: >index
echo "$4" >serial
(shift 4 && "$@") >key
openssl req -new -subj "/CN=$1" -out request -key key
openssl ca -batch -notext -config config -in request -startdate "$2" -days "$3" -extensions client -cert ../ca.crt -keyfile ../ca.key
cat key
SHELL
	return $output =~ /^(-----BEGIN .*?^-----END .*?\n)/msg;
}

# Is the member's certificate valid for this host?
sub names_host
{
	my ($member, $host) = @_;
	my ($status, $output) = capture($member->{user}, undef, qw(openssl x509 -noout -in), $member->file('tls/member.crt'),
		PgQuorum::Address::is_ip($host) ? '-checkip' : '-checkhost', $host);
	return $status == 0 && scalar($output =~ /does match/);
}

# The files of etcd's --auto-tls, in a folder of this user: a certificate that nobody has
# signed, and its key.  They are made anew when they have expired.  Returns their paths.
sub self_signed
{
	my ($folder, $days, @hosts) = @_;
	my ($certificate, $key) = ("$folder/cert.pem", "$folder/key.pem");
	return ($certificate, $key) if (capture(undef, undef, qw(openssl x509 -checkend 0 -noout -in), $certificate))[0] == 0;
	make_folder($folder, oct(700));
	remove_file($certificate);
	write_file($key, run(undef, undef, NEW_KEY), oct(600));
	my $pem = run(undef, undef, qw(openssl req -x509 -new -subj /O=etcd), '-days', $days, '-key', $key, '-addext', 'subjectAltName = ' . alternative_names(@hosts));
	write_file($certificate, $pem, oct(644));
	return ($certificate, $key);
}

# Put the files that are ready in their places.
sub install
{
	my ($member) = @_;
	my $tls = $member->file('tls');
	return if !-d "$tls/ready";
	my @files = grep { -e } map { "$tls/ready/$_" } qw(ca.key ca.crt member.key member.crt);
	run($member->{user}, undef, 'mv', @files, $tls) if @files;
	sync_paths($tls);
	run($member->{user}, undef, 'rm', '-r', "$tls/ready");
	sync_paths($tls);
	return;
}

sub expires_soon
{
	my ($member, $name) = @_;
	my $file = $member->file("tls/$name");
	return -e $file && (capture($member->{user}, undef, 'openssl', 'x509', '-checkend', 30 * 86_400, '-noout', '-in', $file))[0] != 0;
}

# Why would the others refuse the member's certificate at its address?  Empty if they would not.
sub flaw
{
	my ($member) = @_;
	my ($status, $output) = capture($member->{user}, undef, 'openssl', 'verify', '-CAfile', $member->file('tls/ca.crt'),
		PgQuorum::Address::is_ip($member->{address}) ? '-verify_ip' : '-verify_hostname', $member->{address}, $member->file('tls/member.crt'));
	return $output =~ /depth lookup: *(.+)/ ? $1 : 'it cannot be read' if $status != 0;
	my $named = run($member->{user}, undef, qw(openssl x509 -noout -pubkey -in), $member->file('tls/member.crt'));
	($status, my $owned) = capture($member->{user}, undef, qw(openssl pkey -pubout -in), $member->file('tls/member.key'));
	return $status == 0 && $named eq $owned ? '' : 'member.key is not its key';
}

1;
