# Operator::Access - clients with certificates, and whether they get in.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Access.pm

package Operator::Access;

use strict;
use warnings;

# Give a role its certificate.
sub equip
{
	my ($world, $machine, $role) = @_;
	$machine->host->run("pg_quorum client-certificate $role --out $world->{files}/$role");
	push(@{ $world->{roles} }, $role);
	return;
}

# The interfaces of a machine through which the role can read.  The client does not check the
# server, whose address and authority may have changed.
sub ways_in
{
	my ($world, $machine, $role) = @_;
	my ($files, $address) = ("$world->{files}/$role/$role", $machine->address);
	my %try = (
		'SQL' => [
			qw(psql -Xw -c),
			q{SELECT quorum.get('k/1')},
			"host=$address port=5440 dbname=postgres user=$role sslmode=require sslcert=$files.crt sslkey=$files.key"
		],
		"etcd's API" => [
			qw(curl --fail --insecure --data {"key":"YQ=="} --cert), "$files.crt",
			'--key', "$files.key",
			"https://$address:2379/v3/kv/range"
		]);
	return grep { ($machine->host->run($try{$_}, timeout => 30))[0] == 0 } sort keys %try;
}

# Who is dropped is out, on each member that serves.
sub check_dropped
{
	my ($world) = @_;
	for my $machine ($world->serving)
	{
		for my $role ($world->ledger->dropped($machine->cluster))
		{
			my @ways;
			next if $world->eventually(sub { !(@ways = ways_in($world, $machine, $role)) });
			$world->violation('dropped',
					"the dropped role $role reads on "
				  . $machine->name
				  . ' through '
				  . join(' and ', @ways));
			$world->ledger->readmit($machine->cluster, $role);
		}
	}
	return;
}

1;
