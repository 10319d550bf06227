# Fleet::Links - slow and narrow links of the workers' hosts, and their firewalls.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Links.pm

package Fleet::Links;

use strict;
use warnings;
use Hosts::System 'must';

# Milliseconds by which a delay varies, and for which a narrow link queues a packet
use constant { JITTER => 5, QUEUE => 200 };

sub new
{
	my ($class, $ways) = @_;
	return bless { ways => $ways, hosts => {}, speed_up => {} }, $class;
}

# Packets take so many milliseconds in each direction.  Those that are under way are lost.
sub set_delay
{
	my ($self, $host, $milliseconds) = @_;
	my $speed_up = delete $self->{speed_up}{$host};
	return if !$milliseconds && !$speed_up;
	$self->{hosts}{$host} = $host;
	$self->{speed_up}{$host} = $self->{ways}->slow_down($host, 2 * ($milliseconds + JITTER) / 1000)
	  if $milliseconds;
	my $unblock = $self->{ways}->block(hosts => [$host]);
	$host->delay($milliseconds, JITTER);
	$unblock->();
	$speed_up->() if $speed_up;
	return;
}

# Limit the rate toward a host.  Returns the function that ends this, or nothing if the kernel cannot do it.
sub narrow
{
	my ($self, $host) = @_;
	my @link = ('dev', $host->cable, 'root');
	eval { must(qw(tc qdisc add), @link, qw(tbf rate 2mbit burst 32k latency), QUEUE . 'ms'); 1 }
	  or return;
	my $speed_up = $self->{ways}->slow_down($host, QUEUE / 1000);
	my $unblock = $self->{ways}->block(hosts => []);    # no way is closed, but packets are lost
	return sub { must(qw(tc qdisc delete), @link); $speed_up->(); $unblock->() };
}

# The host gets no answer from these members, and from all others it does.
sub hide
{
	my ($self, $host, @members) = @_;
	return if !@members && !delete $self->{has_firewall}{$host};
	$self->{hosts}{$host} = $host;
	$self->{has_firewall}{$host} = @members;
	my @rules = (
		'flush ruleset',
		'add table ip wall',
		'add chain ip wall in { type filter hook input priority 0; }',
		map { 'add rule ip wall in ip saddr ' . $_->address . ' drop' } @members);
	$host->must([qw(nft -f -)], stdin => join("\n", @rules, ''));
	return;
}

sub reset_all
{
	my ($self) = @_;
	for my $host (values %{ $self->{hosts} })
	{
		$self->hide($host);
		$self->set_delay($host, 0);
	}
	return;
}

1;
