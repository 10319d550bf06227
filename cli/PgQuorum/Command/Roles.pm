# PgQuorum::Command::Roles - the command "role": applications, on all members and in all interfaces.
#
# Raft does not replicate PostgreSQL's roles.  So the cluster stores a "login" for each such role,
# and every member creates, changes and drops its own role to match (src/member/logins/logins.c).
# The store gives each login a user for etcd's API (src/store/auth/application.c).
# Here a login is a hash:
#
#   privileges   "reader", "writer" or "admin"
#   method       how it logs in: "password" or "certificate"
#
# $option is the hash of the command's options.  $name, the name of a role, has passed
# check_name() and so needs no escaping in SQL.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Command/Roles.pm

package PgQuorum::Command::Roles;

use strict;
use warnings;
use JSON::PP;
use List::Util 'any';
use MIME::Base64 qw(decode_base64 encode_base64);
use POSIX qw(ECHO STDIN_FILENO STDOUT_FILENO TCSANOW isatty);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
use PgQuorum::Base::Error;
use PgQuorum::Cluster::Access;
use PgQuorum::Cluster::Connected;
use PgQuorum::Cluster::Majority;
use PgQuorum::Cluster::Trust;
use PgQuorum::Command::Auth;
use PgQuorum::Command::Drivers;
use PgQuorum::Command::ProxyScript;
use PgQuorum::Command::Quota;
use PgQuorum::Member;
use PgQuorum::Migration;

# The order of the privileges, and what each allows
my %RANK = (reader => 1, writer => 2, admin => 3);
my %ALLOWED_ACTIONS =
  (reader => 'read', writer => 'read and write', admin => 'read, write and manage');

use constant BCRYPT_BYTES => 72;

# SQL that keeps the following statements of its session out of the server's log
use constant STOP_LOGGING => 'SET log_statement = none; SET log_min_error_statement = panic; '
  . 'SET log_min_duration_statement = -1; SET log_min_duration_sample = -1;';

# End the command unless $name can be that of a role and of a client's certificate.  Such a name
# is safe in a literal of SQL, and as a part of a file's name.
sub check_name
{
	my ($name) = @_;
	if ($name !~ /\A\w[\w.@-]{0,62}\z/a)
	{
		fail("\"$name\" cannot be used as a name",
			'Use at most 63 letters, digits, dots, hyphens, underscores and "@".');
	}
	if ($name =~ /\A(?:quorum|pg)_/i)
	{
		fail("the name \"$name\" is reserved",
			'Names that begin with "quorum_" or "pg_" belong to the members.');
	}
	return;
}

# Show $prompt, and return a line from the terminal, which does not echo it.
sub read_without_echo
{
	my ($prompt) = @_;
	my $terminal = POSIX::Termios->new;
	$terminal->getattr(STDIN_FILENO);
	my $original_flags = $terminal->getlflag;
	my $restore_echo = sub {
		$terminal->setlflag($original_flags);
		$terminal->setattr(STDIN_FILENO, TCSANOW);
		relay("\n");
	};
	my $on_signal = sub {
		$restore_echo->();
		fail('nothing was changed');
	};
	local @SIG{qw(INT TERM)} = ($on_signal, $on_signal);

	$terminal->setlflag($original_flags & ~ECHO);
	$terminal->setattr(STDIN_FILENO, TCSANOW) or fail("could not hide the password: $!");
	relay($prompt);
	my $line = readline(STDIN);
	$restore_echo->();
	return $line // '';
}

# Read a password from the standard input, and twice if that is a terminal.  It is no argument of
# the command, because every user of the machine can see those.
sub read_password
{
	my $password;
	if (isatty(STDIN_FILENO))
	{
		$password = read_without_echo('Password: ');
		my $repetition = read_without_echo('Again: ');
		fail('the passwords differ') if $repetition ne $password;
	}
	else
	{
		$password = readline(STDIN) // '';
	}

	$password =~ s/\r?\n\z//;
	if ($password eq '')
	{
		fail('the password is missing',
			'Pass it on the standard input, or add --new-password to get a random one.');
	}

	# Clients normalize other characters (SASLprep), and the verifier would have to match that.
	fail('the password has characters other than printable ASCII') if $password =~ /[^ -~]/;
	return $password;
}

