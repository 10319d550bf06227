# Fleet::Forms - the ways in which one connection string can name several servers, besides a list.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Forms.pm

package Fleet::Forms;

use strict;
use warnings;

my $written = 0;

# node-postgres has no services, and its pools read no list from the variables.
sub of
{
	my ($driver, $way) = @_;
	return qw(name service variables) if $driver ne 'node';
	return $way eq 'pool' ? 'name' : qw(name variables);
}

# Prepare a host for a form.  $login has the user and the password, and $options is the query of a URL.
# Returns the URL, and the variables.
sub prepare
{
	my ($form, $host, $login, $options, @servers) = @_;
	my $name = 'servers' . ++$written;
	my $start = "postgresql://$login->{user}:$login->{password}\@";
	my $port = $servers[0]->port;
	my $addresses = join(',', map { $_->address } @servers);

	if ($form eq 'name')
	{
		# The name server would change their order.
		my $lines = join('', map { $_->address . " $name.test\n" } @servers);
		$host->write_file('/etc/hosts', $host->read_file('/etc/hosts') . $lines);
		return "$start$name.test:$port/postgres?$options";
	}
	if ($form eq 'service')
	{
		$host->write_file("/srv/$name.conf", "[$name]\nhost=$addresses\nport=$port\n");
		return ("$start/postgres?service=$name&$options", PGSERVICEFILE => "/srv/$name.conf");
	}

	my %option = map { split(/=/, $_, 2) } split(/&/, $options);
	my @moved = grep { /^ssl/ } keys %option;

	# With this option, node-postgres reads sslmode only from the URL.
	@moved = grep { $_ ne 'sslmode' } @moved if $option{uselibpqcompat};
	my %variable = (PGHOST => $addresses, PGPORT => $port);
	$variable{ 'PG' . uc } = delete $option{$_} for @moved;
	my $query = join('&', map { "$_=$option{$_}" } sort keys %option);
	return ("$start/postgres" . ($query && "?$query"), %variable);
}

1;
