# Under "pg_quorum etcd", a lone writer raises the alarm NOSPACE as in etcd.  One beside others does not.
#
# Tier: ci
# Needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/lone_filler.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use EtcdMembers;
use Grpc qw(b64 key_of);
use Test::More;
use Timeout 'eventually';

my $cluster = EtcdMembers->new('etcd', 0);
my $member = $cluster->enrol(state => 'new');
$cluster->use_pg_quorum;
$cluster->start($member, qw(--quota-backend-bytes=4000000 --election-timeout=50000));
$cluster->await_ready($member);
my $grpc = Grpc->new($member->{client} =~ s{.*/}{}r);

sub fill
{
	for (1 .. 100)
	{
		my $answer = $grpc->refusal('KV/Put', key_of('key', value => b64('x' x 100_000)));
		return $answer if $answer ne '0 ';
	}
	return 'no refusal';
}

like(fill(), qr/\A8 etcdserver: mvcc: database space exceeded/, 'a lone writer fills the store');
my ($alarm) = @{ $grpc->done('Maintenance/Alarm')->{alarms} };
is($alarm->{alarm}, 'NOSPACE', 'and raises the alarm');

my $revision = $grpc->done('KV/Range', key_of('none'))->{header}{revision};
$grpc->done('KV/Compact', { revision => $revision, physical => \1 });
eventually(
	'after a compaction, another one writes',
	sub {
		$grpc->done('Maintenance/Alarm', { %$alarm, action => 'DEACTIVATE' });
		return $grpc->refusal('KV/Put', key_of('other/a')) eq '0 ';
	});

like(fill(), qr/\A8 etcdserver: mvcc: database space exceeded/, 'the first gets the same error');
is($grpc->done('Maintenance/Alarm')->{alarms}, undef, 'without an alarm');
is($grpc->refusal('KV/Put', key_of('other/a')), '0 ', 'and the other goes on');

done_testing();
