# PgQuorum::Roles - PostgreSQL roles for applications, on all members.
#
# The cluster stores a login for each, and every member makes its role follow that
# (src/member/upkeep/logins.c).
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Roles.pm

package PgQuorum::Roles;

use strict;
use warnings;
use List::Util 'uniq';
use POSIX qw(ECHO TCSANOW isatty);
use PgQuorum::Access;
use PgQuorum::Common;
use PgQuorum::Error;
use PgQuorum::Majority;
use PgQuorum::Member;
use PgQuorum::Trust;

my %RANK = (reader => 1, writer => 2, admin => 3);
my %MAY = (reader => 'read', writer => 'read and write', admin => 'read, write and manage');

# Let a member that an earlier release has made ask roles for their certificates.  They may
# come from where those with passwords may: the operator may have narrowed that.
sub allow_certificates
{
	my ($member) = @_;
	my $passwords = qr/^(?=hostssl\h+all\h+all\h+([^#\n]+?)\h+(?:scram-sha-256|md5|password)\b)/m;
	$member->edit_settings(
		sub {
			$_[0] =~ /\+quorum_certificate/
			  ? $_[0]
			  : $_[0] =~ s/$passwords/hostssl  all       +quorum_certificate  $1  cert\n/gr;
		},
		$member->config_folder . '/pg_hba.conf');
	return;
}

# Names are the same for roles and certificates, and become a part of file names.
sub check_name
{
	my ($name) = @_;
	fail("\"$name\" cannot be used as a name",
		'Use at most 63 letters, digits, dots, hyphens, underscores and "@".')
	  if $name !~ /\A\w[\w.@-]{0,62}\z/a;
	fail("the name \"$name\" is reserved",
		'Names that begin with "quorum_" or "pg_" belong to the members.')
	  if $name =~ /\A(?:quorum|pg)_/i;
	return;
}

sub ask_unseen
{
	my ($prompt) = @_;
	my $terminal = POSIX::Termios->new;
	$terminal->getattr(0);
	my $flags = $terminal->getlflag;
	my $show = sub { $terminal->setlflag($flags); $terminal->setattr(0, TCSANOW); relay("\n") };
	local @SIG{qw(INT TERM)} = (sub { $show->(); fail('nothing was changed') }) x 2;
	$terminal->setlflag($flags & ~ECHO);
	$terminal->setattr(0, TCSANOW) or fail("could not hide the password: $!");
	relay($prompt);
	my $answer = readline(STDIN);
	$show->();
	return $answer // '';
}

# The password is no argument: every user of the machine can see those.
sub ask_password
{
	my $password = isatty(0) ? ask_unseen('Password: ') : readline(STDIN) // '';
	fail('the passwords differ') if isatty(0) && ask_unseen('Again: ') ne $password;
	$password =~ s/\r?\n\z//;
	fail('the password is missing',
		'Pass it on the standard input, or add --new-password to get a random one.')
	  if $password eq '';
	# clients normalize other characters in ways that the verifier would have to match
	fail('the password has characters other than printable ASCII') if $password =~ /[^ -~]/;
	return $password;
}

# The logins of the cluster, as far as this member knows: name => [ privileges, method ]
sub logins
{
	my ($member) = @_;
	my $rows = $member->answer('the roles are not known',
		q{SELECT concat_ws(' ', privileges, method, name) FROM quorum.logins()});
	return map { /(\w+) (\w+) (.*)/ ? ($3 => [ $1, $2 ]) : () } split(/\n/, $rows);
}

sub in_words
{
	my ($name, $privileges, $method) = @_;
	return "Role \"$name\" may $MAY{$privileges} the store, and logs in with a $method.";
}

# A line for each prefix that these roles have on this member.  A script would not expect them.
sub show_prefixes
{
	my ($member, @names) = @_;
	return if !isatty(1);
	my $names = join(', ', map { PgQuorum::Member::quote($_) } @names);
	my $lines = $member->answer('the prefixes are not known', <<"SQL");
SELECT format('The prefix of "%s"%s is "%s".', rolname, ' in database "' || datname || '"', option_value)
FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole LEFT JOIN pg_database d ON d.oid = setdatabase, pg_options_to_table(setconfig)
WHERE rolname IN ($names) AND lower(option_name) = 'quorum.prefix' ORDER BY rolname, datname NULLS FIRST
SQL
	say_line($lines) if $lines ne '';
	return;
}

# Do not wait for the member's own worker, which could only tell the log what goes wrong.
sub apply_here
{
	my ($member, $name) = @_;
	my ($status, $output) = capture(
		$member->{user}, REQUIRE_EXTENSION . 'SELECT quorum.apply_logins()',
		'sh', '-c', 'exec "$@" 2>&1',
		'sh', $member->psql('-At'));
	my $cause = PgQuorum::Error::of_role($output, $name);
	fail('the cluster has the change, but not this member', $cause) if defined $cause;
	fail('the cluster has the change, but perhaps not this member', $output =~ s/\s+\z//r || undef)
	  if $status != 0;
	return;
}

sub drop
{
	my ($member, $option, $name) = @_;
	PgQuorum::Majority::change($member, 'nothing was changed', '');
	my %logins = logins($member);
	my $facts = PgQuorum::Access::facts($member, $name);
	if ($logins{$name})
	{
		plan(
			"Role \"$name\" will be dropped on all members, and its sessions will end. Certificates for this name will be revoked."
		);
		confirm($option);
	}
	PgQuorum::Majority::change(
		$member,
		'the role was not dropped',
		"SELECT quorum.login_drop('$name')");
	PgQuorum::Access::confirm_out($member, $name, $facts);
	apply_here($member, $name);
	say_line($logins{$name} ? "Role \"$name\" is dropped." : "The cluster has no role \"$name\".");
	warning(
		"certificates for \"$name\" may still work in etcd's API; \"pg_quorum revoke $name\" ends them"
		  . ($logins{$name} ? ' once all members are upgraded' : ''))
	  if !$logins{$name} || !PgQuorum::Access::enforced_stamp($member, $name);
	return;
}

# Refuse a role that the cluster would not take.  login_set() looks at the role first, and then
# refuses these arguments.
sub check_role
{
	my ($member, $name) = @_;
	PgQuorum::Majority::change(
		$member,
		'nothing was changed',
		"DO \$\$ BEGIN PERFORM quorum.login_set('$name', verifier => '', certificate => true); EXCEPTION WHEN invalid_parameter_value THEN NULL; END \$\$"
	);
	return;
}

# It names all voters, and has timeouts, so that a client gets past a machine that is dead.
sub connection_string
{
	my ($member, $name, $method) = @_;
	my @servers = grep { $_->{host} && (!$_->{is_learner} || $_->{is_self}) } $member->records;
	@servers = { host => $member->{address}, port => $member->{port} } if !@servers;
	my @ports = map { $_->{port} } @servers;
	return join(' ',
		'host=' . join(',', map { $_->{host} } @servers),
		'port=' . join(',', uniq(@ports) == 1 ? $ports[0] : @ports),
		"dbname=postgres user=$name sslmode=verify-full sslrootcert=ca.crt",
		$method eq 'certificate' ? "sslcert=$name.crt sslkey=$name.key" : (),
		'connect_timeout=5 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1');
}

# What a change has not taken away.  $old and $new are as from logins().
sub name_leftovers
{
	my ($member, $name, $old, $new, $has_new_password) = @_;
	if ($old && ($has_new_password || $old->[1] ne $new->[1]))
	{
		warning(
			"open sessions of \"$name\" go on, and so do its certificates; \"pg_quorum revoke $name\" ends both"
		);
	}
	return
		 if $new->[0] eq 'admin'
	  || $new->[1] ne 'certificate'
	  || $new->[0] eq 'writer' && !($old && $old->[0] eq 'admin');
	warning(
		"these privileges hold in SQL only: in etcd's API, a certificate for \"$name\" allows "
		  . (
			PgQuorum::Access::facts($member, $name)->{has_authentication}
			? 'what the user of this name may do'
			: 'everything, until authentication is enabled'));
	return;
}

sub define
{
	my ($member, $option, $name) = @_;
	check_role($member, $name);
	my %logins = logins($member);
	my $is_random = $option->{'new-password'}
	  || !$logins{$name} && !$option->{password} && !$option->{certificate};
	my $password =
	  $option->{password} ? ask_password() : $is_random ? PgQuorum::Trust::random_word() : undef;
	plan(   "Role \"$name\" will be "
		  . ($logins{$name} ? 'kept' : 'made')
		  . ' on all members, also on those that are down or join later.');
	plan('Its sessions will end, because it loses privileges.')
	  if $logins{$name}
	  && $option->{privileges}
	  && $RANK{ $option->{privileges} } < $RANK{ $logins{$name}[0] };
	my @arguments = map { defined $_ ? "'$_'" : 'NULL' } $name, $option->{privileges},
	  defined $password ? PgQuorum::Trust::verifier($password) : undef, $option->{certificate};
	PgQuorum::Majority::change(
		$member,
		'the role was not changed',
		'SET log_statement = none; SET log_min_error_statement = panic; SET log_min_duration_statement = -1; SET log_min_duration_sample = -1;'
		  . 'SELECT quorum.login_set('
		  . join(', ', @arguments) . ')');
	say_line("Its password is shown only now:\n  $password") if $is_random;
	apply_here($member, $name);
	my $old = $logins{$name};
	%logins = logins($member);
	fail("another command has dropped role \"$name\" meanwhile") if !$logins{$name};
	fail("another command has changed role \"$name\" meanwhile")
	  if $logins{$name}[0] ne ($option->{privileges} // $logins{$name}[0]);
	say_line(in_words($name, @{ $logins{$name} }));

	if ($logins{$name}[1] eq 'certificate')
	{
		say_line("\"pg_quorum client-certificate $name\" makes one.");
	}
	elsif (!defined $password)
	{
		say_line('It keeps its password; --new-password makes another one.');
	}
	show_prefixes($member, $name);
	say_line('Applications connect with this, and a copy of ' . $member->file('tls/ca.crt') . ':');
	say_line('  ' . connection_string($member, $name, $logins{$name}[1]));
	PgQuorum::Access::confirm_members($member, $name);
	name_leftovers($member, $name, $old, $logins{$name}, defined $password);
	return;
}

sub command
{
	my ($member, $option, $name) = @_;
	my @ways = grep { $option->{$_} } qw(password new-password certificate drop);
	push(@ways, 'privileges') if $option->{privileges} && ($option->{drop} || !defined $name);
	fail("--$ways[0] needs the name of a role") if @ways && !defined $name;
	fail("--$ways[0] and --$ways[1] do not go together") if @ways > 1;
	check_name($name) if defined $name;
	$member->must_run;
	return $option->{drop} ? drop($member, $option, $name) : define($member, $option, $name)
	  if defined $name;
	my %logins = logins($member);
	say_line(in_words($_, @{ $logins{$_} })) for sort keys %logins;
	show_prefixes($member, keys %logins) if %logins;
	say_line('The cluster has no roles for applications. "pg_quorum role NAME" makes one.')
	  if !%logins;
	return;
}

1;
