# PgQuorum::Command::ClientCertificate - the command "client-certificate": the files of a client.
#
# They are ca.crt, NAME.crt and NAME.key, in the folder of --out.  $option is the hash of the
# command's options.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/ClientCertificate.pm

package PgQuorum::Command::ClientCertificate;

use strict;
use warnings;
use File::Spec;
use List::Util qw(any max min);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Base::Lock;
use PgQuorum::Base::Ownership;
use PgQuorum::Base::Pem;
use PgQuorum::Cluster::Access;
use PgQuorum::Cluster::Gateway;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Registry;
use PgQuorum::Command::Revoke;
use PgQuorum::Command::Roles;
use PgQuorum::Member::Certificates;

sub folder_of
{
	my ($option, $name) = @_;
	return File::Spec->rel2abs($option->{out} // $name);
}

sub days_of
{
	my ($option) = @_;
	my $days = $option->{days} // PgQuorum::Member::Certificates::DAYS;
	fail('--days is a number from 1 to 36500') if $days !~ /\A[1-9]\d{0,4}\z/a || $days > 36_500;
	return $days;
}

# The ids of --user; an empty list without that option
sub owner_of
{
	my ($option) = @_;
	return defined $option->{user} ? PgQuorum::Base::Ownership::ids_of($option->{user}) : ();
}

# An entry for replace_files().  $mode is for a file that replaces none.
sub client_file
{
	my ($option, $path, $text, $mode) = @_;
	my @owner = owner_of($option);
	my $write = sub {
		my ($draft) = @_;
		PgQuorum::Base::Ownership::inherit($draft, $path);
		return 0 if @owner && (stat($draft))[4] != $owner[0] && !chown(@owner, $draft);
		return write_all($draft, $text);
	};
	return { name => $path, content => $write, mode => $mode };
}

# Do these files exist, and belong to --user if that is given?
sub are_in_place
{
	my ($option, @paths) = @_;
	my ($uid) = owner_of($option);
	return !any { !-f || (defined $uid && (stat)[4] != $uid) } @paths;
}

# If "$path.crt" and "$path.key" exist and belong together, returns the entries for
# replace_files() that keep them with the suffix ".old".
sub backups_of_earlier_files
{
	my ($path) = @_;
	return if !-f "$path.crt" || !-f "$path.key";
	my $certificate = read_file("$path.crt");
	my $key = read_file("$path.key");
	my ($certificate_status, $certified_key) =
	  capture(undef, $certificate, qw(openssl x509 -noout -pubkey));
	my ($key_status, $public_key) = capture(undef, $key, qw(openssl pkey -pubout -passin pass:));
	return if $certificate_status != 0;

	# A key with a passphrase cannot be compared, and is taken to be the right one.
	return if $key_status == 0 && $certified_key ne $public_key;
	return (
		{ name => "$path.key.old", content => $key, mode => oct(600) },
		{ name => "$path.crt.old", content => $certificate, mode => oct(600) });
}

# End the command if the members would not accept this certificate of a client.
sub verify_client_certificate
{
	my ($member, $certificate) = @_;
	my ($status, $output) = capture(
		$member->{user}, $certificate,
		qw(openssl verify -purpose sslclient -CAfile),
		$member->file('tls/ca.crt'));
	return if $status == 0;
	my $in_one_line = join(' ', split(' ', $output));
	return fail("the members would refuse the new certificate: $in_one_line",
		'See "pg_quorum doctor".');
}

# A URL at which a client reaches the member's gateway with TLS, for an example; else "URL"
sub example_url
{
	my ($member) = @_;
	my %settings = PgQuorum::Cluster::Gateway::running_settings($member);
	my @urls =
	  PgQuorum::Base::ClientUrl::of_setting($settings{'pg_quorum.listen_client_urls'} // '');
	my ($url) = grep { $_->{tls} && $_->{port} } @urls;
	return 'URL' if !$url;

	# A client cannot use the address that stands for all of the machine's.
	my $host =
	  PgQuorum::Base::Address::is_wildcard($url->{host}) ? $member->{address} : $url->{host};
	return 'https://' . PgQuorum::Base::Address::with_port($host, $url->{port});
}

# End the command if the name or the options are refused.
sub check_request
{
	my ($member, $option, $name) = @_;
	PgQuorum::Command::Roles::check_name($name);
	if ($name eq 'ca')
	{
		fail("a certificate for \"$name\" would overwrite the authority's, ca.crt",
			'Choose another name.');
	}
	days_of($option);
	owner_of($option);

	my $folder = folder_of($option, $name);
	if (-e "$folder/ca.crt"
		&& !PgQuorum::Member::Certificates::descends_from($member, read_file("$folder/ca.crt")))
	{
		fail("\"$folder\" has the certificate of another authority",
			'Name another folder with --out. If that cluster has ended, remove its ca.crt.');
	}
	PgQuorum::Member::Certificates::require_finished($member);
	if (-e "$folder/ca.key")
	{
		fail("\"$folder\" belongs to the member", 'Name another folder with --out.');
	}
	return;
}

# Has the folder a certificate of the present authority that is accepted, and not near its end?
sub is_current
{
	my ($member, $option, $name) = @_;
	check_request($member, $option, $name);
	my $folder = folder_of($option, $name);
	return 0 if !are_in_place($option, map { "$folder/$_" } 'ca.crt', "$name.crt", "$name.key");

	my $pem = read_file("$folder/$name.crt");
	my ($certificate) = certificates_of($pem);
	my ($root) = certificates_of(PgQuorum::Member::Certificates::read_tls_file($member, 'ca.crt'));
	return 0 if !defined $certificate || issuer_id($certificate) ne key_id($root);
	return 0 if !any { $_ eq $root } certificates_of(read_file("$folder/ca.crt"));

	my $spare_days = min(PgQuorum::Member::Certificates::WARNING_DAYS, days_of($option) / 3);
	my $spare_seconds = int($spare_days * PgQuorum::Member::Certificates::SECONDS_PER_DAY);
	my ($status, $serial_and_public_key) =
	  capture(undef, $pem, qw(openssl x509 -noout -serial -pubkey -checkend), $spare_seconds);
	my ($key_status, $public_key) =
	  capture(undef, read_file("$folder/$name.key"), qw(openssl pkey -pubout -passin pass:));
	return 0 if $status != 0 || $key_status != 0 || index($serial_and_public_key, $public_key) < 0;
	return 0 if !PgQuorum::Cluster::Registry::accepts($member->must_run, $certificate);
	return PgQuorum::Command::Revoke::stamp_in_serial($serial_and_public_key) >=
	  PgQuorum::Command::Revoke::last_stamp($member, $name);
}

# Was the certificate in this file made for so many days?  It is valid from a fixed date on, so the
# file's time has to tell when it was made.
sub was_made_for
{
	my ($path, $days) = @_;
	my $pem = read_file($path);
	my $expected_end = (stat($path))[9] + $days * PgQuorum::Member::Certificates::SECONDS_PER_DAY;
	my $lasts_beyond = sub {
		my ($time) = @_;
		my ($status) =
		  capture(undef, $pem, qw(openssl x509 -noout -checkend), max($time - time(), 0));
		return $status == 0;
	};
	my $tolerance = PgQuorum::Member::Certificates::SECONDS_PER_DAY / 2;
	return $lasts_beyond->($expected_end - $tolerance)
	  && !$lasts_beyond->($expected_end + $tolerance);
}

# Has the folder a certificate that is_current(), and that lasts as --days says?
sub stays
{
	my ($member, $option, $name) = @_;
	return 0 if !is_current($member, $option, $name);
	my $days = $option->{days} // return 1;
	my $folder = folder_of($option, $name);
	return was_made_for("$folder/$name.crt", $days);
}

# After check_request(): write the three files, and keep earlier ones of that name.  Ends the
# command, and leaves the files as they were, if the certificate cannot be made.
# Returns whether earlier files were kept as backups.
sub issue
{
	my ($member, $option, $name) = @_;
	my $folder = folder_of($option, $name);
	my $days = days_of($option);
	my $authority = PgQuorum::Member::Certificates::read_tls_file($member, 'ca.crt');
	my $validity = PgQuorum::Member::Certificates::validity($authority, $days);
	PgQuorum::Cluster::Majority::change($member->must_run, 'no certificate was made', '');
	plan("A certificate for \"$name\" will be made in $folder, valid $validity.");
	my $stamp = PgQuorum::Command::Revoke::last_stamp($member, $name);
	my $serial = PgQuorum::Command::Revoke::serial_with_stamp($stamp);
	my ($certificate, $key) =
	  PgQuorum::Member::Certificates::for_client($member, $name, $days, $serial);
	verify_client_certificate($member, $certificate);
	PgQuorum::Cluster::Registry::add_client($member, $name, certificates_of($certificate));

	# A member answers when it knows the record, so the client can use any at once.
	PgQuorum::Cluster::Access::ask_members($member);

	# The owner of the files may enter the folder, but not put links there for root to follow.
	make_folder($folder, oct(defined $option->{user} ? 755 : 700));

	# The lock is held until this function returns.
	my $lock = PgQuorum::Base::Lock::on_folder($folder);
	my @backups = backups_of_earlier_files("$folder/$name");
	my @new_files = (
		client_file($option, "$folder/ca.crt", $authority, oct(644)),
		client_file($option, "$folder/$name.key", $key, oct(600)),
		client_file($option, "$folder/$name.crt", $certificate, oct(644)));

	# One call writes all, so that a full disk does not leave a new key beside an old certificate.
	replace_files(@backups, @new_files) or fail("could not write the files in \"$folder\": $!");
	sync_paths($folder);
	return scalar @backups;
}

# End the command if --user cannot get to its key.
sub require_readable
{
	my ($option, $name) = @_;
	my $owner = $option->{user} // return;
	my $folder = folder_of($option, $name);
	my ($status) = capture($owner, undef, qw(test -r), "$folder/$name.key");
	return if $status == 0;
	return fail("the user \"$owner\" cannot read \"$folder/$name.key\"",
		"Let it enter \"$folder\" and the folders above, as \"chmod a+x\" does, and repeat this.");
}

# "pg_quorum client-certificate NAME".  Ends the command if the member reaches no majority.
sub command
{
	my ($member, $option, $name) = @_;
	check_request($member, $option, $name);
	PgQuorum::Command::Roles::make_role_for_certificate($member->must_run, $name);
	my $has_backups = issue($member, $option, $name);
	if ($has_backups)
	{
		warning("the earlier files are now $name.crt.old and $name.key.old; "
			  . "only \"pg_quorum revoke $name\" ends a certificate");
	}
	require_readable($option, $name);

	my $url = example_url($member);
	say_line("Give the client ca.crt, $name.crt and $name.key:");
	say_line(
		"  etcdctl --endpoints $url --cacert ca.crt --cert $name.crt --key $name.key endpoint health"
	);
	return;
}

1;
