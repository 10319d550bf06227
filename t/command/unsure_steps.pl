# A step that may cost the majority does not go on without a yes, also if the member cannot be asked,
# or the shell has variables for another database.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/unsure_steps.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use LocalMembers;
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout 'eventually';

my $members = LocalMembers->new;
my $data = $members->home('n1') . '/n1/data';

sub server_pid { return (split(/\n/, slurp_file("$data/postmaster.pid")))[0] }

sub is_refused
{
	my ($line, $cause) = @_;
	my $before = server_pid();
	like($members->command(n1 => split(' ', $line)), qr/\A1: .*$cause/s, "$line is refused");
	return is(server_pid(), $before, 'and the server runs on');
}

{
	local @ENV{qw(PGHOSTADDR PGSERVICE PGSSLNEGOTIATION PGDATA PGTZ PGOPTIONS)} =
	  ('127.0.0.1', 'none', 'none', '/none', 'Asia/Tokyo', '-c default_transaction_read_only=on');
	like($members->create('n1'), qr/\A0: /, 'a member is made in a shell for another database');
	like($members->join_to($_, 'n1'), qr/\A0: /, "$_ joins in it") for qw(n2 n3);
}
unlike(slurp_file('/proc/' . server_pid() . '/environ'),
	qr/PGSERVICE|PGOPTIONS|PGTZ/, 'the server has none of its variables');

like($members->command(n3 => qw(stop --yes)), qr/\A0: /, 'one of three stops');
eventually('n1 knows that',
	sub { $members->sql(n1 => q{SELECT quorum.assess('stop')->>'reason'}) eq 'costs_majority' });
is_refused($_, 'no majority.*no terminal') for qw(stop renew);
{
	local $ENV{PGCHANNELBINDING} = 'require';
	is_refused('restart', 'no majority.*--force');
}

# The server refuses the command's sessions, and goes on voting.
my $rules = slurp_file("$data/pg_hba.conf");
unlink("$data/pg_hba.conf") or die "unlink: $!";
append_to_file("$data/pg_hba.conf", "local all all reject\n$rules");
kill('HUP', server_pid()) or die "kill: $!";
eventually('n1 refuses sessions', sub { $members->command(n1 => qw(psql -c SELECT)) =~ /rejects/ });
is_refused($_, 'does not tell whether the cluster can spare it.*rejects') for qw(stop restart);
like($members->command(n1 => qw(stop --yes)), qr/\A0: .*does not tell/, 'a yes stops it');
is($members->command(n1 => 'stop'), '0: ', 'a member that does not run needs none');

done_testing();
