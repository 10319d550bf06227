# Bench::OnHosts::RemoteClients - etcd's generator on a host of its own, with TLS.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/RemoteClients.pm

package Bench::OnHosts::RemoteClients;

use strict;
use warnings;
use Bench::Common 'in_turn';
use Bench::EtcdGenerator;
use Bench::Report;
use Certificates 'certificate_command';

use constant { PORT => 2389, ROUNDS => 5, CLIENTS => 200, REQUESTS => 20_000 };

sub measure
{
	my ($client, $side, $program) = @_;
	my (undef, $leader) = $side->settle;

	# The generator needs some authority to use TLS.  Verifying would concern only the handshakes.
	my $output = $client->must(
		[
			$program,
			qw(put --val-size 256 --insecure-skip-tls-verify --cacert /srv/any.crt),
			'--endpoints',
			'https://' . $leader->address . ':' . PORT,
			Bench::EtcdGenerator::KEYS,
			Bench::EtcdGenerator::load(CLIENTS, REQUESTS)
		]);
	return { Bench::EtcdGenerator::parse($output) };
}

sub puts
{
	my ($bed, $sides, %option) = @_;
	die "etcd's load generator could not be built; it needs Go\n" if !-x $option{benchmark};
	my $client = $bed->add('client');
	$client->must(certificate_command('/srv/any'));
	my $row = { title => 'puts with TLS from another host', clients => CLIENTS };
	$_->serve_tls(PORT) for @$sides;
	for my $round (1 .. ROUNDS)
	{
		for my $side (in_turn($round, @$sides))
		{
			my ($product) = split(' ', $side->name);
			push @{ $row->{results}{$product} }, measure($client, $side, $option{benchmark});
		}
	}
	print Bench::Report::with_spread('etcd', $_, $row) for qw(ops p99);
	return;
}

1;
