# Applications::Changes - the changes of access, each made in the cluster and in the model.
#
# Each function gets a step, which has site, model, proxy, dice, the application's name, and the
# member on which the operator works.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Changes.pm

package Applications::Changes;

use strict;
use warnings;
use Applications::ApiDoor;
use Applications::Stock 'AREAS';
use Carp;
use PostgreSQL::Test::Utils;
use Test::More;

my $passwords = 0;

sub new_password { return 'password-' . ++$passwords }

sub command
{
	my ($step, $input, $command, @options) = @_;
	return $step->{site}->command($step->{member}, $input, $command, $step->{name}, @options);
}

sub application { my ($step) = @_; return $step->{model}->application($step->{name}) }
sub change { my ($step, %fields) = @_; return $step->{model}->change($step->{name}, %fields) }
sub is_admin { my ($step) = @_; return application($step)->{privileges} eq 'admin' }

sub give_out_certificate
{
	my ($step, $folder) = @_;
	my $name = $step->{name};
	return $step->{model}
	  ->give_out(name => $name, kind => 'certificate', secret => "$folder/$name");
}

# "client", with a new folder
sub run_client
{
	my ($step, @options) = @_;
	my $folder = $step->{site}->new_path;
	command($step, '', 'client', '--out', $folder, '--yes', @options);
	my $file = "$folder/$step->{name}.password";
	$step->{model}->set_password($step->{name}, slurp_file($file) =~ s/\n//r) if -e $file;
	return give_out_certificate($step, $folder);
}

# ---- For a name that is free

sub make_role
{
	my ($step) = @_;
	my $dice = $step->{dice};
	my $privileges = $dice->weighted(reader => 2, writer => 3, admin => 1);
	my $prefix = $privileges ne 'admin' && $dice->chance(0.8) ? $dice->one_of(AREAS) : undef;
	my @options = ('--privileges', $privileges, defined $prefix ? ('--prefix', $prefix) : ());
	change($step, privileges => $privileges, prefix => $prefix);
	return $dice->chance(0.7) ? password($step, @options) : to_certificate($step, @options);
}

sub make_client
{
	my ($step) = @_;
	my @grants = ($step->{dice}->shuffled(AREAS))[ 0 .. $step->{dice}->one_of(0, 0, 1) ];
	change($step, grants => \@grants);
	return run_client($step, map { ('--prefix', $_) } @grants);
}

# ---- Rights

sub privileges
{
	my ($step) = @_;
	my @choices = (qw(reader writer), $step->{model}->is_confined($step->{name}) ? () : 'admin');
	my $privileges =
	  $step->{dice}->one_of(grep { $_ ne application($step)->{privileges} } @choices);
	command($step, '', 'role', '--privileges', $privileges);
	return change($step, privileges => $privileges);
}

# The prefix is a new one, since crash() waits for a change.
sub prefix
{
	my ($step) = @_;
	my $prefix = $step->{dice}->one_of(grep { $_ ne (application($step)->{prefix} // '') } AREAS);
	my $privileges = is_admin($step) ? 'writer' : application($step)->{privileges};
	command($step, '', 'role', '--prefix', $prefix, '--privileges', $privileges, '--yes');
	return change($step, prefix => $prefix, grants => undef, privileges => $privileges);
}

sub alter_prefix
{
	my ($step) = @_;
	return privileges($step) if is_admin($step);
	my $prefix = $step->{dice}->one_of(AREAS, undef);
	my $statement = "ALTER ROLE $step->{name} "
	  . (defined $prefix ? "SET quorum.prefix = '$prefix'" : 'RESET quorum.prefix');
	note("$step->{member}: $statement");
	if (grep { index($_, $prefix // '') != 0 } @{ application($step)->{grants} // [] })
	{
		my $answer = $step->{site}->try_sql($step->{member}, $statement);
		return like($answer->{text}, qr/pg_quorum role /, 'the refusal names the command');
	}
	$step->{site}->sql($step->{member}, $statement);
	$step->{site}->await_followers($step->{site}->running);
	return change($step, prefix => $prefix);
}

# A statement of PostgreSQL holds on all members, or is refused with the name of the command.
sub statement
{
	my ($step) = @_;
	my ($model, $name) = @$step{qw(model name)};
	my $password = new_password();
	my $privileges = application($step)->{privileges};
	my %effect_of = (
		"ALTER ROLE $name NOLOGIN" => sub { $model->revoke($name) },
		"ALTER ROLE $name VALID UNTIL '2001-01-01'" => sub { $model->end_passwords($name) },
		"ALTER ROLE $name PASSWORD '$password'" => sub { $model->set_password($name, $password) },
		"REVOKE quorum_$privileges FROM $name" => sub { $model->revoke($name) },
		"GRANT quorum_admin TO $name" => sub { change($step, privileges => 'admin') },
		"ALTER ROLE $name RENAME TO renamed" => sub { $model->drop($name) },
		"DROP ROLE $name" => sub { $model->drop($name) });
	my $statement = $step->{dice}->one_of(sort keys %effect_of);
	note("$step->{member}: $statement");
	my $answer = $step->{site}->try_sql($step->{member}, $statement);
	return like($answer->{text}, qr/pg_quorum (?:role|revoke) /, 'the refusal names the command')
	  if $answer->{status};
	$step->{site}->await_followers($step->{site}->running);
	return $effect_of{$statement}->();
}

# ---- Credentials

sub password
{
	my ($step, @options) = @_;
	my $password = new_password();
	command($step, $password, 'role', '--password', @options);
	return $step->{model}->set_password($step->{name}, $password);
}

sub to_certificate
{
	my ($step, @options) = @_;
	command($step, '', 'role', '--certificate', @options);
	$step->{model}->end_passwords($step->{name});
	change($step, method => 'certificate', next_password => undef);
	my $folder = $step->{site}->new_path;
	command($step, '', 'client-certificate', '--out', $folder);
	return give_out_certificate($step, $folder);
}

sub files { my ($step) = @_; return run_client($step) }

sub new_files
{
	my ($step) = @_;
	$step->{model}->revoke($step->{name});
	return run_client($step, '--new-password');
}

# The next step of a planned change of the password
sub rotation
{
	my ($step) = @_;
	my ($model, $name) = @$step{qw(model name)};
	if (my $next = application($step)->{next_password})
	{
		command($step, '', qw(role --rotate finish));
		$model->end_passwords($name, $next);
		return change($step, next_password => undef);
	}
	password($step)
	  if !grep { $_->{kind} eq 'password' && !$_->{has_ended} } $model->credentials($name);
	my $password = new_password();
	my $output = command($step, $password, qw(role --rotate start --password));
	my ($user) = $output =~ /new one for user "(.*?)"/ or croak($output);
	my $next =
	  $model->give_out(name => $name, kind => 'password', secret => $password, user => $user);
	return change($step, next_password => $next);
}

# A user of the console logs out.
sub logout
{
	my ($step) = @_;
	my @tokens =
	  grep { $_->{kind} eq 'token' && !$_->{has_ended} } $step->{model}->credentials($step->{name});
	my $token = $step->{dice}->one_of(@tokens) // return password($step);
	my $door = Applications::ApiDoor->new($step->{site}, $step->{member}, 'http', $token);
	like($door->log_out->{text}, qr/"ended": ?true/, "token $token->{number} logs out");
	return $token->{has_ended} = 1;
}

sub revoke
{
	my ($step) = @_;
	command($step, '', qw(revoke --yes));
	return $step->{model}->revoke($step->{name});
}

sub drop
{
	my ($step) = @_;
	command($step, '', qw(role --drop --yes));
	return $step->{model}->drop($step->{name});
}

# Another member is killed during a change.
sub crash
{
	my ($step) = @_;
	my ($site, $dice) = @$step{qw(site dice)};
	$site->start($_) for $site->down;
	my $change = $dice->one_of(\&privileges, \&prefix, \&password, \&revoke, \&drop);
	my $victim = $dice->one_of(grep { $_ ne $step->{member} } $site->running);
	return $site->kill_during($victim, sub { $change->($step) });
}

# The proxy gets a new password of this application.
sub proxy
{
	my ($step) = @_;
	my $password = new_password();
	my $script = $step->{site}
	  ->output_of($step->{member}, $password, 'role', $step->{name}, qw(--password --driver proxy));
	my $credential = $step->{model}->set_password($step->{name}, $password);
	return $step->{proxy}->log_in_with($credential, $script);
}

1;