# The input can be read only once.
my $given_password;

# The one that this command has given to the role, if any
my $stored_password;

sub given_password
{
	return $given_password //= read_password();
}

# Returns a hash of the cluster's logins by their names, as far as this member knows them.  Ends
# the command if the query fails.
sub logins
{
	my ($member) = @_;
	my $rows = $member->answer('the roles are not known',
		q{SELECT concat_ws(' ', privileges, method, name) FROM quorum.logins()});
	my %logins;
	for my $row (split(/\n/, $rows))
	{
		my ($privileges, $method, $name) = $row =~ /(\w+) (\w+) (.*)/;
		next if !defined $name;
		$logins{$name} = { privileges => $privileges, method => $method };
	}
	return %logins;
}

# Returns a hash by the names of the logins, of those that have had a planned change of password.
# "present" is the user name for the password, and "next" that for the new one, during a change.
sub user_names
{
	my ($member) = @_;
	return if !PgQuorum::Migration::has_applications($member);
	my $json = $member->answer('the roles are not known', <<'SQL');
SELECT coalesce(json_object_agg(name, json_build_object('present', user_name, 'next', next_user_name)), '{}')
FROM quorum.login_user_names() WHERE user_name <> name OR next_user_name IS NOT NULL
SQL
	return %{ JSON::PP->new->decode($json) };
}

# The same for one login
sub user_names_of
{
	my ($member, $name) = @_;
	my %user_names = user_names($member);
	return $user_names{$name} // { present => $name };
}

sub describe_user_names
{
	my ($name, $names) = @_;
	return "Role \"$name\" logs in to SQL as user \"$names->{present}\"." if !$names->{next};
	return
		"Role \"$name\" has two passwords: the old one for user \"$names->{present}\", "
	  . "and the new one for user \"$names->{next}\". "
	  . "When no client has the old one, run \"pg_quorum role $name --rotate finish\".";
}

# The prefix that a role has in all databases, or ''
sub general_prefix
{
	my ($member, $name) = @_;
	my $role = PgQuorum::Member::quote($name);
	return $member->answer('the prefixes are not known', <<"SQL");
SELECT option_value FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole, pg_options_to_table(setconfig)
WHERE rolname = $role AND setdatabase = 0 AND lower(option_name) = 'quorum.prefix'
SQL
}

sub describe_login
{
	my ($name, $login, $prefix) = @_;
	my $actions = $ALLOWED_ACTIONS{ $login->{privileges} };
	my $keys = length($prefix) ? "the keys below \"$prefix\"" : 'the store';
	return "Role \"$name\" may $actions $keys, and logs in with a $login->{method}.";
}

# Print a line for each prefix that these roles have in single databases of this member.  Only a
# terminal gets them, because a script would not expect them.
sub show_prefixes
{
	my ($member, @names) = @_;
	return if !isatty(STDOUT_FILENO);
	my $names = join(', ', map { PgQuorum::Member::quote($_) } @names);
	my $lines = $member->answer('the prefixes are not known', <<"SQL");
SELECT format('The prefix of "%s" in database "%s" is "%s".', rolname, datname, option_value)
FROM pg_db_role_setting
	JOIN pg_roles r ON r.oid = setrole
	JOIN pg_database d ON d.oid = setdatabase,
	pg_options_to_table(setconfig)
WHERE rolname IN ($names) AND lower(option_name) = 'quorum.prefix'
ORDER BY rolname, datname
SQL
	say_line($lines) if $lines ne '';
	return;
}

# Make this member's roles match the logins now.  Its worker would do that too, but could report
# a failure only in the log.  Ends the command if the call fails, or warns about the role $name;
# that may be ''.
sub apply_logins
{
	my ($member, $name) = @_;

	# The shell adds psql's standard error to its output, so that warnings are seen after a success.
	my @psql = ('sh', '-c', 'exec "$@" 2>&1', 'sh', $member->psql('-At'));
	my ($status, $output) =
	  capture($member->{user}, REQUIRE_EXTENSION . 'SELECT quorum.apply_logins()', @psql);
	my $cause = PgQuorum::Base::Error::of_role($output, $name);
	fail('the cluster has the change, but not this member', $cause) if defined $cause;
	if ($status != 0)
	{
		$output =~ s/\s+\z//;
		fail('the cluster has the change, but perhaps not this member', $output || undef);
	}
	return;
}

