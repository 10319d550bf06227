# Hosts::Names - the name server of the hosts.
#
# It knows the names below "test", and at first NAME.test for each host.  The
# test's own process has them in its /etc/hosts, also while the server is silent.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Names.pm

package Hosts::Names;

use strict;
use warnings;
use Carp;
use Hosts::Job;
use Hosts::System qw(must write_file);
use Timeout 'wait_until';

sub start_name_server
{
	my ($self) = @_;
	$self->{names} = { localhost => [ '127.0.0.1', '::1' ] };
	$self->write_names;
	write_file("$self->{folder}/resolv.conf", "nameserver 127.0.0.1\n");
	must(qw(mount --bind), "$self->{folder}/names", '/etc/hosts');
	must(qw(mount --bind), "$self->{folder}/resolv.conf", '/etc/resolv.conf')
	  if -e '/etc/resolv.conf';
	return $self->services;
}

# From now on there are these SRV records, each as [NAME, HOST, PORT].  The server reads them only at its start.
sub services
{
	my ($self, @records) = @_;
	$self->{name_server}->stop if $self->{name_server};
	$self->{name_reads} = 0;
	$self->{name_server} = Hosts::Job->new(
		[
			qw(dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/test/ --log-facility=-),
			"--addn-hosts=$self->{folder}/names",
			map { '--srv-host=' . join(',', @$_) } @records
		],
		merge => 1);
	$self->await_names;
	return;
}

sub write_names
{
	my ($self) = @_;
	my $lines = '';
	for my $name (sort keys %{ $self->{names} })
	{
		$lines .= "$_ $name\n" for @{ $self->{names}{$name} };
	}
	write_file("$self->{folder}/names", $lines);
	return;
}

# Until the server has read its file once more.
sub await_names
{
	my ($self) = @_;
	my $wanted = ++$self->{name_reads};
	wait_until('the reload of the name server',
		sub { (() = $self->{name_server}->output =~ /read \S+\/names/g) >= $wanted }, 60)
	  or croak 'the name server does not work: ' . $self->{name_server}->output;
	return;
}

# From now on the name has these addresses; without any, it does not exist.
sub name
{
	my ($self, $name, @addresses) = @_;
	$self->{names}{$name} = \@addresses;
	$self->write_names;
	$self->{name_server}->signal('HUP');
	$self->await_names;
	return;
}

# The server gets no questions any more, or gets them again.
#
#   from     only those of this host are lost
#   reject   who asks learns of that at once
sub silence_names
{
	my ($self, %args) = @_;
	my $sender = $args{from} ? 'ether saddr ' . $args{from}->mac : '';
	my $verdict = $args{reject} ? 'reject' : 'drop';
	$self->nft(
		'add table inet names',
		'add chain inet names questions { type filter hook input priority 0; }',
		"add rule inet names questions $sender meta l4proto { tcp, udp } th dport 53 $verdict");
	return;
}

sub answer_names
{
	my ($self) = @_;
	$self->nft('add table inet names', 'delete table inet names');
	return;
}

1;
