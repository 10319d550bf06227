# Hosts::Wire - a long wire between a host and the network.
#
# It uses wirefilter, because not every kernel has netem:
#
#   host -- bridge wireN -- tap nearN -- vde_switch -- wirefilter -- tap farN -- bridge lan
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Wire.pm

package Hosts::Wire;

use strict;
use warnings;
use Carp;
use Hosts::Job;
use Hosts::System qw(must read_file);
use Timeout 'wait_until';

# Each packet takes so many milliseconds, give or take the jitter, in each direction.
sub new
{
	my ($class, $folder, $id, $milliseconds, $jitter) = @_;
	my $self = bless { id => $id }, $class;
	my $socket = "$folder/wire$id";
	must('sh', '-ec', <<'SHELL', '-', $id, $socket);
rm -rf "$2"
ip link add name "wire$1" up type bridge mcast_snooping 0
ip tuntap add "near$1" mode tap
ip tuntap add "far$1" mode tap
ip link set "near$1" master "wire$1" up
ip link set "far$1" master lan up
SHELL
	$self->{switch} =
	  Hosts::Job->new([ qw(vde_switch --hub --tap), "near$id", '--sock', $socket ], merge => 1);
	wait_until('the start of vde_switch', sub { -S "$socket/ctl" }, 60)
	  or croak 'vde_switch did not start: ' . $self->{switch}->output;
	$self->{filter} =
	  Hosts::Job->new([ 'wirefilter', '-v', "$socket:tap://far$id", '-d', "$milliseconds+$jitter" ],
		merge => 1);
	wait_until(
		'the ports of the bridge',
		sub { (() = must(qw(bridge link show)) =~ /\b(?:near|far)$id:.* state forwarding/g) == 2 },
		60) or croak 'wirefilter did not start: ' . $self->{filter}->output;
	return $self;
}

sub bridge { my ($self) = @_; return "wire$self->{id}" }

sub remove
{
	my ($self) = @_;
	$_->stop('KILL') for @{$self}{qw(filter switch)};
	must(qw(ip link delete), "$_$self->{id}") for qw(near far wire);
	return;
}

1;
