# Names with zero bytes.  Code that takes them for C strings copies too little, and then
# shows other memory of the process, or crashes.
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

# Fields of protocol buffers, shorter than 128 bytes
sub number { my ($field, $value) = @_; return pack('CC', $field << 3, $value) }
sub bytes { my ($field, $value) = @_; return pack('C C/a', $field << 3 | 2, $value) }

# A copy with one role
my ($digest, @chunks) = ("\0" x 32);
sub add_chunk
{
	push @chunks, "PGQC\001" . number(1, 1) . number(2, scalar @chunks) . $_[0];
	$digest = sha256($digest . $chunks[-1]);
	return;
}
$name = "r\0" . 'x' x 100;
add_chunk(bytes(3, number(2, 1)));
add_chunk(bytes(4, bytes(2, 'r') . bytes(3, bytes(1, $name))));
add_chunk(bytes(7, bytes(3, $digest)));
$cluster->sql(1, 'SELECT quorum.import($$VALUES ' . join(', ', map { "(decode('${\hex_of($_)}', 'hex'))" } @chunks) . q{$$, 'bump', true)});
is($cluster->sql(1, 'SELECT name FROM quorum.roles AS r(name)'), '\x' . hex_of($name), 'so is the name of an imported role');

$cluster->stop;
done_testing();
