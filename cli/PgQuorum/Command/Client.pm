# PgQuorum::Command::Client - the command "client": all that a client of etcd's API needs to get in.
#
# That is its role, a certificate, and a password.  The command makes only what is missing.  The
# password stays in the file NAME.password, beside the certificate, so a repetition prints the same
# lines.  A role that has another password keeps that, and its client needs only the certificate.
#
# --prefix gives the role's user a permission.  It is not the prefix of "role", which would also
# change the names of the keys in SQL.
#
# $option is the hash of the command's options.  $name has passed Roles::check_name().
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Client.pm

package PgQuorum::Command::Client;

use strict;
use warnings;
use Fcntl qw(O_NOFOLLOW O_RDONLY);
use JSON::PP;
use List::Util 'first';
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Base::Files;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Gateway;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::ClientCertificate;
use PgQuorum::Command::Roles;
use PgQuorum::Member;

sub prefixes_of
{
	my ($option) = @_;
	return @{ $option->{prefix} // [] };
}

sub login_of
{
	my ($member, $name) = @_;
	my %logins = PgQuorum::Command::Roles::logins($member);
	return $logins{$name};
}

sub check_request
{
	my ($member, $option, $name) = @_;
	fail('the user "root" is not for a client', 'Choose another name.') if $name eq 'root';
	fail('--rotate and --new-password do not go together')
	  if $option->{rotate} && $option->{'new-password'};
	my $is_user = "SELECT true FROM quorum.users WHERE name = '$name'";
	if (   !prefixes_of($option)
		&& !run_secretly($member->must_run, $is_user)
		&& !login_of($member, $name))
	{
		fail('the client needs a prefix for its keys',
			'Add --prefix. For Patroni that is its namespace and its scope: /service/demo/.');
	}
	my $login = login_of($member->must_run, $name);
	if (prefixes_of($option) && $login && $login->{privileges} eq 'admin')
	{
		fail("a prefix cannot confine role \"$name\", which is an admin");
	}
	PgQuorum::Command::ClientCertificate::check_request($member, $option, $name);
	return;
}

# ---------------------------------------------------------------------------
# The password

sub password_file
{
	my ($option, $name) = @_;
	return PgQuorum::Command::ClientCertificate::folder_of($option, $name) . "/$name.password";
}

# The password in the client's folder, or undef.  It gets printed, so no link is followed.
sub kept_password
{
	my ($option, $name) = @_;
	my $path = password_file($option, $name);
	return if !-e $path;
	sysopen(my $in, $path, O_RDONLY | O_NOFOLLOW) or fail("could not open \"$path\": $!");
	my $text = read_all($in) // fail("could not read \"$path\": $!");
	my ($password) = plain_text($text, "\"$path\"") =~ /\A\s*([!-~]+)\s*\z/a;
	return $password // fail(
		"\"$path\" does not have one word of printable ASCII",
		'Correct it, or remove it and add --new-password.');
}

sub is_in_place
{
	my ($option, $name) = @_;
	return PgQuorum::Command::ClientCertificate::are_in_place($option,
		password_file($option, $name));
}

# Write the password into the client's folder; remove its file if $password is undef.
sub keep_password
{
	my ($option, $name, $password) = @_;
	my $path = password_file($option, $name);
	return -e $path ? remove_file($path) : () if !defined $password;
	replace_files(
		PgQuorum::Command::ClientCertificate::client_file($option, $path, "$password\n", oct(600)))
	  or fail("could not write \"$path\": $!");
	sync_paths(PgQuorum::Command::ClientCertificate::folder_of($option, $name));
	return;
}

# ---------------------------------------------------------------------------
# The user

# A condition in SQL on a row of quorum.roles: it permits to read and write below the prefix.
sub permits_prefix
{
	my ($prefix) = @_;
	my $key = PgQuorum::Member::quote($prefix);

	# No byte of UTF-8 is 255, so the range ends where the last one is greater by one.
	my $end = unpack('H*', $prefix =~ s/(.)\z/chr(ord($1) + 1)/esr);
	return "permission = 'readwrite' AND key = $key AND range_end_bytes = decode('$end', 'hex')";
}

