# PgQuorum::Member::Certificates - making and examining certificates, with the program openssl.
#
# A member's folder "tls" has four files:
#
#   ca.crt       the cluster's certificate authority, and the earlier ones that are still trusted
#   ca.key       its key, followed by notes on its history (Pem.pm)
#   member.crt   the member's certificate, followed by the chain to the earlier authorities
#   member.key   its key
#
# A key is useless with another certificate than its own.  So new files are made in the subfolder
# "work", which is renamed to "ready" when all are on the disk.  Only then do they take the places
# of the old ones.  install() finishes that after an interruption.
#
# The server replaces the files in the same way, and under the same lock (src/authority/folder.c).
# Neither can leave it to the other: the command needs the files before a server can start, and
# the server renews them when no command runs.
#
# A $certificate here is its bytes in base64, as in Pem.pm, and a $pem is the text of a file.  An
# $authority is a hash with its self-signed certificate in "root", and its key as PEM in "key".
# All functions end the command if a step fails, unless their comment says otherwise.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Certificates.pm

package PgQuorum::Member::Certificates;

use strict;
use warnings;
use Digest::SHA qw(sha256_hex);
use List::Util qw(any head uniq);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Lock;
use PgQuorum::Base::Pem;

# For how long a new certificate is valid
use constant DAYS => 3650;

# So many days before its end, a certificate expires soon.
use constant WARNING_DAYS => 30;

use constant SECONDS_PER_DAY => 86_400;

# 1 January 2000.  A certificate that began now would not be valid yet where the clock is behind.
use constant VALID_FROM => '000101000000Z';

# This command prints a new key.  openssl does not notice if it cannot write a file.
use constant NEW_KEY => qw(openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256);

# So many vouchers of a certificate count; see src/authority/credential.c.
use constant VOUCHERS => 8;

# Java searches for a way through so many authorities at most.
use constant JAVA_PATH_LENGTH => 5;

# The configuration of "openssl ca", which before OpenSSL 3.4 is the only way to set the beginning
# of a certificate.  These sections have the extensions for a kind of certificate:
#
#   authority   a new authority, signed by itself
#   successor   the same, signed by the authority before it
#   retired     an old authority that vouches for clients only, and not for the role of members
#   client      a client
#   member      a member.  It must be the last, since the hosts and the vouchers are appended.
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
[successor]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
[retired]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
extendedKeyUsage = clientAuth
subjectKeyIdentifier = hash
nameConstraints = excluded;dirName:peer
[peer]
CN = quorum_peer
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

# ---------------------------------------------------------------------------
# The folder "tls"

# Returns the path of the member's folder "tls", which is made if it is missing.
sub folder
{
	my ($member) = @_;
	my $tls = $member->file('tls');
	make_folder($tls, oct(700), $member->{user});
	return $tls;
}

# Returns the text of a file in that folder, such as "ca.key".
sub read_tls_file
{
	my ($member, $name) = @_;
	return read_file($member->file("tls/$name"), $member->{user});
}

# Keep the server from changing the files, for as long as the result exists.
sub lock_files
{
	my ($member) = @_;
	return PgQuorum::Base::Lock::on_folder($member->file('tls'));
}

# Move the files in "ready" to their places.  The caller has called lock_files().
sub move_ready_files
{
	my ($member) = @_;
	my $tls = $member->file('tls');
	return if !-d "$tls/ready";
	my @paths = map { "$tls/ready/$_" } qw(ca.key ca.crt member.key member.crt);
	my @present = grep { -e } @paths;
	run($member->{user}, undef, 'mv', @present, $tls) if @present;
	sync_paths($tls);
	run($member->{user}, undef, 'rm', '-r', "$tls/ready");
	sync_paths($tls);
	return;
}

# Put new files in their places, if the folder "ready" has any.
sub install
{
	my ($member) = @_;
	return if !-d $member->file('tls/ready');
	my $lock = lock_files($member);
	move_ready_files($member);
	return;
}

# ---------------------------------------------------------------------------
# Keys of members.  Other members know a key by its digest, or by the "vouchers" in its certificate:
# signatures of keys that they know (src/member/registry/README.md).

sub new_key
{
	return run(undef, undef, NEW_KEY);
}

