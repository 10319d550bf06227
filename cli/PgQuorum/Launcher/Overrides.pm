# PgQuorum::Launcher::Overrides - settings of ALTER SYSTEM that would defeat a flag of security.
#
# PostgreSQL reads postgresql.auto.conf after the file that the launcher writes.  So a forgotten
# ALTER SYSTEM would leave the member open, although its flags ask for a protection.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Overrides.pm

package PgQuorum::Launcher::Overrides;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Values qw(default_of is_same_value);

use constant FILE => 'postgresql.auto.conf';

# The settings on which a flag relies, besides the one in the table of Etcd/Flags.pm
my %FURTHER_SETTINGS = (
	'listen-peer-urls' => [qw(listen_addresses ssl)],
	'peer-cert-file' => [qw(ssl_cert_file pg_quorum.peer_conninfo)],
	'peer-key-file' => ['ssl_key_file'],
	'peer-client-cert-file' => ['pg_quorum.peer_conninfo'],
	'peer-trusted-ca-file' =>
	  [qw(ssl_ca_file pg_quorum.peer_conninfo pg_quorum.peer_verify_client_san)],
	'peer-client-cert-auth' => [qw(ssl_ca_file pg_quorum.peer_verify_client_san)],
	'peer-auto-tls' => ['pg_quorum.peer_conninfo'],
	'tls-min-version' => [qw(ssl_min_protocol_version pg_quorum.peer_conninfo)],
	'cipher-suites' => [qw(ssl_ciphers ssl_min_protocol_version)]);

# The flags that protect the member, or say where it can be reached
sub protecting_flags
{
	return grep { $_->{security} || $_->{name} =~ /\Alisten-/ } PgQuorum::Etcd::Flags::flags();
}

# The names and the values in the instance's file.  Of two equal names, the later one counts.
sub altered_settings
{
	my ($instance) = @_;
	my $path = "$instance->{data}/" . FILE;
	my $text = run($instance->{user}, undef, 'sh', '-c', '[ ! -e "$0" ] || cat "$0"', $path);
	my %value_of;
	while ($text =~ /^\h*([\w.]+)\h*=?\h*(?:'((?:[^'\\\n]|''|\\.)*)'|([^\s#]+))/mg)
	{
		my ($name, $quoted, $bare) = ($1, $2, $3);
		$value_of{ lc($name) } = $bare // $quoted =~ s/['\\](.)/$1/gr;
	}
	return %value_of;
}

# Call fail() if ALTER SYSTEM has another value than %$settings for a protecting flag that does not
# have its default.
sub check
{
	my ($instance, $options, $settings) = @_;
	my %altered = altered_settings($instance);
	for my $flag (protecting_flags())
	{
		next if is_same_value($options->{ $flag->{name} }, default_of($flag));
		my @names = @{ $FURTHER_SETTINGS{ $flag->{name} } // [] };
		unshift @names, "pg_quorum.$flag->{setting}" if $flag->{setting};
		for my $name (grep { defined $altered{$_} && defined $settings->{$_} } @names)
		{
			next if $altered{$name} eq $settings->{$name};
			my $path = $instance->shown . '/data/' . FILE;
			fail("--$flag->{name} would have no effect, because ALTER SYSTEM has set $name",
				"Remove that setting from \"$path\".");
		}
	}
	return;
}

1;
