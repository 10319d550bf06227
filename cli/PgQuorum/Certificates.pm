# PgQuorum::Certificates - the certificate authority of a cluster, and a member's certificate.
#
# A key is useless with another certificate than its own.  So new files are made in the
# folder "work", which becomes "ready" when all are on the disk.  Only then do they take
# the places of the old ones.  install() finishes that after an interruption.
# The server replaces files in the same way (src/authority/folder.c).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Certificates.pm

package PgQuorum::Certificates;

use strict;
use warnings;
use List::Util qw(any uniq);
use MIME::Base64 'decode_base64';
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Lock;
use PgQuorum::Pem;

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
	my ($status, $output) =
	  capture($member->{user}, undef, 'sh', '-c', 'umask 077 && cd "$0" && exec openssl "$@"',
		work_folder($member), @arguments);
	fail('could not make a certificate with the files in "' . $member->file('tls') . '"',
		$output =~ s/\s+\z//r)
	  if $status != 0;
	return $output;
}

# Keep the server from changing the files, for as long as the result exists.
sub hold { my ($member) = @_; return PgQuorum::Lock::on_folder($member->file('tls')) }

sub text_of
{
	my ($member, $name) = @_;
	return read_file($member->file("tls/$name"), $member->{user});
}
sub work_folder { my ($member) = @_; return $member->file('tls/work') }

sub draft
{
	my ($member, $name, $text) = @_;
	return write_file(work_folder($member) . "/$name", $text, oct(600), $member->{user});
}

# Make the folder "work" anew, for a member's certificate with these hosts.
sub begin_work
{
	my ($member, @hosts) = @_;
	run($member->{user}, "${CONFIG}subjectAltName = ${\ alternative_names(@hosts)}\n",
		'sh', '-c', 'rm -rf "$0" && mkdir "$0" && : >"$0/index" && cat >"$0/config"',
		work_folder($member));
	return;
}

sub end_work
{
	my ($member) = @_;
	run($member->{user}, undef, 'rm', '-rf', work_folder($member));
	return;
}

# Sign the last request, with a section of the configuration.
sub sign
{
	my ($member, $section, @signer) = @_;
	my $text =
	  openssl($member, qw(ca -batch -notext -config config -rand_serial -in request -startdate),
		VALID_FROM, '-days', DAYS, '-extensions', $section, @signer);
	return (certificates_of($text))[0];
}

sub by { my ($name) = @_; return ('-cert', "$name.crt", '-keyfile', "$name.key") }

# Make NAME.key.  Returns its certificate, and the key.
sub issue
{
	my ($member, $name, $subject, @signing) = @_;
	my $key = run(undef, undef, NEW_KEY);
	draft($member, "$name.key", $key);
	openssl($member, qw(req -new -out request -subj), "/CN=$subject", '-key', "$name.key");
	return (sign($member, @signing), $key);
}

# Each has its own name, since clients look for the signer of a certificate by that.
sub issue_authority
{
	my ($member) = @_;
	return issue(
		$member, 'ca',
		sprintf('%s %08x', PgQuorum::Pem::AUTHORITY, rand(2**32)),
		qw(authority -selfsign -keyfile ca.key));
}

# Java searches for a way through five authorities at most.  It follows a longer chain only if that
# goes on, in order, to the name and the key of the authority that it trusts.
sub end_for_java
{
	my ($notes) = @_;
	my @chain = noted('chain', $notes);
	return if @chain <= 5;
	return grep { key_id($_) eq issuer_id($chain[-1]) } noted('trusts', $notes);
}

# Clients find their way to an earlier authority in the chain, and new members the present one.
sub chain_text
{
	my ($own, $notes, @authorities) = @_;
	my %is_earlier = map { ($_ => 1) } noted('trusts', $notes);
	return as_pem($own, noted('chain', $notes),
		end_for_java($notes), grep { !$is_earlier{$_} } @authorities);
}

