# Fleet::Surroundings - draws how a worker reaches the cluster, its role, and the options of its driver.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Surroundings.pm

package Fleet::Surroundings;

use strict;
use warnings;
use Fleet::Site;
use Fleet::Worker;

my %settings = (
	statement_timeout => [qw(500ms 3s)],
	lock_timeout => ['100ms'],
	idle_session_timeout => [qw(1s 5s)],
	idle_in_transaction_session_timeout => ['1s'],
	'pg_quorum.request_timeout' => [qw(500ms 1h)],
	'pg_quorum.commit_mode' => ['on_commit'],
	default_transaction_isolation => [ 'repeatable read', 'serializable' ],
	bytea_output => ['escape'],
	IntervalStyle => [qw(iso_8601 sql_standard postgres_verbose)],
	DateStyle => ['German'],
	extra_float_digits => [-15],
	client_encoding => [qw(LATIN1 SQL_ASCII SJIS)],
	client_min_messages => [qw(debug1 error)],
	standard_conforming_strings => ['off'],
	search_path => [ '', 'quorum' ]);

# The parameters of a URL for a kind of TLS.  Puts the files on the host.
sub tls
{
	my ($site, $plan, $mode) = @_;
	my ($host, $role, $n1) = (@$plan{qw(host role)}, $site->members);
	return "sslmode=$mode" if $mode !~ /^(?:verify|certificate)/;
	$host->write_file('/srv/ca.crt', $n1->read_file('/etc/pg_quorum/n1/tls/ca.crt'));
	return "sslmode=$mode&sslrootcert=/srv/ca.crt" if $mode ne 'certificate';

	$n1->pg_quorum('client-certificate', $role, '--out', "/srv/$role");
	$host->write_file("/srv/client.$_", $n1->read_file("/srv/$role/$role.$_")) for qw(crt key);
	chmod(oct(600), $host->path('/srv/client.key'));
	$_->sql("GRANT quorum_certificate TO $role") for $site->members;
	return
	  'sslmode=verify-full&sslrootcert=/srv/ca.crt&sslcert=/srv/client.crt&sslkey=/srv/client.key';
}

# Returns the settings as text.
sub make_role
{
	my ($dice, $plan, @servers) = @_;
	my %value = map { $_ => $dice->one_of(@{ $settings{$_} }) }
	  grep { $dice->chance(0.2) } sort keys %settings;
	$value{'quorum.prefix'} = $plan->{prefix} if $plan->{prefix};

	# PostgreSQL 19 has only one kind of strings
	delete $value{standard_conforming_strings}
	  if $value{standard_conforming_strings}
	  && $servers[0]->sql('SHOW server_version_num') >= 190_000;
	my @settings = map { "$_ = '$value{$_}'" } sort keys %value;
	$_->sql(
		"CREATE ROLE $plan->{role} LOGIN PASSWORD '${\ Fleet::Site::PASSWORD}' IN ROLE quorum_writer;"
		  . join('', map { "ALTER ROLE $plan->{role} SET $_;" } @settings))
	  for @servers;
	return @settings;
}

# Complete the arguments of Fleet::Worker->new, from host, driver, role, prefix and is_direct.  "needs" has the
# names of the hosts without which the worker is cut off, and "text" is for the log.
sub draw
{
	my ($site, $dice, %plan) = @_;
	($plan{way}, my $route) = split(
		/ /,
		$plan{is_direct} ? 'members direct' : $dice->weighted(
			'pool transaction' => 4,
			'members transaction' => 3,
			'pool direct' => 2,
			'members session' => 1,
			'members proxy' => 1));
	my $is_pooled = $route =~ /transaction|session/;
	my @servers = $route eq 'proxy' ? $site->proxy : $dice->shuffled($site->members);
	my @settings = make_role($dice, \%plan, @servers);
	splice(@servers, 1) if $plan{way} eq 'pool' || $dice->chance(0.1);

	my $mode =
		$route eq 'direct'
	  ? $dice->one_of(qw(allow prefer require verify-ca verify-full certificate))
	  : 'disable';
	my $tls = tls($site, \%plan, $mode);

	# or node-postgres verifies fully in each mode
	$tls = $mode eq 'allow' ? 'sslmode=no-verify' : "$tls&uselibpqcompat=true"
	  if $plan{driver} eq 'node';
	$plan{urls} = [
		map { "postgresql://$plan{role}:${\ Fleet::Site::PASSWORD}\@$_?$tls" }
		  map {
				$is_pooled
			  ? $site->host('pooler')->address
			  . ":${\ Fleet::Site::POOLER_PORT}/"
			  . $_->name
			  . "_$route"
			  : $_->address . ':'
			  . $_->port
			  . '/postgres'
		  } @servers
	];

	my @options = map { $dice->one_of(@$_) }
	  grep { $dice->chance(0.4) } Fleet::Worker::options(@plan{qw(host driver way)});
	return {
		%plan,
		env => { WORKER_OPTIONS => "@options" },
		needs => {
			map { $_ => 1 } $plan{host}->name,
			$is_pooled ? 'pooler' : (),
			@servers == 1 ? $servers[0]->name : ()
		},
		text => join('; ',
			"$plan{way}, $route, to " . join(' ', map { $_->name } @servers),
			"TLS $mode", "options: @options", @settings)
	};
}

1;
