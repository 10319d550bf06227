# Names with zero bytes.  Code that takes them for C strings copies too little, and then
# shows other memory of the process, or crashes.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/zero_bytes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Digest::SHA 'sha256';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Protobuf qw(field varint_field);
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('zero_bytes', members => 1)->start;

sub hex_of { return unpack('H*', $_[0]) }

# A user's lock, beside those of others
$cluster->sql(1, q{CREATE ROLE app IN ROLE quorum_writer;
	SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.user_add('app'), quorum.role_add('app'),
		quorum.user_grant_role('app', 'app'), quorum.role_grant_permission('app', 'readwrite', 'app/', prefix => true);
	SELECT quorum.acquire('other/' || i, 'a secret', '1 hour') FROM generate_series(1, 20) i;
	SELECT quorum.auth_enable()});
my $name = "app/\0" . 'x' x 1500;
my $shown = pack('H*', $cluster->sql(1, "SET ROLE app; SELECT quorum.session_lease('1h'), quorum.lock(decode('${\hex_of($name)}', 'hex')) \\gset
	SELECT encode(name, 'hex') FROM quorum.scan_locks() AS l(name)"));
ok($shown eq $name, 'the name of a lock is shown as it is');
is(index($shown, 'a secret'), -1, 'without values that the user may not read');

# A copy with one role
my ($digest, @chunks) = ("\0" x 32);
sub add_chunk
{
	push @chunks, "PGQC\001" . varint_field(1, 1) . varint_field(2, scalar @chunks) . $_[0];
	$digest = sha256($digest . $chunks[-1]);
	return;
}
$name = "r\0" . 'x' x 100;
add_chunk(field(3, varint_field(2, 1)));
add_chunk(field(4, field(2, 'r') . field(3, field(1, $name))));
add_chunk(field(7, field(3, $digest)));
$cluster->sql(1, 'SELECT quorum.import($$VALUES ' . join(', ', map { "(decode('${\hex_of($_)}', 'hex'))" } @chunks) . q{$$, 'bump', true, true)});
is($cluster->sql(1, 'SELECT name FROM quorum.roles AS r(name)'), '\x' . hex_of($name), 'so is the name of an imported role');

$cluster->stop;
done_testing();
