# "pg_quorum renew --address" moves a member to another address, and the doctor notices one
# that has not moved yet.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_move.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add($_) } qw(n1 n2 n3);

sub command
{
	my ($host, @arguments) = @_;
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ]);
	return "$status: $errors$output";
}

sub typed
{
	my ($host, $line) = @_;
	return join(': ',
		$host->run([ qw(script -qec), "exec pg_quorum $line", '/dev/null' ], stdin => "no\n"));
}

sub move
{
	my ($host, @options) = @_;
	return command($host, 'renew', '--address', $host->address, @options);
}

sub has_moved
{
	my ($host, $what) = @_;
	my $query = "SELECT quorum.get('a'); SELECT conninfo FROM quorum.members WHERE is_self";
	is($bed->wait_until('a read', sub { $host->try_sql($query) }),
		"before\nhost=" . $host->address . ' port=5440', $what);
	return;
}

sub serves
{
	my ($host) = @_;
	my @curl = (
		qw(curl -sf --noproxy * --cacert /etc/pg_quorum/n1/tls/ca.crt),
		'https://' . $host->address . ':2379/version');
	return $bed->wait_until('the gateway', sub { ($n1->run(\@curl))[0] == 0 });
}

# The record of a founder follows a setting, which a move changes.
$n1->create;
$n2->join_cluster($n1);
like(
	command($n1, qw(move --yes --address 10.77.0.200)),
	qr/^0: .*move --address \Q${\ $n1->address}"/s,
	'a founder knows its way back');
$_->pg_quorum(qw(destroy --yes)) for $n2, $n1;

# A cluster of one, whose gateway listens on the address
$n1->create('--client-url', 'https://' . $n1->address . ':2379,http://127.0.0.1:2379');
$n1->append_conf("pg_quorum.advertise_client_urls = 'https://" . $n1->address . ":2379'");
$n1->sql("SELECT quorum.put('a', 'before')");
$n1->must('mkdir -m 1777 /srv/all && mkfifo /srv/all/backup && chown postgres /srv/all/backup');
like(
	command($n1, qw(backup /srv/all/backup)),
	qr/^1: .*belongs to another user/,
	'no backup goes into a pipe that anybody may have made');
my $old = $n1->address;
my $new = $n1->new_address;
like(
	command($n1, 'doctor'),
	qr/^1: .*does not have the member's address.*move --address \Q$new\E\n.*listen_client_urls" names \Q$old\E/s,
	'the doctor notices a lost address');
like(move($n1), qr/^0: Member "n1" has moved/, 'the only member moves');
has_moved($n1, 'with its data');
is( $n1->sql(
		'SHOW pg_quorum.initial_cluster; SHOW pg_quorum.listen_client_urls; SHOW pg_quorum.advertise_client_urls'
	),
	"n1=host=$new port=5440\nhttps://$new:2379,http://127.0.0.1:2379\nhttps://$new:2379",
	'and its settings');
my $verify =
  "openssl s_client -verify_return_error -CAfile /etc/pg_quorum/n1/tls/ca.crt -verify_ip $new -connect $new:2379";
ok( $bed->wait_until('the gateway', sub { ($n1->run($verify))[0] == 0 }),
	'its gateway is there, with a certificate for the address');

# The gateway takes no name.
for my $step (
	[ dns_name => 'the same' ],
	$ENV{PGQ_SOAK} ? [ dns_name => 'a new' ] : (),
	[ address => 'a new' ])
{
	my ($kind, $which) = @$step;
	$n1->new_address if $which eq 'a new';
	like(
		command($n1, qw(renew --address), $n1->$kind),
		qr/^0: Member "n1" has moved/,
		"a move by $kind, with $which IP address");
	is( $n1->sql('SHOW pg_quorum.listen_client_urls'),
		'https://' . $n1->address . ':2379,http://127.0.0.1:2379',
		'the gateway has that');
}

$n2->join_cluster($n1);
like(
	command($n2, qw(renew --address 10.77.0.200)),
	qr/^1: .*no majority without this member/s,
	'one of two does not move to where nobody is');
like(
	command($n2, qw(renew --address 10.77.0.40 --yes)),
	qr/^0: .*is set up for/s,
	'unless that is confirmed');
$n2->{number} = 40;
$n2->set_addresses;
has_moved($n2, 'the two go on when the machine has followed');
$n3->join_cluster($n1, '--client-url', 'https://' . $n3->address . ':2379', '--anonymous');
like(
	command($n3, qw(move --yes --address), $n2->address),
	qr/^1: .*address of member "n2"; this one has not moved/s,
	"another member's address is refused");

$n1->new_address;
$bed->wait_until('no leader', sub { $n1->sql('SELECT leader IS NULL FROM quorum.status') eq 't' });
like(
	command($n1, 'doctor'),
	qr/^2: .*does not have the member's address.*has no leader/s,
	'the doctor notices a member that is cut off');
like(move($n1), qr/^0: Member "n1" has moved/, 'the first member moves after its machine');
has_moved($n1, 'another member has changed its record');
is(move($n1), '0: ', 'that can be repeated');

