# Applications::Model - who may do what, with which credential.
#
# It knows no member.  The interfaces differ in one rule: SQL takes a certificate only from a role
# that logs in with one.
#
# An application has a name, and these fields:
#
#   privileges   reader, writer or admin
#   method       password or certificate
#   prefix       that of "role", or undef.  SQL adds it to each key.
#   grants       the prefixes of "client", or undef.  They rename no key.
#
# A credential is a password, a token or a certificate that was ever given out:
#
#   name, kind, secret
#   has_ended    it opens no further connection
#   is_revoked   and its open ones have ended
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Applications/Model.pm

package Applications::Model;

use strict;
use warnings;
use List::Util 'any';

my %RANK = (reader => 1, writer => 2, admin => 3);
my %RANK_FOR = (read => 1, write => 2, manage => 3);

sub new { my ($class) = @_; return bless { applications => {}, credentials => [] }, $class }

sub application { my ($self, $name) = @_; return $self->{applications}{$name} }

sub credentials
{
	my ($self, $name) = @_;
	return grep { $_->{name} eq ($name // $_->{name}) } @{ $self->{credentials} };
}

sub is_confined
{
	my ($self, $name) = @_;
	my $application = $self->application($name) // {};
	return defined($application->{prefix} // $application->{grants});
}

# May a connection that this credential has opened read or write all keys that begin so, or manage?
sub may
{
	my ($self, $credential, $is_sql, $action, $beginning) = @_;
	my $application = $self->application($credential->{name});
	return 0 if !$application || $credential->{is_revoked};
	return 0 if $RANK{ $application->{privileges} } < $RANK_FOR{$action};
	return 1 if $action eq 'manage';
	return 0 if index($beginning, $application->{prefix} // '') != 0;
	return any { index($beginning, $_) == 0 } @{ $application->{grants} // [''] };
}

# Does it open a connection now?
sub admits
{
	my ($self, $credential, $is_sql) = @_;
	my $application = $self->application($credential->{name});
	return 0 if !$application || $credential->{has_ended};
	return !$is_sql || $credential->{kind} eq $application->{method};
}

# ---- Changes

# Make an application, or change these fields.
sub change
{
	my ($self, $name, %fields) = @_;
	my $old = $self->application($name) // { privileges => 'writer', method => 'password' };
	$self->{applications}{$name} = { %$old, %fields };
	return;
}

sub give_out
{
	my ($self, %credential) = @_;
	push(@{ $self->{credentials} }, { %credential, number => ++$self->{count} });
	return $self->{credentials}[-1];
}

# End the passwords of a name, but for one that may be given.  A token goes with its password.
sub end_passwords
{
	my ($self, $name, $kept) = @_;
	for my $credential (grep { $_->{kind} ne 'certificate' } $self->credentials($name))
	{
		$credential->{has_ended} = 1 if ($credential->{password} // $credential) != ($kept // 0);
	}
	return;
}

# A role that gives up logging in by certificate loses its certificates.
sub set_password
{
	my ($self, $name, $password) = @_;
	$self->revoke($name)
	  if ($self->application($name) // { method => '' })->{method} eq 'certificate';
	$self->end_passwords($name);
	$self->change($name, method => 'password', next_password => undef);
	return $self->give_out(name => $name, kind => 'password', secret => $password);
}

sub end_tokens
{
	my ($self) = @_;
	$_->{has_ended} = 1 for grep { $_->{kind} eq 'token' } $self->credentials;
	return;
}

# For an event after which a client may have to log in again
sub forget_valid_tokens
{
	my ($self) = @_;
	$self->{credentials} = [ grep { $_->{kind} ne 'token' || $_->{has_ended} } $self->credentials ];
	return;
}

sub revoke
{
	my ($self, $name) = @_;
	@$_{qw(has_ended is_revoked)} = (1, 1) for $self->credentials($name);
	return $self->change($name, next_password => undef);
}

sub drop
{
	my ($self, $name) = @_;
	$self->revoke($name);
	delete $self->{applications}{$name};
	return;
}

1;
