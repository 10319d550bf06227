# PgQuorum::Serve - etcd's API on a member, and the certificates of its clients.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Serve.pm

package PgQuorum::Serve;

use strict;
use warnings;
use File::Spec;
use PgQuorum::Address;
use PgQuorum::Certificates;
use PgQuorum::Common;
use PgQuorum::Files;
use PgQuorum::Lock;
use PgQuorum::Options;
use PgQuorum::Restart;
use PgQuorum::Revoke;
use PgQuorum::Roles;

sub running_settings
{
	my ($member) = @_;
	return map { /([^=]+)=(.*)/ } split(
		/\n/,
		$member->sql(
			q{SELECT name || '=' || setting FROM pg_settings WHERE name LIKE 'pg_quorum.%'}));
}

# The host and the port of each URL
sub addresses_of
{
	my ($urls) = @_;
	return map { [ PgQuorum::Address::parse($_) ] } $urls =~ m{://([^/,\s]+)}g;
}

# Say who is served, if anybody is.
sub describe
{
	my ($member) = @_;
	my %has = running_settings($member);
	my @urls = split(/\s*,\s*/, $has{'pg_quorum.listen_client_urls'});
	for my $url (@urls)
	{
		my $who =
		  $url =~ /https:/i && $has{'pg_quorum.trusted_ca_file'} ne ''
		  ? 'clients with a certificate; "pg_quorum client-certificate NAME" makes one'
		  : PgQuorum::Address::is_loopback((addresses_of($url))[0][0])
		  ? 'all programs on this machine'
		  : $url =~ /https:/i || $has{'pg_quorum.allow_plain_listen'} eq 'on' ? 'whoever reaches it'
		  : 'nobody: plain HTTP for other machines needs "pg_quorum serve --anonymous"';
		say_line("etcd's API at $url is for $who.");
	}
	return scalar @urls;
}

# The URLs as the setting takes them; refuses those that could not be served
sub checked_urls
{
	my ($member, $option, $urls) = @_;
	return '' if $urls eq 'off';
	fail('the URL is empty', 'To serve nothing, write "off".') if $urls !~ /[^\s,]/;
	my %as_option = ('client-url' => $urls, anonymous => $option->{anonymous} // 0);
	PgQuorum::Options::check_values(\%as_option);
	my %has = running_settings($member);
	my %is_own = map { ($_->[1] // '' => 1) } addresses_of($has{'pg_quorum.listen_client_urls'});
	my @accepted = split(/\s*,\s*/, $as_option{'client-url'} =~ s/\A\s+|\s+\z//gr);

	for my $url (@accepted)
	{
		my ($host, $port) = @{ (addresses_of($url))[0] };
		fail("\"$url\" has no port", "etcd's usual one is 2379.") if !$port;
		fail(
			"$url would let other machines write without a login",
			'Use https, or add --anonymous if you want that.'
		) if $url !~ /https:/i && !$option->{anonymous} && !PgQuorum::Address::is_loopback($host);
		# a member with a wrong URL would restart, and serve nothing
		my $is_free = !!PgQuorum::Address::open_socket(
			LocalHost => $host,
			LocalPort => $port,
			Listen => 1,
			ReuseAddr => 1);
		fail("$url cannot be served: $!", 'Choose an address of this machine, and a free port.')
		  if !$is_free && !($!{EADDRINUSE} && $is_own{$port});
		fail("only root could serve $url", 'Choose a port above 1023.') if $port < 1024 && $> == 0;
	}
	return join(',', @accepted);
}

# Does a listener appear there?
sub accepts
{
	my ($host, $port) = @_;
	return wait_for(60,
		sub { PgQuorum::Address::open_socket(PeerHost => $host, PeerPort => $port, Timeout => 5) });
}

sub await_listeners
{
	my ($member, $urls) = @_;
	for my $address (addresses_of($urls))
	{
		accepts(@$address)
		  or fail(
			'the member does not serve ' . PgQuorum::Address::with_port(@$address),
			$member->try_sql('SELECT reason FROM quorum.status') || 'See the log of its server.');
	}
	return;
}

# Sentences about the clients that these settings would leave out, or let in
sub consequences
{
	my ($member, %wanted) = @_;
	my %has = running_settings($member);
	my %stays = map { (lc($_) => 1) } split(/,/, $wanted{'pg_quorum.listen_client_urls'});
	my @served = split(/\s*,\s*/, $has{'pg_quorum.listen_client_urls'});
	my @ended = grep { !$stays{ lc($_) } } @served;
	my ($did_ask, $will_ask) = map { !!$_->{'pg_quorum.trusted_ca_file'} } \%has, \%wanted;
	my @sentences;
	push(@sentences,
			'It will no longer serve '
		  . join(', ', @ended)
		  . '. To serve several URLs, name them all, with commas between them.')
	  if @ended && %stays;
	push(
		@sentences,
		'Clients will '
		  . (
			$will_ask
			? 'need a certificate.'
			: 'no longer need a certificate, so those with a revoked one get in too.')
	) if $did_ask != $will_ask && grep { /https:/i && $stays{ lc($_) } } @served;
	return @sentences;
}

sub serve
{
	my ($member, $option, $given) = @_;
	$member->must_run;
	return describe($member) || say_line("This member does not serve etcd's API.")
	  if !defined $given;
	my $urls = checked_urls($member, $option, $given);
	my %wanted = (
		'pg_quorum.allow_plain_listen' => 'off',
		$member->gateway_settings($urls, $option->{anonymous}));
	my $differs = sub {
		my %has = running_settings($member);
		return grep { $has{$_} ne $wanted{$_} } sort keys %wanted;
	};
	my $needs_names =
	  $urls =~ /https:/i && grep { !PgQuorum::Certificates::names_host($member, $_) }
	  PgQuorum::Address::hosts_of_urls($urls);
	my $must_restart = $differs->() || $needs_names;
	plan("Member \"$member->{name}\" will restart, and "
		  . ($urls eq '' ? "no longer serve etcd's API." : "serve etcd's API at $urls."))
	  if $must_restart;
	plan(consequences($member, %wanted));
	my $forced = { force => $option->{force} };
	my $change = sub {
		PgQuorum::Certificates::make($member, urls => $urls) if $needs_names;
		$member->set_own_settings(%wanted);
		# this also ends the connections that earlier settings have let in
		PgQuorum::Restart::restart($member, $forced) if $must_restart;
	};
	# a command that is refused must leave nothing for the next start
	$must_restart ? PgQuorum::Restart::in_turn($member, $forced, $change) : $change->();
	my ($overridden) = $differs->();
	fail("postgresql.conf or ALTER SYSTEM sets \"$overridden\" otherwise",
		'Remove that setting, and repeat this command.')
	  if $overridden;
	await_listeners($member, $urls);
	return describe($member) || say_line("This member does not serve etcd's API.");
}

# Copies of the certificate and the key at this path, for replace_files(), if they belong together
sub copies_of_pair
{
	my ($path, $stamp) = @_;
	return if !-f "$path.crt" || !-f "$path.key";
	my %text = map { ($_ => read_file("$path.$_")) } qw(crt key);
	my ($is_no_certificate, $about) =
	  capture(undef, $text{crt}, qw(openssl x509 -noout -serial -pubkey));
	my ($is_no_key, $public) = capture(undef, $text{key}, qw(openssl pkey -pubout -passin pass:));
	# a key with a passphrase cannot be compared
	return if $is_no_certificate || !$is_no_key && index($about, $public) < 0;
	fail(
		"\"$path.crt\" was made after a revocation that this member does not know",
		'Use a member that is up to date. After a recovery, repeat "pg_quorum revoke".'
	) if PgQuorum::Revoke::stamp_in($about) > $stamp;
	return map { { name => "$path.$_.old", content => $text{$_}, mode => oct(600) } } qw(key crt);
}

sub client_certificate
{
	my ($member, $option, $name) = @_;
	my $days = $option->{days} // PgQuorum::Certificates::DAYS;
	PgQuorum::Roles::check_name($name);
	fail("a certificate for \"$name\" would overwrite the authority's, ca.crt",
		'Choose another name.')
	  if $name eq 'ca';
	fail('--days is a number from 1 to 36500') if $days !~ /\A[1-9]\d{0,4}\z/a || $days > 36_500;
	my $folder = File::Spec->rel2abs($option->{out} // $name);
	my $authority = read_file($member->file('tls/ca.crt'), $member->{user});
	fail("\"$folder\" has the certificate of another authority", 'Name another folder with --out.')
	  if -e "$folder/ca.crt"
	  && !PgQuorum::Certificates::descends_from($member, read_file("$folder/ca.crt"));
	PgQuorum::Certificates::require_finished($member);
	fail("\"$folder\" belongs to the member", 'Name another folder with --out.')
	  if -e "$folder/ca.key";
	my $validity = PgQuorum::Certificates::validity($authority, $days);
	plan("A certificate for \"$name\" will be made in $folder, valid $validity.");
	my $stamp = PgQuorum::Revoke::stamp_for($member, $name);
	my ($certificate, $key) = PgQuorum::Certificates::for_client($member, $name, $days,
		PgQuorum::Revoke::serial_with($stamp));
	my ($is_bad, $verdict) = capture(
		$member->{user}, $certificate,
		qw(openssl verify -purpose sslclient -CAfile),
		$member->file('tls/ca.crt'));
	fail('the members would refuse the new certificate: ' . join(' ', split(' ', $verdict)),
		'See "pg_quorum doctor".')
	  if $is_bad;
	make_folder($folder, oct(700));
	my $lock = PgQuorum::Lock::on_folder($folder);
	my @copies = copies_of_pair("$folder/$name", $stamp);

	# a full disk must not leave a new key beside an old certificate
	replace_files(
		@copies,
		{ name => "$folder/ca.crt", content => $authority, mode => oct(644) },
		{ name => "$folder/$name.key", content => $key, mode => oct(600) },
		{ name => "$folder/$name.crt", content => $certificate, mode => oct(644) }
	) or fail("could not write the files in \"$folder\": $!");
	sync_paths($folder);
	my %has = $member->is_running ? running_settings($member) : ();
	my ($url) = ($has{'pg_quorum.listen_client_urls'} // '') =~ m{(https://[^,\s]+)}i;
	$url = ($url // 'URL') =~
	  s{//\K(?:0\.0\.0\.0|\[::\])}{PgQuorum::Address::in_url($member->{address})}er;
	say_line("Give the client ca.crt, $name.crt and $name.key:");
	say_line(
		"  etcdctl --endpoints $url --cacert ca.crt --cert $name.crt --key $name.key endpoint health"
	);
	say_line(
		"Through etcd's API it may do everything, or what the user \"$name\" may if authentication is enabled."
	);
	warning(
		"the earlier files are now $name.crt.old and $name.key.old; only \"pg_quorum revoke $name\" ends a certificate"
	) if @copies;
	return;
}

1;