# The role that gives the user a prefix.  It has the user's name, unless that would give more than
# was asked: the prefix to other users, or other keys to this one, as from a role that a restore has
# brought back.  Then it is NAME+2, or the next such name that is free.
sub role_for
{
	my ($member, $option, $name, $prefix) = @_;
	my $is_granted = "'$name' = ANY (users) AND " . permits_prefix($prefix);
	my $is_asked =
	  join(' OR ', 'permission IS NULL', map { permits_prefix($_) } prefixes_of($option));
	my $taken = run_secretly($member, <<"SQL");
SELECT name FROM quorum.roles WHERE name = '$name' OR starts_with(name, '$name+')
GROUP BY name HAVING bool_or($is_granted) IS NOT TRUE
	AND bool_or('$name' <> ANY (users) OR ('$name' <> ALL (users) AND ($is_asked) IS NOT TRUE))
SQL
	my %is_taken = map { ($_ => 1) } split(/\n/, $taken);
	return first { !$is_taken{$_} } $name, map { "$name+$_" } 2 .. keys(%is_taken) + 1;
}

# What the store must have for --prefix, in order.  Each is a condition in SQL, and the call that
# makes it true.  A role that had all keys loses them last, so that it is never without its own.
sub requirements
{
	my ($member, $option, $name) = @_;
	return if !prefixes_of($option);
	my $user = "SELECT FROM quorum.users WHERE name = '$name'";
	my @requirements = ([ "EXISTS ($user)", "user_add('$name')" ]);
	for my $prefix (prefixes_of($option))
	{
		my $key = PgQuorum::Member::quote($prefix);
		my $role = role_for($member, $option, $name, $prefix);
		my $rows = "SELECT FROM quorum.roles WHERE name = '$role'";
		push(
			@requirements,
			[ "EXISTS ($rows)", "role_add('$role')" ],
			[
				"EXISTS ($rows AND " . permits_prefix($prefix) . ')',
				"role_grant_permission('$role', 'readwrite', $key, prefix => true)"
			],
			[ "EXISTS ($user AND '$role' = ANY (roles))", "user_grant_role('$name', '$role')" ]);
	}
	my $all_keys =
	  "SELECT FROM quorum.roles WHERE name = 'login:$name' AND key_bytes = decode('00', 'hex')";
	return (@requirements,
		[ "NOT EXISTS ($all_keys)", "user_revoke_role('$name', 'login:$name')" ]);
}

sub run_secretly
{
	my ($member, $sql) = @_;
	my $outcome = 'the client is not set up';
	return PgQuorum::Cluster::Majority::change($member, $outcome,
		PgQuorum::Command::Roles::STOP_LOGGING . $sql);
}

sub user_has_password
{
	my ($member, $name) = @_;
	return run_secretly($member, "SELECT has_password FROM quorum.users WHERE name = '$name'") eq
	  't';
}

# Has the user this password?  That can be checked only while authentication is on.
sub is_password_of
{
	my ($member, $name, $password) = @_;
	my $secret = PgQuorum::Member::quote($password);
	return run_secretly($member, <<"SQL") eq 't';
SELECT CASE WHEN has_password AND (quorum.auth_status()).enabled
	THEN quorum.user_check_password('$name', $secret) ELSE has_password END
FROM quorum.users WHERE name = '$name'
SQL
}

# Ask, and end the credentials that a copy of the client's folder has.
sub revoke_credentials
{
	my ($member, $option, $name) = @_;
	my $ask = sub {
		plan("The present password and certificates of \"$name\" will end.");
		my $heading = 'These clients will need the new files:';
		confirm($option) if PgQuorum::Cluster::Connected::announce_name($member, $name, $heading);
	};
	keep_stdout_for_data($ask);

	# A role's first password revokes its certificates, so that must not follow the new one.
	my $login = login_of($member, $name);
	if ($login && $login->{method} eq 'certificate')
	{
		my $unknown = PgQuorum::Cluster::Trust::random_word();
		PgQuorum::Command::Roles::store_login($member, {}, $name, $unknown);
	}
	run_secretly($member, "SELECT quorum.login_revoke('$name')");
	return;
}

