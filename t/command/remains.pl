# Each part of a member goes missing.  No command takes that for a new machine, and
# the member works again when the part is back, or after "destroy".
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/remains.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($host, $other) = map { $bed->add($_) } qw(n1 n2);
my $folder = '/etc/pg_quorum/n1';

sub outcome { my ($where, @words) = @_; return join(' ', $where->run([ 'pg_quorum', @words ])) }
sub authority { return $host->read_file("$folder/tls/ca.key") }
sub value { return $host->must(q{pg_quorum psql -XAtc "SELECT quorum.get('a')"}) }

sub make_cluster
{
	my (@create) = @_;
	$host->pg_quorum(@create);
	$host->must(q{pg_quorum psql -XAtc "SELECT quorum.put('a', 'b')"});
	$host->pg_quorum('stop');
	return;
}

# As the mount point of a volume that is away, an empty folder stays.
sub without
{
	my ($part, $function) = @_;
	$host->must("mv $part /srv/away && mkdir $part");
	$function->();
	$host->must("rmdir $part && mv /srv/away $part");
	return;
}

my @parts = ('/var/lib/pg_quorum/n1', '/var/lib/pg_quorum/n1/data');
my @create = ('create', $host->own_options, '--if-needed');
make_cluster(@create);
my $authority = authority();
for my $part (@parts)
{
	without(
		$part,
		sub {
			like(outcome($host, @$_), qr/^1 .*is not complete.*Mount/s, "no $part: $_->[0]")
			  for \@create, ['start'], [qw(renew --authority --yes)];
			my $doctor = ($host->run('pg_quorum doctor --json'))[1];
			like(causes('cannot-start', $doctor)->{text}, qr/Mount.*replace n1/, 'the doctor');
		});
}
$host->pg_quorum(@create);
is(value(), 'b', "with all parts it has its data");
is(authority(), $authority, 'and its authority');

$host->pg_quorum('stop');
for my $part (@parts)
{
	$host->must("rm -r $part");
	$host->pg_quorum(qw(destroy --name n1 --yes --if-needed));
	make_cluster(@create);
	isnt(authority(), $authority, "\"destroy\" clears up after the loss of $part");
}
$host->pg_quorum(qw(destroy --yes));
is($host->must("find /etc/pg_quorum /etc/postgresql /var/lib -name '*n1' -o -name '.n1.*'"),
	'', "nothing is left");

# ---- A member comes with its folder

$host->must('mkdir -p /srv/volume/lost+found /srv/shop && chown postgres /srv/shop');
like(
	outcome($host, @create, qw(--data /srv/shop/n1)),
	qr/^1 .*other users than root/s,
	'its folder must be safe from other users');
make_cluster(@create, qw(--data /srv/volume));
isnt(($host->run("cat $folder/tls/ca.key", user => 'postgres'))[0],
	0, 'postgres cannot read its key');

$host->must('mv /srv/volume /srv/moved');
$host->pg_quorum(@create, qw(--data /srv/moved));
is(value(), 'b', 'its folder can move');

$host->must('pg_quorum stop && chown postgres /srv/moved');
like(outcome($host, 'start'), qr/^1 .*other users than root/s, 'but not to another user');
$host->must('chown root /srv/moved');
$host->must("mv /srv/moved /var/lib/pg_quorum/n1 && rm $folder && userdel pg_quorum");
$host->must('chown -R 4711 /var/lib/pg_quorum/n1/{data,tls}');
$host->must(causes('cannot-start', ($host->run('pg_quorum doctor --json'))[1])->{command});
is(value(), 'b', 'and outlasts a new installation of the machine');

# ---- No trace on the machine

my @second = ('create', $other->own_options, '--others');
like(
	outcome($other, @second, $host->address),
	qr/^1 .*a server runs at/s,
	'another machine has a member');
like(outcome($other, @second, 'nowhere.test'), qr/^1 .*does not answer/s, 'or cannot be asked');
$other->must(
	'cp /etc/fstab /srv; echo "LABEL=quorum /var/lib/pg_quorum/ ext4 nofail 0 2" >>/etc/fstab');
like(
	outcome($other, 'create', $other->own_options),
	qr/^1 .*is not mounted/s,
	'a volume is not mounted');
like(outcome($other, qw(doctor --name n2)), qr/^3 .*is not mounted/s, 'which the doctor sees too');
$other->must('sed -i /LABEL=quorum/d /etc/fstab');

# ---- A new disk for the data

my @join = (
	'pg_quorum', 'join', qw(--name n2 --address),
	$other->address, qw(--bin /srv/failing),
	$host->address);
$other->must('mkdir /srv/failing && cp -s '
	  . Hosts::Member::bin()
	  . '/* /srv/failing && ln -sf /bin/false /srv/failing/initdb');
like(
	join(' ', $other->run([ @join, '--learner' ], stdin => $host->token)),
	qr/^1 .*initdb" failed/s,
	'"join" fails after its admission');
like(
	outcome($other, qw(create --name n2 --if-needed --address), $other->address),
	qr/^1 .*begun by "pg_quorum join"/s,
	'and "create" does not take its place');
$other->must([ qw(ln -sf), Hosts::Member::bin() . '/initdb', '/srv/failing' ]);
$other->must([ @join, '--learner' ], stdin => $host->token);
$other->must('pg_quorum stop --yes && rm -r /var/lib/pg_quorum/n2/data');
like(
	join(' ', $other->run(\@join, stdin => 'a' x 43 . '.' . 'b' x 24)),
	qr/^1 .*is not complete/s,
	'a member without its data joins no other cluster');
like(
	join(' ', $other->run(\@join, stdin => $host->token)),
	qr/^1 .*another instance is member/s,
	'nor its own, while that counts on it');
$host->pg_quorum(qw(replace n2 --yes));
like($other->must(\@join, stdin => $host->token), qr/has joined/, 'but after "replace"');

done_testing();
