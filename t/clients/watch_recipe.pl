# The programs of docs/use/recipes/watch.md miss no event if their connection breaks within a
# revision, and read the keys again after a compaction.  t/clients/advised_setups.pl fails their member.
#
# Tier: all
# Needs: pools
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/watch_recipe.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Advice::Commands qw(DRIVERS watch_command);
use ClientPrograms 'missing';
use PostgreSQL::Test::Utils;
use Programs qw(output prints start stop_all);
use QuorumCluster;
use Test::More;

my $reason = missing('clients/pools');
plan(skip_all => $reason) if $reason;

my $cluster = QuorumCluster->new('watch_recipe', members => 1)->start;
sub sql { my ($sql) = @_; return $cluster->sql(1, $sql) }
sql("CREATE ROLE app LOGIN IN ROLE quorum_writer; SELECT quorum.put('app/first', 'old')");

# Each program has a relay, which passes whole messages.  It breaks its first connection just after
# the notification for the key "app/cut", and becomes silent for good in that of "app/hang".
my $RELAY = <<'PYTHON';
import asyncio, sys

pending = {b"app/cut", b"app/hang"}

async def upward(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
    writer.close()

async def serve(from_client, to_client):
    from_server, to_server = await asyncio.open_connection("127.0.0.1", sys.argv[1])
    task = asyncio.create_task(upward(from_client, to_server))
    try:
        while True:
            head = await from_server.readexactly(5)
            body = await from_server.readexactly(int.from_bytes(head[1:], "big") - 4)
            key = next((key for key in pending if head[:1] == b"A" and key in body), None)
            pending.discard(key)
            if key == b"app/hang":
                await task
                break
            to_client.write(head + body)
            if key == b"app/cut":
                break
    except (asyncio.IncompleteReadError, ConnectionError):
        pass
    to_client.close()
    to_server.close()

async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    print("port", server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()

asyncio.run(main())
PYTHON

sub start_watch
{
	my ($driver) = @_;
	my $relay = start('/usr/bin/python3', '-c', $RELAY, $cluster->port(1));
	my $port = $cluster->wait_until('the relay', sub { (output($relay) =~ /^port (\d+)\n/)[0] });
	my $url = "postgresql://127.0.0.1:$port/postgres?user=app&sslmode=disable";
	my %urls = (
		libpq => "$url&gssencmode=disable",
		jdbc => "jdbc:$url&socketTimeout=5",
		'node-postgres' => "$url&query_timeout=5000");
	local $ENV{QUORUM} = $urls{$driver} // $url;
	return start(watch_command($driver));
}

my %watches = map { ($_ => start_watch($_)) } DRIVERS;

sub all_print
{
	my ($pattern, $name, @drivers) = @_;
	prints($watches{$_}, $pattern, "$_: $name") for @drivers ? @drivers : DRIVERS;
	return;
}

all_print(qr{^KEYS .*app/first.*old}m, 'it reads the keys');
sql("SELECT quorum.delete('app/first')");
all_print(qr{^DELETE "?app/first}m, 'it gets a deletion');

sql("SELECT quorum.txn(NULL, ARRAY[quorum.op_put('app/cut', '1'), quorum.op_put('app/rest', '2')], NULL)"
);
all_print(qr{^PUT "?app/cut.*^PUT "?app/cut.*^PUT "?app/rest}ms, 'it repeats a broken revision');

sql('ALTER ROLE app NOLOGIN');
sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'app'");
sql("SELECT quorum.put('app/unseen', '$_')") for qw(earlier later);
sql('SELECT quorum.compact(quorum.revision())');
sql('ALTER ROLE app LOGIN');
all_print(qr{^KEYS .*app/unseen.*later}m, 'it reads the keys again after a compaction');
sql("SELECT quorum.put('app/next', '3')");
all_print(qr{^PUT "?app/next}m, 'and goes on from there');

# The relay's kernel answers the keepalives of libpq.
sql("SELECT quorum.put('app/hang', '4')");
all_print(qr{^PUT "?app/hang}m, 'it leaves a server that hangs', grep { $_ ne 'libpq' } DRIVERS);

stop_all();
$cluster->stop;
done_testing();
