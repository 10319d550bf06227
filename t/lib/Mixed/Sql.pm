# Mixed::Sql - the calls of Mixed::Model through the SQL functions of one member.
#
#   my $sql = Mixed::Sql->new($conninfo);
#   my $revision = $sql->put($key, $value, $lease);
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Mixed/Sql.pm

package Mixed::Sql;

use strict;
use warnings;
use Carp;
use Mixed::Draw 'FIRST_KEY';
use Psql;

sub new
{
	my ($class, $conninfo) = @_;
	return bless { conninfo => $conninfo }, $class;
}

# The output of statements, which must succeed
sub run
{
	my ($self, $script) = @_;
	my $psql = Psql->of($self->{conninfo}, 'psql');
	my ($status, $output, $errors) = $psql->run($script, timeout => 300);
	croak "$self->{conninfo}: $errors" if $status // 1;
	chomp($output);
	return $output;
}

sub bytea { my ($bytes) = @_; return "'\\x" . unpack('H*', $bytes) . "'::bytea" }

sub put
{
	my ($self, $key, $value, $lease) = @_;
	return $self->run(sprintf('SELECT quorum.put(%s, %s, %s)', bytea($key), bytea($value), $lease));
}

sub delete_range
{
	my ($self, $first, $end) = @_;
	return $self->run(sprintf('SELECT quorum.delete(%s, %s)', bytea($first), bytea($end)));
}

sub raise
{
	my ($self, @pair) = @_;
	my ($key, $value) = map { bytea($_) } @pair;
	return $self->run(
		"SELECT succeeded::int FROM quorum.txn(ARRAY[quorum.if_value($key, '<', $value)],
			ARRAY[quorum.op_put($key, $value)], ARRAY[quorum.op_delete($key)])");
}

sub grant
{
	my ($self, $lease) = @_;
	return $self->run("SELECT quorum.lease_grant(interval '1 day', $lease)");
}

sub revoke
{
	my ($self, $lease) = @_;
	return $self->run("SELECT quorum.revision() WHERE quorum.lease_revoke($lease)");
}

sub take_lock
{
	my ($self, $name) = @_;
	return $self->run("SELECT quorum.acquire('$name', 'holder', ttl => '2 days')");
}

# release() refuses the lock of a client of etcd, which has no holder's name.
sub release_lock
{
	my ($self, $name, $token) = @_;
	my $lease =
	  $self->run("SELECT holder FROM quorum.locks WHERE name = '$name' AND holder_name IS NULL");
	return $self->revoke($lease) if $lease;
	return $self->run("SELECT quorum.revision() WHERE quorum.release('$name', $token)");
}

sub add_user
{
	my ($self, $name, $password) = @_;
	return $self->run("SELECT quorum.user_add('$name', '$password')::int");
}

sub change_password
{
	my ($self, $name, $password) = @_;
	return $self->run("SELECT quorum.user_change_password('$name', '$password')::int");
}

sub accepts
{
	my ($self, $name, $password) = @_;
	return $self->run("SELECT quorum.user_check_password('$name', '$password')::int");
}

sub kvs_by
{
	my ($self, $field) = @_;
	my $first = bytea(FIRST_KEY);
	my $rows = $self->run(
		"SELECT encode(key, 'hex'), encode(value, 'hex'), create_revision, mod_revision, version, lease
		 FROM quorum.range($first, '\\x00'::bytea, sort_by => '$field')");
	my @kvs;
	for my $row (split(/\n/, $rows))
	{
		my %kv;
		@kv{qw(key value create_revision mod_revision version lease)} = split(/\|/, $row);
		$kv{$_} = pack('H*', $kv{$_}) for qw(key value);
		push @kvs, \%kv;
	}
	return @kvs;
}

1;