sub alternative_names
{
	my (@hosts) = @_;
	return join(', ',
		uniq map { (PgQuorum::Address::is_ip($_) ? 'IP:' : 'DNS:') . $_ } @hosts,
		qw(localhost 127.0.0.1 ::1));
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
	my $lock = hold($member);
	move_ready($member);
	begin_work(
		$member,
		@{ $with{hosts} // [ $member->{address} ] },
		PgQuorum::Address::hosts_of_urls($with{urls} // ''));

	my $ca = $with{authority} ? 'work/ca' : 'ca';
	if ($with{authority})
	{
		# interrupted work may have left keys of the old one
		run($user, undef, 'sh', '-c', 'rm -rf "$0"/draft "$0"/client.?????? "$0"/*.key.new*', $tls);
		draft($member, 'ca.crt', as_pem((issue_authority($member))[0]));
	}
	my ($own) = issue($member, 'member', 'quorum_peer', 'member', by("../$ca"));
	my $notes = notes_of(text_of($member, "$ca.key"));
	my @trusted = certificates_of(text_of($member, "$ca.crt"));
	draft($member, 'member.crt', chain_text($own, $notes, @trusted));
	draft($member, 'ca.crt', as_pem(uniq @trusted, noted('trusts', $notes)))
	  if noted('trusts', $notes);

	# somebody may just have copied the authority here
	sync_paths(map { "$tls/$_" } "$ca.crt", "$ca.key");
	run($user, undef, 'mv', "$tls/work", "$tls/ready");
	sync_paths($tls);
	move_ready($member);
	return;
}

# The next three functions work for any member.  An authority is a hash with "root" and "key".
sub begin_work_as
{
	my ($member, $authority, @hosts) = @_;
	begin_work($member, @hosts);
	draft($member, 'signer.crt', as_pem($authority->{root}));
	draft($member, 'signer.key', $authority->{key});
	return;
}

# Returns a new authority, its certificate as signed by the old one, and an edition of the old
# one that vouches for clients only.
sub successor
{
	my ($member, $old) = @_;
	begin_work_as($member, $old);
	my ($root, $key) = issue_authority($member);
	return (
		{ root => $root, key => $key },
		sign($member, 'successor', by('signer')),
		certificates_of(
			openssl(
				$member,
				qw(x509 -in signer.crt -signkey signer.key -preserve_dates -clrext -extfile config -extensions retired)
			)));
}

# Returns a member's certificate with the hosts of its old one, and the key.
sub reissue
{
	my ($member, $authority, $old) = @_;
	my $names = run(undef, as_pem($old), qw(openssl x509 -noout -ext subjectAltName));
	begin_work_as($member, $authority,
		map { s/\A(?:0:){7}1\z/::1/r } $names =~ /(?:DNS|IP Address):([\w.:*-]+)/ag);
	return issue($member, 'member', 'quorum_peer', 'member', by('signer'));
}

# Encrypt for the owner of a certificate.
sub seal
{
	my ($recipient, $secret) = @_;
	my $script =
	  'printf %s "$0" | openssl cms -encrypt -binary -aes256 -outform DER /dev/fd/4 4<&0 <&3';
	return run(undef, $secret, 'sh', '-c', "exec 3<&0; $script", as_pem($recipient));
}

# When a certificate ends; nothing if it has, or if only the members have extended it
sub end_of
{
	my ($certificate) = @_;
	my ($status, $output) =
	  capture(undef, as_pem($certificate), qw(openssl x509 -noout -text -checkend 0));
	return $status == 0 && $output !~ /extended beyond/
	  ? map { s/ +/ /gr } $output =~ /Not After *: (.*)/
	  : ();
}

# In words, how long a new certificate for so many days is of use: no longer than its authority
sub validity
{
	my ($authority, $days) = @_;
	my ($status, $output) =
	  capture(undef, $authority, qw(openssl x509 -noout -enddate -checkend), $days * 86_400);
	my ($end) = $output =~ /^notAfter=(.*)/m;
	return "for $days days" if $status == 0 || !defined $end;
	return 'until the authority ends on ' . $end =~ s/ +/ /gr;
}

# Not every member would accept a certificate before that.
sub require_finished
{
	my ($member) = @_;
	fail('a change of the authority is not finished', 'Wait for it, or see "pg_quorum doctor".')
	  if noted('unfinished', notes_of(text_of($member, 'ca.key')));
	return;
}

# Is the first certificate of this text the member's authority, or one before it?
sub descends_from
{
	my ($member, $text) = @_;
	my ($first) = certificates_of($text) or return 0;
	return
	  any { refers_to(decode_base64($_), $first) } certificates_of(text_of($member, 'member.crt'));
}

# Returns a new certificate for a client, and its key.  A member logs in as quorum_peer, and
# answers with a certificate for servers that names its host.  This one can do neither.
sub for_client
{
	my ($member, $name, $days, $serial) = @_;
	fail("the name \"$name\" is not one for a client") if $name !~ /\A(?!quorum_)[\w.@-]+\z/ai;
	install($member);
	# not in "work", which another command may be using
	my $output = run($member->{user}, $CONFIG, 'sh', '-c',
		<<'SHELL', $member->file('tls'), $name, VALID_FROM, $days, $serial, NEW_KEY);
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
	my ($status, $output) = capture(
		$member->{user}, undef,
		qw(openssl x509 -noout -in),
		$member->file('tls/member.crt'),
		PgQuorum::Address::is_ip($host) ? '-checkip' : '-checkhost', $host);
	return $status == 0 && scalar($output =~ /does match/);
}

# The files of etcd's --auto-tls, in a folder of this user: a certificate that nobody has
# signed, and its key.  They are made anew when they have expired.  Returns their paths.
sub self_signed
{
	my ($folder, $days, @hosts) = @_;
	my ($certificate, $key) = ("$folder/cert.pem", "$folder/key.pem");
	return ($certificate, $key)
	  if (capture(undef, undef, qw(openssl x509 -checkend 0 -noout -in), $certificate))[0] == 0;
	make_folder($folder, oct(700));
	remove_file($certificate);
	write_file($key, run(undef, undef, NEW_KEY), oct(600));
	my $pem = run(undef, undef, qw(openssl req -x509 -new -subj /O=etcd),
		'-days', $days, '-key', $key, '-addext', 'subjectAltName = ' . alternative_names(@hosts));
	write_file($certificate, $pem, oct(644));
	return ($certificate, $key);
}

# Put the files that are ready in their places.
sub install
{
	my ($member) = @_;
	return if !-d $member->file('tls/ready');
	my $lock = hold($member);
	return move_ready($member);
}

sub move_ready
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
	return -e $file
	  && (
		capture(
			$member->{user}, undef, 'openssl', 'x509',
			'-checkend', 30 * 86_400, '-noout', '-in',
			$file))[0] != 0;
}

# Why would the others refuse the member's certificate at its address?  Empty if they would not.
sub flaw
{
	my ($member) = @_;
	my ($status, $output) = capture(
		$member->{user}, undef, 'openssl', 'verify', '-CAfile',
		$member->file('tls/ca.crt'),
		PgQuorum::Address::is_ip($member->{address}) ? '-verify_ip' : '-verify_hostname',
		$member->{address}, $member->file('tls/member.crt'));
	return $output =~ /depth lookup: *(.+)/ ? $1 : 'it cannot be read' if $status != 0;
	my $named = run(
		$member->{user}, undef,
		qw(openssl x509 -noout -pubkey -in),
		$member->file('tls/member.crt'));
	($status, my $owned) = capture($member->{user}, undef, qw(openssl pkey -pubout -in),
		$member->file('tls/member.key'));
	return $status == 0 && $named eq $owned ? '' : 'member.key is not its key';
}

1;
