# Fleet::Surroundings - draws how a worker reaches the cluster, its role, and the options of its driver.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Surroundings.pm

package Fleet::Surroundings;

use strict;
use warnings;
use Fleet::Forms;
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
	for my $role ($plan->{role}, $plan->{twin_role} // ())
	{
		$_->sql(
			"CREATE ROLE $role LOGIN PASSWORD '${\ Fleet::Site::PASSWORD}' IN ROLE quorum_writer;"
			  . join('', map { "ALTER ROLE $role SET $_;" } @settings))
		  for @servers;
	}
	return @settings;
}

# The options of a connection string that "pg_quorum role" advises, as far as each driver knows them
my %patience = (
	psycopg => '&connect_timeout=5&tcp_user_timeout=5000&keepalives_idle=2&keepalives_interval=1',
	go => '&connect_timeout=5');

sub urls
{
	my ($site, $dice, $plan, $tls, @servers) = @_;
	my $login = "postgresql://$plan->{role}:${\ Fleet::Site::PASSWORD}";
	my $pooler = $site->host('pooler')->address . ":${\ Fleet::Site::POOLER_PORT}";
	return map { "$login\@$pooler/" . $_->name . "_$plan->{route}?$tls" } @servers
	  if $plan->{twin_role};

	my @addresses = map { $_->address . ':' . $_->port } @servers;
	return map { "$login\@$_/postgres?$tls" } @addresses if $plan->{way} eq 'members';
	my $patience = $dice->chance(0.5) ? $patience{ $plan->{driver} } // '' : '';
	return "$login\@" . join(',', @addresses) . "/postgres?$tls$patience";
}

# The form of the connection string.  The certificates lack a name that all members share.
sub form
{
	my ($dice, $plan, $mode) = @_;
	return 'list' if $plan->{route} ne 'direct' || $dice->chance(0.4);
	my @forms = Fleet::Forms::of(@$plan{qw(driver way)});
	@forms = grep { $_ ne 'name' } @forms if $mode =~ /verify-full|certificate/;
	return @forms ? $dice->one_of(@forms) : 'list';
}

sub options
{
	my ($dice, $plan) = @_;
	my @options;
	for my $group (Fleet::Worker::options(@$plan{qw(host driver way)}))
	{
		my $is_filled = grep({ $_ eq 'filled' } @$group) && $dice->chance(0.6);
		push @options, $is_filled ? 'filled' : $dice->chance(0.4) ? $dice->one_of(@$group) : ();
	}
	return @options;
}

# How many of the members the application names.  A pool of node-postgres has only one host name.
sub given_members
{
	my ($dice, $plan) = @_;
	return $dice->weighted(3 => 6, 2 => 1, 1 => $plan->{is_direct} ? 3 : 1)
	  if $plan->{way} eq 'members';
	my $can_name_all = $plan->{driver} ne 'node' || $plan->{form} eq 'name';
	return $plan->{route} eq 'direct' && $can_name_all && $dice->chance(0.8) ? 3 : 1;
}

# Complete the arguments of Fleet::Worker->new, from host, driver, role, prefix and is_direct.  It adds:
#
#   form               that of its connection string: "list", or one of Fleet::Forms
#   list               the URLs of the same servers in the form "list"
#   given, hidden      the number of the servers that it is given; the members that a firewall hides from it
#   delay              the milliseconds of its link
#   needs              the names of the hosts without which it is cut off
#   reaches, via       the names of the members that it was given or can learn, and of the hosts in between
#   keeps_connection   nothing but a fault makes it log in again
#   text               for the log
sub draw
{
	my ($site, $dice, %plan) = @_;
	@plan{qw(way route)} = split(
		/ /,
		$plan{is_direct} ? 'members direct' : $dice->weighted(
			'pool transaction' => 2,
			'members transaction' => 2,
			'pool direct' => 4,
			'pool proxy' => 3,
			'members session' => 1,
			'members proxy' => 2));
	my $route = $plan{route};
	$plan{twin_role} = "$plan{role}_twin" if $route =~ /transaction|session/;
	$plan{via} = [ $plan{twin_role} ? 'pooler' : $route eq 'proxy' ? 'proxy' : () ];
	my @servers = $route eq 'proxy' ? $site->proxy : $dice->shuffled($site->members);
	my @settings = make_role($dice, \%plan, @servers);
	my $mode =
		$route eq 'direct'
	  ? $dice->one_of(qw(allow prefer require verify-ca verify-full certificate))
	  : 'disable';
	$plan{form} = form($dice, \%plan, $mode);
	my @unnamed = $route eq 'proxy' ? () : splice(@servers, given_members($dice, \%plan));
	my @hidden = $route eq 'direct' && $dice->chance(0.6) ? @unnamed : ();
	my $tls = tls($site, \%plan, $mode);

	# or node-postgres verifies fully in each mode
	$tls = $mode eq 'allow' ? 'sslmode=no-verify' : "$tls&uselibpqcompat=true"
	  if $plan{driver} eq 'node';
	my @options = options($dice, \%plan);
	my $learns = $plan{is_direct} && !@hidden && !grep { $_ eq 'nolearn' } @options;
	my $delay = $dice->chance(0.1) ? 20 : 0;
	my @list = urls($site, $dice, \%plan, $tls, @servers);
	my $login = { user => $plan{role}, password => Fleet::Site::PASSWORD };
	my ($url, %variables) =
	  $plan{form} eq 'list'
	  ? ()
	  : Fleet::Forms::prepare($plan{form}, $plan{host}, $login, $tls, @servers);
	return {
		%plan,
		urls => [ $url // @list ],
		env => { %variables, WORKER_OPTIONS => "@options" },
		list => \@list,
		given => scalar @servers,
		hidden => \@hidden,
		delay => $delay,
		needs => {
			map { $_ => 1 } $plan{host}->name,
			@{ $plan{via} },
			@servers == 1 ? $servers[0]->name : ()
		},
		reaches => [ map { $_->name } $learns || $route eq 'proxy' ? $site->members : @servers ],
		keeps_connection => $plan{is_direct} && "@settings" !~ /idle_session_timeout/,
		text => join('; ',
			"$plan{way}, $route, to " . join(' ', map { $_->name } @servers),
			@hidden ? 'a firewall hides the others' : (),
			$delay ? "a link of $delay ms" : (),
			"by $plan{form}",
			"TLS $mode",
			"options: @options",
			@settings)
	};
}

1;
