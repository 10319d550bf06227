# Operator::Machine - a host, and what was last seen of its member.
#
# Nothing here models the product.  Commands may have done anything, so all is observed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Machine.pm

package Operator::Machine;

use strict;
use warnings;
use JSON::XS;
use List::Util qw(any first);

sub new { my ($class, $host) = @_; return bless { host => $host, side => 0, held => {} }, $class }

sub host { my ($self) = @_; return $self->{host} }
sub name { my ($self) = @_; return $self->{host}->name }
sub address { my ($self) = @_; return $self->{host}->address }
sub is_on { my ($self) = @_; return $self->{host}->is_on }
sub run { my ($self, $line) = @_; return $self->{host}->run($line) }

# These two stay as they were while the server is down.
sub has_member { my ($self) = @_; return $self->{has_member} && !$self->{lost} }
sub cluster { my ($self) = @_; return $self->{cluster} // '' }

sub runs { my ($self) = @_; return defined $self->{diagnosis} }
sub serves { my ($self) = @_; return $self->{serves} }
sub says { my ($self, $field) = @_; return ($self->{diagnosis} // {})->{$field} // '' }

sub takes_part
{
	my ($self) = @_;
	return scalar($self->says('role') =~ /\A(?:leader|follower|candidate|learner)\z/);
}
sub members { my ($self) = @_; return @{ $self->says('members') || [] } }

sub voters
{
	my ($self) = @_;
	return grep { $_->{role} !~ /learner|awaited/ } $self->members;
}

sub record_of
{
	my ($self, $name) = @_;
	return first { $_->{name} eq $name } $self->members;
}

sub finds
{
	my ($self, $id) = @_;
	return any { $_->{id} eq $id } @{ $self->says('findings') || [] };
}
sub is_sound { my ($self) = @_; return $self->takes_part && !$self->finds('damaged') }

sub has_its_address
{
	my ($self) = @_;
	return any { $_ eq $self->{host}->member->{address} } $self->address, $self->{host}->dns_name;
}

sub authority
{
	my ($self) = @_;
	return $self->{host}->read_file('/etc/pg_quorum/' . $self->name . '/tls/ca.crt');
}

# Does it know the other one's present address, and have the same authority?
sub can_log_in
{
	my ($self, $other) = @_;
	my $known = $self->record_of($other->name) // return 0;
	my $address = $other->host->member->{address};
	return 0 if !$other->has_its_address || ($known->{address} // '') !~ /\b\Q$address\E\b/;
	return $self->authority eq $other->authority;
}

# The result, or undef
sub sql
{
	my ($self, $sql) = @_;
	return $self->{host}->try_sql("SET pg_quorum.request_timeout = '3s'; $sql");
}

sub look
{
	my ($self) = @_;
	my $host = $self->{host};
	delete @$self{qw(diagnosis serves)};
	return if !$host->is_on;
	$self->{has_member} = -e $host->path('/etc/pg_quorum/' . $self->name . '/member');
	delete @$self{qw(cluster has_left)} if !$self->{has_member};
	return if !$self->{has_member} || !-e $host->path($host->data_dir . '/postmaster.pid');
	$self->{diagnosis} =
	  JSON::XS->new->decode($self->sql('SELECT quorum.diagnose()') // $self->sql(q{SELECT '{}'})
		  // return);
	$self->{cluster} = $self->says('cluster') || $self->{cluster};
	return;
}

# The keys in this member's own copy of the store, as a hash; undef if it cannot read them.
sub read_keys
{
	my ($self) = @_;
	my $keys = $self->sql(
		q{SELECT key FROM quorum.range('k/', prefix => true, serializable => true) WHERE value = 'value of ' || key}
	) // return;
	return $self->{held} = { map { ($_ => 1) } split(/\n/, $keys) };
}

# Start or stop the server without the command, as the machine does.
sub pg_ctl
{
	my ($self, $action) = @_;
	my $host = $self->{host};
	my $member = $host->member;
	return $host->run(
		[ 'pg_ctl', '-D', $member->{data}, '-l', "$member->{data}/server.log", $action ],
		user => $member->{user});
}

sub in_words
{
	my ($self) = @_;
	return 'lost' if $self->{lost};
	return 'off' if !$self->is_on;
	return 'empty' if !$self->has_member;
	return 'stopped' if !$self->runs;
	return
		($self->says('role') || 'mute') . ' in '
	  . (substr($self->cluster, 0, 4) || 'none')
	  . ($self->serves ? ', serves' : '');
}

1;