# Returns the SHA-256 of a key's public part, in hexadecimal.
sub key_digest
{
	my ($key) = @_;
	return sha256_hex(run(undef, $key, qw(openssl pkey -pubout -outform DER)));
}

# Sign for a new key with the member's present one.  Returns that voucher, and then those of the
# present key; nothing if that cannot be read.
sub vouch
{
	my ($member, $key) = @_;
	my $user = $member->{user};
	my $own_key = $member->file('tls/member.key');
	my @read = (qw(openssl pkey -pubout -outform DER -passin pass: -in), $own_key);
	my ($status, $public_key) = capture($user, undef, @read);
	return if $status != 0;

	my $statement = 'pg_quorum member key ' . pack('H*', key_digest($key));
	($status, my $signature) = capture($user, $statement, qw(openssl dgst -sha256 -sign), $own_key);
	return if $status != 0;

	my @print = (qw(openssl x509 -noout -ext nsComment -in), $member->file('tls/member.crt'));
	($status, my $comment) = capture($user, undef, @print);
	return if $status != 0;
	my ($earlier) = $comment =~ /^ +vouched (.*)/m;
	return (join('.', map { unpack('H*', $_) } $public_key, $signature),
		split(' ', $earlier // ''));
}

# ---------------------------------------------------------------------------
# The folder "work"

sub work_folder
{
	my ($member) = @_;
	return $member->file('tls/work');
}

# openssl's line for a certificate that is valid for these hosts, and for the loopback
sub alternative_names
{
	my (@hosts) = @_;
	my @names =
	  map { PgQuorum::Base::Address::is_ip($_) ? "IP:$_" : "DNS:$_" } @hosts,
	  qw(localhost 127.0.0.1 ::1);
	return 'subjectAltName = ' . join(', ', uniq(@names));
}

# Make the folder "work" anew.  A member's certificate that is made there is valid for these hosts.
sub begin_work
{
	my ($member, @hosts) = @_;
	my $config = $CONFIG . alternative_names(@hosts) . "\n";
	my $script = 'rm -rf "$0" && mkdir "$0" && : >"$0/index" && cat >"$0/config"';
	run($member->{user}, $config, 'sh', '-c', $script, work_folder($member));
	return;
}

# Remove the folder "work", with the keys that make_successor() and reissue() have left in it.
sub end_work
{
	my ($member) = @_;
	run($member->{user}, undef, 'rm', '-rf', work_folder($member));
	return;
}

sub write_work_file
{
	my ($member, $name, $text) = @_;
	write_file(work_folder($member) . "/$name", $text, oct(600), $member->{user});
	return;
}

# Run openssl in the folder "work", and return its output.  It runs as the owner of the files, so
# that nobody else can ever read them.
sub run_openssl
{
	my ($member, @arguments) = @_;
	my $script = 'umask 077 && cd "$0" && exec openssl "$@"';
	my ($status, $output) =
	  capture($member->{user}, undef, 'sh', '-c', $script, work_folder($member), @arguments);
	if ($status != 0)
	{
		my $tls = $member->file('tls');
		$output =~ s/\s+\z//;
		fail("could not make a certificate with the files in \"$tls\"", $output);
	}
	return $output;
}

# The options with which "openssl ca" signs with NAME.crt and NAME.key, as seen from "work"
sub signer_options
{
	my ($name) = @_;
	return ('-cert', "$name.crt", '-keyfile', "$name.key");
}

# Write a key to NAME.key in "work", and make a request for a certificate of it.
sub make_request
{
	my ($member, $name, $common_name, $key) = @_;
	write_work_file($member, "$name.key", $key);
	run_openssl($member, qw(req -new -out request -subj), "/CN=$common_name", '-key', "$name.key");
	return;
}

# Sign the last request, with the extensions in a section of $CONFIG.  Returns the certificate.
sub sign_request
{
	my ($member, $section, @signer_options) = @_;
	my @command = qw(ca -batch -notext -config config -rand_serial -in request);
	my @period = ('-startdate', VALID_FROM, '-days', DAYS);
	my $pem = run_openssl($member, @command, @period, '-extensions', $section, @signer_options);
	my ($certificate) = certificates_of($pem);
	return $certificate;
}

# Returns a new authority.  Its key is also in ca.key of "work".
sub issue_authority
{
	my ($member) = @_;

	# Each has its own name, since clients look for the signer of a certificate by that.
	my $name = sprintf('%s %08x', PgQuorum::Base::Pem::AUTHORITY, rand(2**32));
	my $key = new_key();
	make_request($member, 'ca', $name, $key);
	my $root = sign_request($member, 'authority', qw(-selfsign -keyfile ca.key));
	return { root => $root, key => $key };
}

# Returns a new certificate for a member's key, which is written to member.key of "work".
sub issue_member_certificate
{
	my ($member, $signer_name, $key, @vouchers) = @_;
	make_request($member, 'member', 'quorum_peer', $key);

	# They may come from another machine, and go into openssl's configuration.
	my $list = join(' ', head(VOUCHERS, grep { /\A[\da-f]+\.[\da-f]+\z/a } @vouchers));
	if ($list ne '')
	{
		my $config = read_file(work_folder($member) . '/config', $member->{user});
		write_work_file($member, 'config', $config . "nsComment = vouched $list\n");
	}
	return sign_request($member, 'member', signer_options($signer_name));
}

# ---------------------------------------------------------------------------
# The certificate of this member

# Java follows a chain that is too long for its search only if that goes on, in order, to the name
# and the key of the authority that it trusts.  Returns the certificate that ends such a chain.
sub chain_end_for_java
{
	my ($notes) = @_;
	my @chain = noted('chain', $notes);
	return if @chain <= JAVA_PATH_LENGTH;
	my $oldest_signer = issuer_id($chain[-1]);
	return grep { key_id($_) eq $oldest_signer } noted('trusts', $notes);
}

# Returns the text of member.crt for a member's certificate, the notes of ca.key, and the
# certificates of ca.crt.  In it, clients find the way to an earlier authority that they trust, and
# joining members find the present one.
sub chain_text
{
	my ($certificate, $notes, @authorities) = @_;
	my %is_earlier = map { ($_ => 1) } noted('trusts', $notes);
	my @present = grep { !$is_earlier{$_} } @authorities;
	return as_pem($certificate, noted('chain', $notes), chain_end_for_java($notes), @present);
}

# Make and install the certificate with which a member answers clients, and logs in to the other
# members.  Returns when the files are on the disk; a running server has not loaded them.
#
#   authority   make a new authority first
#   hosts       a reference to those for which it is valid, in place of the member's address
#   urls        of the gateway, for whose hosts it is valid too
#   key, vouchers
#               for a member that joins: its key, and a reference to those that it has got
sub make
{
	my ($member, %with) = @_;
	my $tls = folder($member);
	my $lock = lock_files($member);
	move_ready_files($member);
	my @hosts = $with{hosts} ? @{ $with{hosts} } : ($member->{address});
	push(@hosts, PgQuorum::Base::Address::hosts_for_clients($with{urls} // '', $hosts[0]));
	begin_work($member, @hosts);

	# The path of the signing authority's files below "tls", without their suffix
	my $ca = 'ca';
	if ($with{authority})
	{
		# Interrupted work of the server or the command may have left keys of the old authority.
		my $script = 'rm -rf "$0"/draft "$0"/client.?????? "$0"/*.key.new*';
		run($member->{user}, undef, 'sh', '-c', $script, $tls);
		my $authority = issue_authority($member);
		write_work_file($member, 'ca.crt', as_pem($authority->{root}));
		$ca = 'work/ca';
	}

	my $key = $with{key} // new_key();
	my @vouchers = $with{key} ? @{ $with{vouchers} } : vouch($member, $key);
	my $certificate = issue_member_certificate($member, "../$ca", $key, @vouchers);
	my $notes = notes_of(read_tls_file($member, "$ca.key"));
	my @trusted = certificates_of(read_tls_file($member, "$ca.crt"));
	write_work_file($member, 'member.crt', chain_text($certificate, $notes, @trusted));
	my @earlier = noted('trusts', $notes);
	write_work_file($member, 'ca.crt', as_pem(uniq(@trusted, @earlier))) if @earlier;

	# An operator may just have copied the authority here, without a sync.
	sync_paths("$tls/$ca.crt", "$tls/$ca.key");
	run($member->{user}, undef, 'mv', "$tls/work", "$tls/ready");
	sync_paths($tls);
	move_ready_files($member);
	return;
}

# ---------------------------------------------------------------------------
# Files for a change of the authority on all members.  $member only lends its folder "work".

sub begin_work_with_signer
{
	my ($member, $authority, @hosts) = @_;
	begin_work($member, @hosts);
	write_work_file($member, 'signer.crt', as_pem($authority->{root}));
	write_work_file($member, 'signer.key', $authority->{key});
	return;
}

# Returns a new authority, its certificate as signed by the old one, and a certificate of the old
# one that vouches for clients only.  The caller must call end_work().
sub make_successor
{
	my ($member, $old_authority) = @_;
	begin_work_with_signer($member, $old_authority);
	my $new_authority = issue_authority($member);
	my $cross_signed = sign_request($member, 'successor', signer_options('signer'));
	my $retired_pem = run_openssl(
		$member,
		qw(x509 -in signer.crt -signkey signer.key -preserve_dates -clrext),
		qw(-extfile config -extensions retired));
	return ($new_authority, $cross_signed, certificates_of($retired_pem));
}

# Returns a certificate of this authority for a new key, and for the hosts of a member's old
# certificate.  The caller must call end_work().
sub reissue
{
	my ($member, $authority, $old_certificate, $key, @vouchers) = @_;
	my $names = run(undef, as_pem($old_certificate), qw(openssl x509 -noout -ext subjectAltName));
	my @printed_hosts = $names =~ /(?:DNS|IP Address):([\w.:*-]+)/ag;

	# alternative_names() must recognize the loopback, or it would add that a second time.
	my @hosts = map { $_ eq '0:0:0:0:0:0:0:1' ? '::1' : $_ } @printed_hosts;
	begin_work_with_signer($member, $authority, @hosts);
	return issue_member_certificate($member, 'signer', $key, @vouchers);
}

# Returns a secret, encrypted for the owner of a certificate, as CMS in DER.
sub encrypt_for
{
	my ($certificate, $secret) = @_;

	# No file is made.  openssl reads the certificate from a pipe at descriptor 4, and the secret
	# from the shell's standard input, which descriptor 3 keeps for it.
	my $script = 'exec 3<&0; printf %s "$0" | '
	  . 'openssl cms -encrypt -binary -aes256 -outform DER /dev/fd/4 4<&0 <&3';
	return run(undef, $secret, 'sh', '-c', $script, as_pem($certificate));
}

# End the command while a change of the authority is under way: not every member would accept a
# certificate that is made now.
sub require_finished
{
	my ($member) = @_;
	my $notes = notes_of(read_tls_file($member, 'ca.key'));
	my @unfinished = noted('unfinished', $notes);
	if (@unfinished)
	{
		fail('a change of the authority is not finished',
			'Wait for it, or see "pg_quorum doctor".');
	}
	return;
}

# ---------------------------------------------------------------------------
# Other certificates

# Returns a new certificate for a client, and its key, both as PEM.  $serial is hexadecimal.
#
# A member logs in as quorum_peer, and answers with a certificate for servers that names its host.
# This certificate can do neither.
sub for_client
{
	my ($member, $name, $days, $serial) = @_;
	fail("the name \"$name\" is not one for a client") if $name !~ /\A(?!quorum_)[\w.@-]+\z/ai;
	install($member);

	# The script has a folder of its own, since another command may be using "work".
	my $script = <<'SHELL';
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
	my @arguments = ($member->file('tls'), $name, VALID_FROM, $days, $serial, NEW_KEY);
	my $output = run($member->{user}, $CONFIG, 'sh', '-c', $script, @arguments);
	return $output =~ /^(-----BEGIN .*?^-----END .*?\n)/msg;
}

# The files of etcd's --auto-tls, in a folder of this user: a self-signed certificate for these
# hosts, and its key.  They are made if they are missing or have expired.  Returns their paths.
sub self_signed
{
	my ($folder, $days, @hosts) = @_;
	my $certificate_path = "$folder/cert.pem";
	my $key_path = "$folder/key.pem";
	my ($status) =
	  capture(undef, undef, qw(openssl x509 -checkend 0 -noout -in), $certificate_path);
	return ($certificate_path, $key_path) if $status == 0;

	# The old certificate goes first, so that no interruption leaves it beside the new key.
	make_folder($folder, oct(700));
	remove_file($certificate_path);
	my $key = new_key();
	write_file($key_path, $key, oct(600));
	my @options = ('-days', $days, '-key', $key_path, '-addext', alternative_names(@hosts));
	my $pem = run(undef, undef, qw(openssl req -x509 -new -subj /O=etcd), @options);
	write_file($certificate_path, $pem, oct(644));
	return ($certificate_path, $key_path);
}

# ---------------------------------------------------------------------------
# Examining certificates.  One that openssl cannot read is no failure here.

# openssl pads the day of the month with a space.
sub tidy_date
{
	my ($date) = @_;
	return $date =~ s/ +/ /gr;
}

# Returns the date on which a certificate expires, as openssl prints it.  Returns nothing if it has
# expired, or is an authority that the servers have extended beyond its end
# (src/authority/renewal.c): the copies that clients have of that one have expired.
sub expiry_date
{
	my ($certificate) = @_;
	my ($status, $output) =
	  capture(undef, as_pem($certificate), qw(openssl x509 -noout -text -checkend 0));
	return if $status != 0 || $output =~ /extended beyond/;
	my ($date) = $output =~ /Not After *: (.*)/;
	return if !defined $date;
	return tidy_date($date);
}

# Returns in words how long a new certificate for so many days is of use: "for 30 days", or "until
# the authority ends on ...".
sub validity
{
	my ($authority_pem, $days) = @_;
	my $seconds = $days * SECONDS_PER_DAY;
	my ($status, $output) =
	  capture(undef, $authority_pem, qw(openssl x509 -noout -enddate -checkend), $seconds);
	my ($date) = $output =~ /^notAfter=(.*)/m;
	my $span = $days == 1 ? 'one day' : "$days days";
	return "for $span" if $status == 0 || !defined $date;
	return 'until the authority ends on ' . tidy_date($date);
}

# Does the file with this name in "tls" exist, and expire within WARNING_DAYS or have expired?
sub expires_soon
{
	my ($member, $name) = @_;
	my $path = $member->file("tls/$name");
	return 0 if !-e $path;
	my @command = (qw(openssl x509 -checkend), WARNING_DAYS * SECONDS_PER_DAY, '-noout');
	my ($status) = capture($member->{user}, undef, @command, '-in', $path);
	return $status != 0;
}

# Is the first certificate of a text the member's authority, or one before it?  Only identifiers
# of keys are compared, so this is no proof.
sub descends_from
{
	my ($member, $pem) = @_;
	my ($authority_certificate) = certificates_of($pem);
	return 0 if !defined $authority_certificate;
	my @chain = certificates_of(read_tls_file($member, 'member.crt'));
	return any { refers_to($_, $authority_certificate) } @chain;
}

# Is the member's certificate valid for this host?
sub is_valid_for_host
{
	my ($member, $host) = @_;
	my $check = PgQuorum::Base::Address::is_ip($host) ? '-checkip' : '-checkhost';
	my @command = (qw(openssl x509 -noout -in), $member->file('tls/member.crt'), $check, $host);
	my ($status, $output) = capture($member->{user}, undef, @command);
	return $status == 0 && scalar($output =~ /does match/);
}

# Returns why the other members would refuse this member's certificate at its address, or an empty
# text if they would not.
sub verification_error
{
	my ($member) = @_;
	my $user = $member->{user};
	my $certificate_path = $member->file('tls/member.crt');
	my $check =
	  PgQuorum::Base::Address::is_ip($member->{address}) ? '-verify_ip' : '-verify_hostname';
	my @verify = (qw(openssl verify -CAfile), $member->file('tls/ca.crt'));
	my ($status, $output) =
	  capture($user, undef, @verify, $check, $member->{address}, $certificate_path);
	if ($status != 0)
	{
		my ($cause) = $output =~ /depth lookup: *(.+)/;
		return $cause // 'it cannot be read';
	}

	my $certified_key = run($user, undef, qw(openssl x509 -noout -pubkey -in), $certificate_path);
	my ($key_status, $actual_key) =
	  capture($user, undef, qw(openssl pkey -pubout -in), $member->file('tls/member.key'));
	return 'member.key is not its key' if $key_status != 0 || $actual_key ne $certified_key;
	return '';
}

1;
