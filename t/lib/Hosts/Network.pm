# Hosts::Network - the bridge between the hosts, and what goes wrong on it.
#
# The faults are rules of nftables on the bridge, so a host learns nothing of
# them; only bar() has its rules on a host.  They do not touch the traffic of the
# test's own process, nor ARP.  Where a method takes a host, it also takes a list
# of them: [$n2, $n3].
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Network.pm

package Hosts::Network;

use strict;
use warnings;
use Carp;
use Hosts::System qw(must write_file);

# The last part of the addresses of the test itself and of the name server.
use constant GATEWAY => 254;

my %packets = (
	all => [''],
	new => ['tcp flags & (syn | ack) == syn'],
	data => [ 'tcp flags & psh != 0', 'meta l4proto tcp meta length > 200' ],
	large => ['meta length > 1000']);

sub ipv4 { my ($number) = @_; return "10.77.0.$number" }
sub ipv6 { my ($number) = @_; return "fd77::$number" }

sub start_network
{
	my ($self) = @_;
	must('sh', '-ec', <<'SHELL', '-', ipv4(GATEWAY), ipv6(GATEWAY));
ip link set lo up
ip link add name lan address 02:77:00:00:00:fe type bridge mcast_snooping 0
ip address add "$1/24" dev lan
ip address add "$2/64" dev lan nodad
ip link set lan up
SHELL
	$self->heal;
	return;
}

# Execute commands of nft, all or none.
sub nft
{
	my ($self, @commands) = @_;
	write_file("$self->{folder}/rules", join("\n", @commands, ''));
	must('nft', '-f', "$self->{folder}/rules");
	return;
}

sub list { my ($hosts) = @_; return ref $hosts eq 'ARRAY' ? @$hosts : $hosts }

sub rule
{
	my ($from, $to, $what) = @_;
	my ($senders, $receivers) = map {
		join(', ', map { $_->mac } list($_))
	} $from, $to;
	return "add rule bridge faults pass ether saddr { $senders } ether daddr { $receivers } $what";
}

sub others
{
	my ($self, $hosts) = @_;
	return [
		grep {
			my $host = $_;
			!grep { $_ == $host } list($hosts)
		} $self->hosts
	];
}

# Drop packets in one direction.
#
#   only => 'new'     those that open a connection
#           'data'    those after TCP's handshake
#           'large'   those of more than 1000 bytes
#   port => N         only of connections to this port
#   percent => N      only this share, at random
sub drop
{
	my ($self, $from, $to, %args) = @_;
	my $kinds = $packets{ $args{only} // 'all' } or croak "unknown kind of packets \"$args{only}\"";
	my @ports = $args{port} ? ("tcp dport $args{port}", "tcp sport $args{port}") : ('');
	my $share = $args{percent} ? 'numgen random mod 10000 < ' . int(100 * $args{percent}) : '';
	for my $port (@ports)
	{
		$self->nft(map { rule($from, $to, "$port $_ $share drop") } @$kinds);
	}
	return;
}

# The same in both directions.
sub partition
{
	my ($self, $one, $other, %args) = @_;
	$self->drop($one, $other, %args);
	$self->drop($other, $one, %args);
	return;
}

# The same between these hosts and all others that exist now.
sub isolate
{
	my ($self, $hosts, %args) = @_;
	return $self->partition($hosts, $self->others($hosts), %args);
}

# Put a firewall between these hosts and the others.  It forgets a connection that
# is idle for so many seconds, and then drops its packets.  It knows a connection
# that exists already from its next packet on.
sub forget_idle
{
	my ($self, $hosts, $seconds) = @_;
	my $name = 'wall' . ++$self->{walls};
	my $key = 'ether saddr . ether daddr . tcp sport . tcp dport';
	my $others = $self->others($hosts);
	$self->nft(
		"add set bridge faults ${name}_seen { typeof $key; flags dynamic; size 65535; }",
		"add set bridge faults ${name}_active { typeof $key; flags dynamic, timeout; timeout ${seconds}s; size 65535; }",
		"add chain bridge faults $name",
		"add rule bridge faults $name tcp flags & syn == 0 $key \@${name}_seen $key != \@${name}_active drop",
		"add rule bridge faults $name update \@${name}_active { $key } add \@${name}_seen { $key }",
		rule($hosts, $others, "meta l4proto tcp jump $name"),
		rule($others, $hosts, "meta l4proto tcp jump $name"));
	return;
}

# Drop all packets of the connections that exist now between these hosts.  New ones work.
sub forget_connections
{
	my ($self, $hosts) = @_;
	my $name = 'wall' . ++$self->{walls};
	my $key = 'ether saddr . ether daddr . tcp sport . tcp dport';
	$self->nft(
		"add set bridge faults ${name}_new { typeof $key; flags dynamic; size 65535; }",
		rule($hosts, $hosts, "tcp flags & syn != 0 add \@${name}_new { $key }"),
		rule($hosts, $hosts, "$key != \@${name}_new drop"));
	return;
}

# One host cannot dial a port of the other, and such connections that exist carry nothing more.
# Those that the other dials work.  $how is 'drop' or 'reject'.  The rule is in the other's own
# firewall, because not every kernel can reject on a bridge.
sub bar
{
	my ($self, $from, $to, $port, $how) = @_;
	my $verdict = { drop => 'drop', reject => 'reject with tcp reset' }->{$how}
	  or croak "unknown way to bar a host \"$how\"";
	my $macs = join(', ', map { $_->mac } list($from));
	my @addresses = map { $_->addresses } list($from);
	for my $host (list($to))
	{
		$self->{firewalls}{ $host->name } = $host;
		$host->nft(
			'add table inet bars',
			'add chain inet bars in { type filter hook input priority 0; }',
			'add chain inet bars out { type filter hook output priority 0; }',
			"add rule inet bars in ether saddr { $macs } tcp dport $port $verdict",
			map {
				my $family = /:/ ? 'ip6' : 'ip';
				"add rule inet bars out $family daddr $_ tcp sport $port tcp flags & rst == 0 $verdict"
			} @addresses);
	}
	return;
}

# End all drops and firewalls.
sub heal
{
	my ($self) = @_;
	$_->nft('add table inet bars', 'delete table inet bars')
	  for grep { $_->is_on } values %{ delete $self->{firewalls} // {} };
	$self->nft(
		'add table bridge faults',
		'delete table bridge faults',
		'add table bridge faults',
		'add chain bridge faults pass { type filter hook forward priority 0; }',
		# a delayed packet crosses two bridges
		'add rule bridge faults pass iifname "near*" accept',
		'add rule bridge faults pass oifname "near*" accept',
		'add rule bridge faults pass ether type arp accept',
		'add rule bridge faults pass icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept'
	);
	return;
}

1;