# End the command for a name that is no login, unless a drop of it may have begun or ended.
sub require_dropped_role
{
	my ($member, $name) = @_;
	return if PgQuorum::Cluster::Access::enforced_stamp($member, $name);
	return if $member->sql("SELECT true FROM pg_roles WHERE rolname = '$name'");
	return fail("the cluster has no role \"$name\"",
		'"pg_quorum role" lists the roles. If this one need not exist, add --if-needed.');
}

# "role NAME --drop".  If the login is dropped already, the user is not asked, and the rest is done
# all the same, so that the command can be repeated.
sub drop_role
{
	my ($member, $option, $name) = @_;

	# Bring the member up to date, and make sure of a majority before the question.
	PgQuorum::Cluster::Majority::change($member, 'nothing was changed', '');
	my %logins = logins($member);
	my $has_existed = exists $logins{$name};
	require_dropped_role($member, $name) if !$has_existed;
	if ($has_existed)
	{
		plan(   "Role \"$name\" will be dropped on all members, and its sessions will end. "
			  . 'Certificates for this name will be revoked.');
		PgQuorum::Cluster::Connected::announce_name($member, $name,
			'These clients will be shut out:');
		confirm($option);
	}

	PgQuorum::Cluster::Majority::change(
		$member,
		'the role was not dropped',
		"SELECT quorum.login_drop('$name')");
	PgQuorum::Cluster::Access::verify_shut_out($member, $name);
	apply_logins($member, $name);

	my $not_revoked =
	  "certificates for \"$name\" may still work in etcd's API; \"pg_quorum revoke $name\" ends them";
	if (!$has_existed)
	{
		say_line("The cluster has no role \"$name\".");
		warning($not_revoked);
		return;
	}
	say_line("Role \"$name\" is dropped.");
	my $is_revoked = PgQuorum::Cluster::Access::enforced_stamp($member, $name);
	warning("$not_revoked once all members are upgraded") if !$is_revoked;
	return;
}

# End the command if the cluster would not take a login for the role $name, without changing
# anything.  login_set() checks the role first.  Only then does it refuse these arguments, which
# contradict each other, with invalid_parameter_value.
sub require_acceptable_role
{
	my ($member, $name) = @_;
	PgQuorum::Cluster::Majority::change(
		$member,
		'nothing was changed',
		"DO \$\$ BEGIN PERFORM quorum.login_set('$name', verifier => '', certificate => true); "
		  . 'EXCEPTION WHEN invalid_parameter_value THEN NULL; END $$');
	return;
}

# What the cluster stores of a password: a verifier for SCRAM, and a hash for an etcd that is
# restored from a backup.  bcrypt would not tell longer passwords apart.
sub verifier_for
{
	my ($member, $password) = @_;
	my $verifier = PgQuorum::Cluster::Trust::verifier($password);
	return $verifier if length($password) > BCRYPT_BYTES;
	return $verifier if !PgQuorum::Migration::has_applications($member);
	my $salt = encode_base64(PgQuorum::Cluster::Trust::random_bytes(16), '') =~ tr{+=}{.}dr;
	return "$verifier " . crypt($password, '$2a$10$' . $salt);
}

