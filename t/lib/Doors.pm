# Doors - tries a certificate at the interfaces of a member on the loopback.
#
#   is(doors({ sql => 5440, etcd => 2379 }, "$folder/ca.crt", "$folder/app", 'app'), 'sql grpc http');
#
# The arguments are the member's ports, the authority, the path of the certificate and its key
# without their suffixes, and the role.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Doors.pm

package Doors;

use strict;
use warnings;
use Exporter 'import';
use IPC::Run;

our @EXPORT_OK = qw(doors psql_with sql_with);

# The status of a command, a colon, and all of its output
sub outcome
{
	my (@command) = @_;
	IPC::Run::run(\@command, '<', \undef, '>&', \my $output, IPC::Run::timeout(180));
	return ($? >> 8) . ": $output";
}

# The command that executes a statement with these files
sub psql_with
{
	my ($ports, $ca, $path, $role, $sql) = @_;
	my $login = "host=127.0.0.1 port=$ports->{sql} dbname=postgres user=$role sslmode=verify-full "
	  . "sslrootcert=$ca sslcert=$path.crt sslkey=$path.key";
	return (qw(psql -XAtw -c), $sql, $login);
}

sub sql_with { my (@arguments) = @_; return outcome(psql_with(@arguments)) }

# Those of "sql", "grpc" and "http" that let the client in.  etcdctl takes a refusal for an outage,
# so it gets little time if HTTP has refused.
sub doors
{
	my ($ports, $ca, $path, $role) = @_;
	my $url = "https://127.0.0.1:$ports->{etcd}";
	my @files = ('--cacert', $ca, '--cert', "$path.crt", '--key', "$path.key");
	my $has_sql = sql_with($ports, $ca, $path, $role, 'SELECT') =~ /\A0/;
	my $has_http = outcome(qw(curl -sf --noproxy *), @files, "$url/version") =~ /\A0/;
	my $limit = $has_http ? '60s' : '1s';
	my @etcdctl =
	  ('etcdctl', "--endpoints=$url", "--dial-timeout=$limit", "--command-timeout=$limit");
	local $ENV{ETCDCTL_API} = 3;

	# A refusal by the store's permissions shows that the certificate was accepted.
	my $has_grpc = outcome(@etcdctl, @files, qw(get key)) =~ /\A0|etcdserver: /;
	return join(' ', ('sql') x !!$has_sql, ('grpc') x !!$has_grpc, ('http') x !!$has_http);
}

1;