# n1 has just been restarted, and may have no leader yet.
$n1->sql(
	"SET pg_quorum.request_timeout = '2min'; SELECT quorum.member_update('n2', 'host=10.77.0.50 port=5440')"
);
$n2->pg_quorum(qw(stop --yes));
$n2->{number} = 50;
$n2->set_addresses;
like(move($n2), qr/^0: Member "n2" has moved/, 'a stopped member moves after member_update()');
has_moved($n2, 'and takes part');

like(
	command($n3, qw(renew --address 10.77.0.200)),
	qr/^0: (?!.*(?:has moved|not served)).*does not have the address 10.77.0.200.*move --address \Q${\ $n3->address}"/s,
	'an address that the machine lacks gets a warning, and the way back');
is($n3->sql("SELECT quorum.get('a')"), 'before', 'the member works on at its former address');
ok(serves($n3), 'so does its gateway');
like(command($n3, qw(renew --address 10.77.0.100)), qr/^0: .*is set up for/s,
	'it can be corrected');
$n3->{number} = 100;
$n3->set_addresses;
has_moved($n3, 'a member moves before its machine');
ok(serves($n3), 'its gateway follows');
ok($bed->wait_until('one socket', sub { $n3->must('ss -Hltn sport = 2379') !~ /\n/ }),
	'and gives the former address up');
$bed->wait_until('all links', sub { $n3->sql("SELECT quorum.diagnose()->>'survives'") eq '1' });
ok( $bed->wait_until(
		'a clean report',
		sub { command($n3, 'doctor') =~ /^0: The cluster works, and survives/ }),
	'the doctor finds no fault');

like(
	(   $n1->psql(
			"SELECT quorum_move.announce(id, 'host=10.77.0.200') FROM quorum.members WHERE is_self")
	)[2],
	qr/still answers at its old address/,
	'the record of a member that is heard is not changed for another machine');

# With one of three down
$n1->pg_quorum(qw(stop --yes));
$bed->wait_until('the news',
	sub { $n2->sql("SELECT quorum.assess('stop')->>'reason'") eq 'costs_majority' });
like(
	command($n2, @$_),
	qr/^1: (?=.*[Aa]dd --).*no majority.*"n1"/s,
	"$_->[0] is refused with the cause"
) for [qw(move --address 10.77.0.99)], ['leave'], $ENV{PGQ_SOAK} ? [qw(remove n3 --yes)] : ();
like(typed($n2, 'renew'), qr/^1: .*no majority.*Type "yes"/s, 'a renewal asks');
like(command($n2, 'renew'), qr/^1: .*no terminal.*no majority/s, 'and does not go on unasked');
is($n2->sql('SELECT count(*) FROM quorum.leases'), 0, 'a refusal ends the turn');
like(
	command($n2, qw(renew --yes)),
	qr/^0: .*warning: the cluster would have no majority/,
	'but with --yes');
$n2->{number} = 60;
$n2->set_addresses;
$bed->wait_until(
	'no leader',
	sub {
		!grep { $_->sql('SELECT leader FROM quorum.status') } $n2, $n3;
	});
like(
	move($n2),
	qr/^0: Member "n2" has moved/,
	'a member moves whose lost address has cost the majority');
like(
	command($n2, qw(move --address 10.77.0.99 --force)),
	qr/^0: .*warning: the cluster would have no majority/s,
	'a move can be forced');
ok($bed->wait_until('a write', sub { $n3->try_sql("SELECT quorum.put('b', 'c')") }),
	'even then a wrong address does not stop the cluster');
like(command($n2, 'doctor'), qr/move --address 10\.77\.0\.60$/m, 'the doctor names the way back');
$n1->pg_quorum('start');
$bed->wait_until('the news', sub { $n2->sql("SELECT quorum.assess('stop')->>'safe'") eq 'true' });
$n2->sql(
	'SELECT quorum.lease_grant(300 + count(*), 32199693893202548) FROM quorum.members WHERE id <= (SELECT member_id FROM quorum.status)'
);
like(
	move($n2),
	qr/^0: Member "n2" has moved/,
	'which does not wait for the turn of an interrupted command of its own');
is($n2->sql('SELECT count(*) FROM quorum.leases'), 0, 'and ends that turn');

$n3->must('sed -i "s/^address = .*/address = n3.test/" /etc/pg_quorum/n3/member');
like(
	command($n3, 'doctor'),
	qr/cluster has the address 10.77.0.100.*not valid for n3.test/s,
	'it notices a record and a certificate that do not fit');
$n3->write_file('/etc/pg_quorum/n3/member', '');
like(command($n3, 'start'), qr/^1: .*member" has no line "port/, 'a damaged description is named');

$n1->sql("SELECT quorum.move_leader('n1')");
$n2->pg_quorum(qw(stop --yes));
like(
	command($n1, qw(remove n3 --yes --force)),
	qr/^0: .*warning: .*"n2".*"n3" is removed/s,
	'a removal is judged and forced');

done_testing();