# The password for the client's folder, or undef; and whether the cluster must be given it.  One
# that the cluster has ended or changed must not come back from the folder.
sub choose_password
{
	my ($member, $option, $name) = @_;
	my $replaces = $option->{'new-password'} && !$option->{'if-needed'};
	my $kept = $replaces ? undef : kept_password($option, $name);
	return ($kept, 0) if defined $kept && is_password_of($member, $name, $kept);

	my $has_login = login_of($member, $name);
	if ($has_login || user_has_password($member, $name))
	{
		return (undef, 0) if $has_login && !$option->{'new-password'};
		fail(
			"the user \"$name\" has a password, which is not in \""
			  . password_file($option, $name) . '"',
			'Give each machine its own name, or copy the folder. --new-password ends the old one.'
		) if !$option->{'new-password'};
		revoke_credentials($member, $option, $name);
	}
	undef $kept
	  if run_secretly($member, "SELECT true FROM quorum.login_revocations() WHERE name = '$name'");
	return ($kept // PgQuorum::Cluster::Trust::random_word(), 1);
}

# --rotate.  The folder gets the new password only when all members take it.
sub rotate_password
{
	my ($member, $option, $name) = @_;
	my $path = password_file($option, $name);
	fail("\"$path\" does not exist", 'Name the folder of the client with --out.') if !-e $path;
	my $password = $option->{rotate} eq 'start' ? PgQuorum::Cluster::Trust::random_word() : undef;
	keep_stdout_for_data(
		sub { PgQuorum::Command::Roles::rotate($member, $option, $name, $password) });
	return if !defined $password;
	keep_password($option, $name, $password);
	relay("The old password works too, until you repeat this command with --rotate finish.\n");
	return;
}

sub has_rotated
{
	my ($member, $option, $name) = @_;
	my $is_under_way = PgQuorum::Command::Roles::user_names_of($member, $name)->{next};
	return $option->{rotate} eq 'start' ? $is_under_way : !$is_under_way;
}

# The permissions come before the login, which would otherwise begin with all keys.  A role that
# was made by hand stays one, and gets only a user.  A user that keeps its password gets no login,
# whose verifier would end the tokens of its running client.
sub set_up_role
{
	my ($member, $option, $name, $password, $is_new) = @_;
	my @steps =
	  map { "SELECT quorum.$_->[1] WHERE NOT $_->[0];\n" } requirements($member, $option, $name);
	run_secretly($member, join('', @steps)) if @steps;
	my $gets_login = $is_new && !PgQuorum::Command::Roles::is_made_by_hand($member, $name);
	if ($gets_login || login_of($member, $name))
	{
		PgQuorum::Command::Roles::store_login($member, {}, $name, $is_new ? $password : undef);
		PgQuorum::Command::Roles::apply_logins($member, $name);
	}
	return if !$is_new || is_password_of($member, $name, $password);
	my $secret = PgQuorum::Member::quote($password);
	run_secretly($member, "SELECT quorum.user_change_password('$name', $secret)");
	return;
}

sub report_permissions
{
	my ($member, $option, $name) = @_;
	my @prefixes = prefixes_of($option) or return;
	my $privileges = (login_of($member, $name) // {})->{privileges} // '';
	my $actions = $privileges eq 'reader' ? 'read' : 'read and write';
	for my $prefix (@prefixes)
	{
		relay("The user \"$name\" may $actions the keys that begin with \"$prefix\".\n");
		my $role = role_for($member, $option, $name, $prefix);
		next if $role eq $name;
		relay("That is by the role \"$role\", since the role \"$name\" has other users or keys.\n");
	}
	my $keys = join(', ', map { PgQuorum::Member::quote($_) } @prefixes);
	my $others = run_secretly($member,
		"SELECT string_agg(key, ', ') FROM quorum.roles WHERE '$name' = ANY (users) AND key NOT IN ($keys)"
	);
	relay("It keeps its permissions for: $others\n") if $others ne '';
	return;
}

# ---------------------------------------------------------------------------
# The lines of the configuration

# HOST:PORT of the best URL with TLS in a row of quorum.members, or undef.  Warns if a client on
# another machine could not use it.
sub endpoint_of
{
	my ($record) = @_;
	my @urls = PgQuorum::Base::ClientUrl::of_setting(join(',', @{ $record->{client_urls} // [] }));
	@urls = grep { $_->{tls} && defined $_->{host} } @urls;
	my $url = (first { !PgQuorum::Base::ClientUrl::is_local($_) } @urls) // $urls[0] // return;

	my ($host) = PgQuorum::Base::Address::of_conninfo($record->{conninfo} // '');
	my $is_hidden = PgQuorum::Base::ClientUrl::is_local($url)
	  && !PgQuorum::Base::Address::is_for_this_machine_only($host // 'localhost');
	my $problem =
	  $is_hidden
	  ? "$url->{text} is served only to its own machine"
	  : PgQuorum::Cluster::Gateway::connection_problem($url);
	warning("member \"$record->{name}\": $problem") if defined $problem;
	return PgQuorum::Base::Address::with_port(@$url{qw(host port)});
}

# The endpoints of rows of quorum.members.  Ends the command if there are none.
sub endpoints
{
	my (@records) = @_;
	my (@endpoints, @missing);
	for my $record (@records)
	{
		my $endpoint = endpoint_of($record);
		push(@endpoints, $endpoint) if defined $endpoint;
		push(@missing, $record->{name}) if !defined $endpoint;
	}
	fail("no member serves etcd's API with TLS",
		'Run "pg_quorum serve https://ADDRESS:2379" on each.')
	  if !@endpoints;
	warning("member \"$_\" does not serve etcd's API with TLS, and is left out") for @missing;
	return @endpoints;
}

# The settings that lead to the members, as pairs.  Patroni goes on to every advertised URL, so
# use_proxies must keep it from sending its password to one without TLS.
sub address_settings
{
	my ($member) = @_;
	my $json = run_secretly($member, 'SELECT json_agg(m ORDER BY name) FROM quorum.members m');
	my @records = @{ JSON::PP->new->decode($json) };
	my $hosts = [ hosts => [ endpoints(@records) ] ];
	my $plain = first { !/\Ahttps:/i } map { @{ $_->{client_urls} // [] } } @records;
	return $hosts if !defined $plain;
	warning("a member advertises $plain, so Patroni needs use_proxies; "
		  . 'with that, version 3.0 does not start while the first host is down');
	return ($hosts, [ use_proxies => JSON::PP::true ]);
}

sub print_configuration
{
	my ($option, $name, $password, @addresses) = @_;
	my $folder = PgQuorum::Command::ClientCertificate::folder_of($option, $name);

	# JSON is YAML too.
	my $json = JSON::PP->new->allow_nonref->space_after;
	my @lines = (
		@addresses,
		[ protocol => 'https' ],
		[ cacert => "$folder/ca.crt" ],
		[ cert => "$folder/$name.crt" ],
		[ key => "$folder/$name.key" ],
		defined $password ? ([ username => $name ], [ password => $password ]) : ());
	say_line('etcd3:');
	say_line("  $_->[0]: " . $json->encode($_->[1])) for @lines;
	return;
}

# ---------------------------------------------------------------------------
# The command

# Has the client all that it needs?
sub is_set_up
{
	my ($member, $option, $name) = @_;
	check_request($member, $option, $name);
	return 0 if $option->{rotate} && !has_rotated($member, $option, $name);
	my $kept = kept_password($option, $name);
	return 0 if !defined $kept && (!login_of($member, $name) || $option->{'new-password'});
	return 0 if defined $kept && !is_in_place($option, $name);
	return 0 if defined $kept && !is_password_of($member, $name, $kept);
	return 0 if !PgQuorum::Command::ClientCertificate::is_current($member, $option, $name);
	my @conditions = map { $_->[0] } requirements($member, $option, $name);
	return run_secretly($member, 'SELECT ' . join(' AND ', 'true', @conditions)) eq 't';
}

# "pg_quorum client NAME".  The standard output gets only the lines of the configuration.
sub command
{
	my ($member, $option, $name) = @_;
	check_request($member, $option, $name);
	my @addresses = address_settings($member);
	rotate_password($member, $option, $name)
	  if $option->{rotate} && !($option->{'if-needed'} && has_rotated($member, $option, $name));
	my ($password, $is_new) = choose_password($member, $option, $name);

	if (!PgQuorum::Command::ClientCertificate::stays($member, $option, $name))
	{
		keep_stdout_for_data(
			sub { PgQuorum::Command::ClientCertificate::issue($member, $option, $name) });
	}
	PgQuorum::Command::ClientCertificate::require_readable($option, $name);

	# The file comes before the store, so that no interruption loses the password.
	keep_password($option, $name, $password)
	  if $is_new || !defined $password || !is_in_place($option, $name);
	set_up_role($member, $option, $name, $password, $is_new);

	my $is_enforced = run_secretly($member, 'SELECT enabled FROM quorum.auth_status()') eq 't';
	report_permissions($member, $option, $name);
	warning('it may do everything else too, until you run "pg_quorum auth on"') if !$is_enforced;
	print_configuration($option, $name, $password, @addresses);
	return;
}

1;
