# Mixed::Model - what a store must contain after some writes, in plain hashes.
#
#   my $model = Mixed::Model->new;
#   my $answer = $model->put($key, $value, $lease);
#
# Each write returns the answer that Mixed::Sql and Mixed::Api must give to the same call.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Mixed/Model.pm

package Mixed::Model;

use strict;
use warnings;

sub new
{
	my ($class) = @_;
	return bless { revision => 1, kvs => {}, leases => {}, locks => {}, passwords => {} }, $class;
}

sub put
{
	my ($self, $key, $value, $lease) = @_;
	my $revision = ++$self->{revision};
	my $kv = $self->{kvs}{$key} //= { key => $key, create_revision => $revision };
	@$kv{qw(value lease mod_revision)} = ($value, $lease, $revision);
	$kv->{version}++;
	return $revision;
}

sub remove_keys
{
	my ($self, @keys) = @_;
	delete @{ $self->{kvs} }{@keys};
	$self->{revision}++ if @keys;
	return scalar(@keys);
}

sub delete_range
{
	my ($self, $first, $end) = @_;
	return $self->remove_keys(grep { $_ ge $first && $_ lt $end } keys %{ $self->{kvs} });
}

# A transaction that writes the value if the key has a lower one, and deletes the key otherwise
sub raise
{
	my ($self, $key, $value) = @_;
	my $kv = $self->{kvs}{$key};
	my $is_lower = $kv && $kv->{value} lt $value;
	if ($is_lower) { $self->put($key, $value, 0) }
	elsif ($kv) { $self->remove_keys($key) }
	return $is_lower ? 1 : 0;
}

sub grant
{
	my ($self, $lease) = @_;
	$self->{leases}{$lease} = 1;
	return $lease;
}

sub revoke
{
	my ($self, $lease) = @_;
	delete $self->{leases}{$lease};
	$self->remove_keys(map { $_->{key} } grep { $_->{lease} eq $lease } $self->kvs_by('key'));
	return $self->{revision};
}

sub take_lock
{
	my ($self, $name) = @_;
	return $self->{locks}{$name} = ++$self->{revision};
}

sub release_lock
{
	my ($self, $name) = @_;
	delete $self->{locks}{$name};
	return ++$self->{revision};
}

sub add_user
{
	my ($self, $name, $password) = @_;
	$self->{passwords}{$name} = $password;
	return 1;
}

sub change_password { my ($self, @user) = @_; return $self->add_user(@user) }

# Take the contents of a copy of the model, raised to this revision.  Present leases stay.
sub restore
{
	my ($self, $copy, $revision) = @_;
	%$self = (%$copy, leases => { %{ $self->{leases} }, %{ $copy->{leases} } });
	my $distance = $revision - $self->{revision};
	$_ += $distance for $self->{revision}, values %{ $self->{locks} };
	for my $kv (values %{ $self->{kvs} })
	{
		$kv->{$_} += $distance for qw(create_revision mod_revision);
	}
	return;
}

# The keys in the order of "key" or "value"; Perl compares bytes without a sign.
sub kvs_by
{
	my ($self, $field) = @_;
	my @kvs =
	  sort { $a->{$field} cmp $b->{$field} || $a->{key} cmp $b->{key} } values %{ $self->{kvs} };
	return @kvs;
}

1;