sub prefix_of
{
	my ($option) = @_;
	return ($option->{prefix} // [])->[0];
}

# Store the login in the cluster.  An option that is not given, or an undef $password, keeps the
# value that the login has.
sub store_login
{
	my ($member, $option, $name, $password) = @_;
	my $verifier = defined $password ? verifier_for($member, $password) : undef;
	my @values = ($name, $option->{privileges}, $verifier, $option->{certificate});
	push(@values, prefix_of($option)) if defined prefix_of($option);
	my $arguments = join(', ', map { defined $_ ? PgQuorum::Member::quote($_) : 'NULL' } @values);
	PgQuorum::Cluster::Majority::change(
		$member,
		'the role was not changed',
		STOP_LOGGING . "SELECT quorum.login_set($arguments)");
	return;
}

# Has PostgreSQL a role of this name that is none of the cluster's?
sub is_made_by_hand
{
	my ($member, $name) = @_;
	my %logins = logins($member);
	return !$logins{$name} && $member->sql("SELECT true FROM pg_roles WHERE rolname = '$name'");
}

# For "client-certificate": a new name becomes a writer.  With etcd's authentication, the operator
# chooses what a name may do.
sub make_role_for_certificate
{
	my ($member, $name) = @_;
	my $is_known = "SELECT true FROM quorum.users WHERE name = '$name' UNION "
	  . "SELECT true FROM pg_roles WHERE rolname = '$name'";
	return if $name eq 'root';
	return if PgQuorum::Cluster::Majority::change($member, 'no certificate was made', $is_known);
	return if PgQuorum::Command::Auth::is_strict($member);
	store_login($member, { certificate => 1 }, $name, undef);
	apply_logins($member, $name);
	say_line(describe_login($name, { privileges => 'writer', method => 'certificate' }));
	return;
}

# Where applications connect: this member and all voters
sub servers
{
	my ($member) = @_;
	my @servers = grep { $_->{host} && (!$_->{is_learner} || $_->{is_self}) } $member->records;
	@servers = ({ host => $member->{address}, port => $member->{port} }) if !@servers;

	# The members of a larger cluster try each other's addresses all the time.
	PgQuorum::Base::Address::warn_if_unreachable(@{ $servers[0] }{qw(host port)}) if @servers == 1;
	return @servers;
}

sub is_proxy { my ($driver) = @_; return ($driver // '') eq 'proxy' }

# Scripts take the string from the last line.  $driver may be undef.
sub show_connection_string
{
	my ($member, $name, $method, $driver) = @_;
	if (is_proxy($driver))
	{
		my %login = (name => $name, method => $method, password => $stored_password);
		return PgQuorum::Command::ProxyScript::show($member,
			{ %login, servers => [ servers($member) ] });
	}
	my @notes =
	  defined $driver
	  ? PgQuorum::Command::Drivers::notes($driver)
	  : 'With --driver, the string suits your driver, and also leaves a member that is cut off.';
	say_line($_) for @notes;
	say_line('Applications connect with this, and a copy of ' . $member->file('tls/ca.crt') . ':');

	my $login = { name => $name, method => $method, servers => [ servers($member) ] };
	my $string =
	  defined $driver
	  ? PgQuorum::Command::Drivers::string($driver, $login)
	  : PgQuorum::Command::Drivers::plain_string($login);
	say_line("  $string");
	return;
}

# Tell the user what the role may do, and how applications connect.
sub report_login
{
	my ($member, $option, $name, $login, $has_new_password) = @_;
	say_line(describe_login($name, $login, general_prefix($member, $name)));
	if (my $prefix = prefix_of($option))
	{
		say_line('In SQL it leaves the prefix out. '
			  . "Its key \"a\" is \"${prefix}a\" for other roles, and in etcd's API.");
	}
	if ($login->{method} eq 'certificate')
	{
		say_line("\"pg_quorum client-certificate $name\" makes one.");
	}
	elsif (!$has_new_password)
	{
		say_line('It keeps its password; --new-password makes another one.');
	}
	show_prefixes($member, $name);
	PgQuorum::Command::Quota::show($member, $name);
	my $names = user_names_of($member, $name);
	my $user = $names->{next} // $names->{present};
	say_line(describe_user_names($name, $names)) if $names->{next} || $user ne $name;
	show_connection_string($member, $user, $login->{method}, $option->{driver});
	return;
}

# Has the role this prefix and no other, in SQL and as its only permission?
sub has_prefix
{
	my ($member, $name, $prefix) = @_;
	my $wanted = PgQuorum::Member::quote("0 $prefix");
	return $member->answer('the prefixes are not known', <<"SQL") eq 't';
SELECT array_agg(setdatabase || ' ' || option_value) = ARRAY[$wanted]
	AND EXISTS (SELECT FROM quorum.users WHERE name = '$name' AND roles = ARRAY['login:$name'])
FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole, pg_options_to_table(setconfig)
WHERE rolname = '$name' AND lower(option_name) = 'quorum.prefix'
SQL
}

sub announce_neighbours
{
	my ($member, $name, $prefix) = @_;
	my $wanted = PgQuorum::Member::quote($prefix);
	my $names = $member->answer('the prefixes are not known', <<"SQL");
SELECT string_agg(DISTINCT format('"%s"', rolname), ', ')
FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole, pg_options_to_table(setconfig)
WHERE rolname <> '$name' AND lower(option_name) = 'quorum.prefix'
	AND (starts_with(option_value, $wanted) OR starts_with($wanted, option_value))
SQL
	plan("It will share keys with $names.") if $names ne '';
	return;
}

# The server refuses a session whose {database} leads into the prefix of another role.
sub announce_displaced
{
	my ($member, $option, $name) = @_;
	return if has_prefix($member, $name, prefix_of($option));
	my $wanted = PgQuorum::Member::quote(prefix_of($option));
	my $places = $member->answer('the prefixes are not known', <<"SQL");
WITH prefixes AS (
	SELECT setrole, setdatabase, option_value AS prefix
	FROM pg_db_role_setting, pg_options_to_table(setconfig)
	WHERE lower(option_name) = 'quorum.prefix')
SELECT string_agg(format('"%s" in database "%s"', rolname, datname), ', ' ORDER BY rolname, datname)
FROM pg_roles r, pg_database d,
	LATERAL (SELECT prefix FROM prefixes WHERE setrole IN (r.oid, 0) AND setdatabase IN (d.oid, 0)
		ORDER BY setrole = 0, setdatabase = 0 LIMIT 1) AS p,
	replace(prefix, '{database}', datname) AS own
WHERE rolcanlogin AND rolname NOT IN ('$name', datname) AND own <> prefix
	AND NOT has_parameter_privilege(r.oid, 'quorum.prefix', 'SET')
	AND length($wanted) >= strpos(prefix, '{')
	AND (starts_with(own, $wanted) OR starts_with($wanted, own))
SQL
	return if $places eq '';
	plan(   "It will shut out $places, where {database} leads to the same keys. "
		  . 'To share them, first set that prefix with ALTER ROLE ... IN DATABASE.');
	return confirm($option);
}

# An application that runs would lose sight of its keys and locks.
sub announce_prefix
{
	my ($member, $option, $name) = @_;
	my $prefix = prefix_of($option);
	return if has_prefix($member, $name, $prefix);
	plan(   "It will have the prefix \"$prefix\", and no other permission. "
		  . 'Its present keys are not moved, and its sessions must connect again.');
	return confirm($option);
}

# "role NAME": create the role, or change it as the options say.
sub create_or_change_role
{
	my ($member, $option, $name) = @_;
	require_acceptable_role($member, $name);
	if (defined prefix_of($option) && !PgQuorum::Migration::has_applications($member))
	{
		fail('--prefix needs a cluster whose upgrade is complete', 'See "pg_quorum doctor".');
	}
	my %logins_before = logins($member);
	my $old = $logins_before{$name};

	# With a misspelt name, this would make a role with all keys, and leave the old password.
	if (!$old && $option->{'new-password'} && !any { $option->{$_} }
		qw(prefix privileges if-needed))
	{
		fail("the cluster has no role \"$name\"",
			'"pg_quorum role" lists the roles. To make this one, leave --new-password out.');
	}

	PgQuorum::Command::Quota::require_possible($member, $name, $option->{quota},
		prefix_of($option) // ($old ? undef : ''));

	# A new role gets a random password, unless an option says how it logs in.
	my $has_method = $old || $option->{password} || $option->{certificate};
	my $is_random = $option->{'new-password'} || !$has_method;
	my $password;
	if ($option->{password})
	{
		$password = given_password();
	}
	elsif ($is_random)
	{
		$password = PgQuorum::Cluster::Trust::random_word();
	}

	my $kept_or_made = $old ? 'kept' : 'made';
	plan(
		"Role \"$name\" will be $kept_or_made on all members, also on those that are down or join later."
	);
	my $privileges = $option->{privileges};
	if ($old && $privileges && $RANK{$privileges} < $RANK{ $old->{privileges} })
	{
		plan('Its sessions will end, because it loses privileges.');
	}

	plan('Its certificates and their sessions will end.')
	  if $old && $old->{method} eq 'certificate' && defined $password;
	announce_neighbours($member, $name, prefix_of($option)) if defined prefix_of($option);
	announce_displaced($member, $option, $name) if defined prefix_of($option);
	announce_prefix($member, $option, $name) if $old && defined prefix_of($option);

	my $names = user_names_of($member, $name);
	if (   (defined $password || $option->{certificate})
		&& ($names->{next} || $names->{present} ne $name))
	{
		plan("All its passwords will end, and it will log in as user \"$name\" only.");
	}

	# Show the password as soon as the cluster has it, because the later steps can fail.
	store_login($member, $option, $name, $password);
	$stored_password = $password;
	say_line("Its password is shown only now:\n  $password") if $is_random;
	say_line("Its open sessions go on; \"pg_quorum revoke $name\" ends them.")
	  if $old && $old->{method} eq 'password' && defined $password;
	PgQuorum::Command::Quota::set($member, $name, $option->{quota});
	apply_logins($member, $name);

	my %logins_after = logins($member);
	my $new = $logins_after{$name};
	fail("another command has dropped role \"$name\" meanwhile") if !$new;
	if (defined $privileges && $new->{privileges} ne $privileges)
	{
		fail("another command has changed role \"$name\" meanwhile");
	}

	my $has_new_password = defined $password;
	report_login($member, $option, $name, $new, $has_new_password);
	PgQuorum::Cluster::Access::verify_members($member, $name);
	return;
}

# Start a planned change with this password, or finish it if $password is undef.  Calls $on_stored
# as soon as the cluster has the change, because the later steps can fail.
sub rotate
{
	my ($member, $option, $name, $password, $on_stored) = @_;
	PgQuorum::Cluster::Majority::change($member, 'nothing was changed', '');
	fail('--rotate needs a cluster whose upgrade is complete', 'See "pg_quorum doctor".')
	  if !PgQuorum::Migration::has_applications($member);
	my $is_under_way = user_names_of($member, $name)->{next};
	if (defined $password && $is_under_way)
	{
		plan("Role \"$name\" has a new password already, which will be replaced.");
		confirm($option);
	}
	my $step =
	  defined $password
	  ? "'start', " . PgQuorum::Member::quote(verifier_for($member, $password))
	  : "'finish'";
	PgQuorum::Cluster::Majority::change(
		$member,
		'the password was not changed',
		STOP_LOGGING . "SELECT quorum.login_rotate('$name', $step)");
	$on_stored->() if $on_stored;
	apply_logins($member, $name);
	if (defined $password)
	{
		PgQuorum::Cluster::Access::verify_members($member, $name);
		return;
	}
	PgQuorum::Cluster::Access::verify_shut_out($member, $name);
	say_line(
		$is_under_way
		? "The old password of \"$name\" has ended. Its open sessions go on."
		: "Role \"$name\" has only one password.");
	return;
}

# "role NAME --rotate"
sub rotate_role
{
	my ($member, $option, $name) = @_;
	return rotate($member, $option, $name) if $option->{rotate} eq 'finish';
	my $password = $option->{password} ? given_password() : PgQuorum::Cluster::Trust::random_word();
	my $show = sub {
		say_line("The new password is shown only now:\n  $password") if !$option->{password};
	};
	rotate($member, $option, $name, $password, $show);
	$stored_password = $password;
	my %logins = logins($member);
	my $login = $logins{$name} // fail("another command has dropped role \"$name\" meanwhile");
	return report_login($member, $option, $name, $login, 1);
}

# "role NAME --driver" without a change.  Returns false if the role must be made or changed first.
sub show_existing_role
{
	my ($member, $option, $name) = @_;
	return 0 if any { $option->{$_} } qw(privileges prefix quota password new-password certificate);
	my %logins = logins($member);
	return 0 if !$logins{$name};
	report_login($member, $option, $name, $logins{$name}, 0);
	return 1;
}

# "role" without a name
sub list_roles
{
	my ($member) = @_;
	my %logins = logins($member);
	if (!%logins)
	{
		say_line('The cluster has no roles for applications. "pg_quorum role NAME" makes one.');
		return;
	}
	say_line(describe_login($_, $logins{$_}, general_prefix($member, $_))) for sort keys %logins;
	my %user_names = user_names($member);
	say_line(describe_user_names($_, $user_names{$_})) for sort keys %user_names;
	show_prefixes($member, keys %logins);
	PgQuorum::Command::Quota::show($member, sort keys %logins);
	PgQuorum::Cluster::Access::warn_of_own_changes($member);
	return;
}

# End the command if the options exclude each other, or need the name of a role that is not given.
sub check_options
{
	my ($option, $name) = @_;
	PgQuorum::Command::Quota::bytes_of($option->{quota}) if defined $option->{quota};
	if (my $step = $option->{rotate})
	{
		my @others = qw(new-password certificate drop privileges prefix quota);
		push(@others, qw(password driver)) if $step eq 'finish';
		fail('--rotate needs the name of a role') if !defined $name;
		fail("--rotate $step and --$_ do not go together") for grep { $option->{$_} } @others;
	}
	my @exclusive = grep { $option->{$_} } qw(password new-password certificate drop);

	# These go with any way to log in, but need a role that stays.
	if ($option->{drop} || !defined $name)
	{
		push(@exclusive, grep { $option->{$_} } qw(privileges prefix quota driver));
	}
	fail("--$exclusive[0] needs the name of a role") if @exclusive && !defined $name;
	fail("--$exclusive[0] and --$exclusive[1] do not go together") if @exclusive > 1;

	fail('a role has only one prefix') if @{ $option->{prefix} // [] } > 1;

	# Each has the last line of the output.
	if ($option->{driver} && $option->{'if-needed'})
	{
		fail('--driver and --if-needed do not go together',
			'With --driver alone, the command changes no role that exists.');
	}
	return;
}

# Does the password log in with one of these user names of the role?
sub has_password
{
	my ($member, $name, $password, @users) = @_;
	apply_logins($member, $name);

	# A password that a statement has set here tells nothing of the cluster's.
	my @problems =
	  grep { ($_->{name} // '') eq $name } PgQuorum::Cluster::Access::own_problems($member);
	return 0 if PgQuorum::Cluster::Access::has_problem(\@problems, 'differs');
	my $users = join(', ', map { "'$_'" } @users);
	my $verifiers = $member->sql("SELECT rolpassword FROM pg_authid WHERE rolname IN ($users)");
	return any
	{
		my ($salt) = /:(.*?)\$/;
		defined $salt && PgQuorum::Cluster::Trust::verifier($password, decode_base64($salt)) eq $_;
	} split(/\n/, $verifiers);
}

# Is the role as the options of the command say?  For --new-password, any password will do.
sub is_as_asked
{
	my ($member, $option, $name) = @_;
	check_options($option, $name);
	check_name($name);
	PgQuorum::Cluster::Majority::change($member->must_run, 'nothing was changed', '');
	my %logins = logins($member);
	my $login = $logins{$name};
	return !$login if $option->{drop};
	return 0 if !$login || ($option->{privileges} // $login->{privileges}) ne $login->{privileges};
	return 0 if defined prefix_of($option) && !has_prefix($member, $name, prefix_of($option));
	return 0 if !PgQuorum::Command::Quota::is_as_asked($member, $name, $option->{quota});
	return $login->{method} eq 'certificate' if $option->{certificate};
	return $login->{method} eq 'password' if $option->{'new-password'};
	return 1 if !$option->{password} && !$option->{rotate};

	my $names = user_names_of($member, $name);
	return !$names->{next} if ($option->{rotate} // '') eq 'finish';
	return defined $names->{next} if !$option->{password};
	return has_password($member, $name, given_password(), grep { defined } values %$names);
}

# "pg_quorum role [NAME]": create, change or drop a role, or without a name list the roles.  Ends
# the command if the member does not run, or if the cluster does not take the change.
sub command
{
	my ($member, $option, $name) = @_;
	check_options($option, $name);
	check_name($name) if defined $name;
	if (is_proxy($option->{driver}))
	{
		keep_stdout_for_data();
		PgQuorum::Command::ProxyScript::protect_output();
	}
	$member->must_run;
	return list_roles($member) if !defined $name;
	return drop_role($member, $option, $name) if $option->{drop};
	return rotate_role($member, $option, $name) if $option->{rotate};
	return if $option->{driver} && show_existing_role($member, $option, $name);
	return create_or_change_role($member, $option, $name);
}

1;
