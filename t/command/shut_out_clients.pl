# A step that would shut out a connected client names it first.  And the advice for a member that
# has missed a change of the authority works also when another member is down.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/shut_out_clients.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Psql;
use Test::More;
use Timeout 'eventually';

Psql::keep_all_sessions();
my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add($_) } qw(n1 n2 n3);
my $from = $n1->address;

sub urls { my ($host) = @_; return 'https://' . $host->address . ':2379,http://127.0.0.1:2380' }

sub on
{
	my ($host, $line) = @_;
	my ($status, @texts) = $host->run("cd /srv && $line");
	return "$status: " . join("\n", @texts);
}

sub doctor
{
	my ($host) = @_;
	return sub { ($host->run('pg_quorum doctor --json'))[1] };
}

# Open a watch from n1, with the files that "client-certificate" has put into /srv/NAME.
sub watch
{
	my ($host, $name) = @_;
	my $job =
	  $n1->start("cd /srv/$name && exec curl -sSN --noproxy '*' --retry 60 --retry-delay 1 "
		  . "--retry-connrefused --cacert ca.crt --cert $name.crt --key $name.key "
		  . qq(-d '{"create_request": {"key": "YQ=="}}' https://${\ $host->address}:2379/v3/watch));
	ok($job->hear(qr/created/), "$name is connected to " . $host->name);
	return $job;
}

# Test that a command ends with this status, and lists exactly these clients.
sub names
{
	my ($line, $status, @clients) = @_;
	my $output = on($n1, $line);
	is_deeply([ $output =~ /\A(\d+)/, $output =~ /^  (.*), (?:lately )?connected (to .*)/mg ],
		[ $status, map { @$_ } @clients ], $line)
	  or diag($output);
	return $output;
}

$n1->create('--client-url', urls($n1));
$_->join_cluster($n1, '--client-url', urls($_)) for $n2, $n3;
$n1->must(
	join(' && ',
		'cd /srv',
		'pg_quorum client shop --prefix shop/',
		'pg_quorum client-certificate brief --days 1',
		'pg_quorum role app --certificate',
		'pg_quorum client-certificate app'));

my $session =
  $n1->start("cd /srv/app && exec psql -XAtw -c 'SELECT 1' -c 'SELECT pg_sleep(600)' "
	  . "'host=${\ $n3->address} port=5440 dbname=postgres user=app sslcert=app.crt sslkey=app.key'"
  );
ok($session->hear(qr/1/), 'app has a session on n3');
my @watches = (watch($n2, 'shop'), watch($n2, 'brief'), watch($n3, 'brief'));
$n2->must(q(curl -sS --noproxy '*' -d '{"key": "YQ=="}' http://127.0.0.1:2380/v3/kv/range));
my $app = [ "\"app\" at $from", 'to n3' ];
my $brief = [ "\"brief\" at $from", 'to n2, n3' ];
my $shop = [ "\"shop\" at $from", 'to n2' ];

# ---- Steps

my $finding = causes('client-certificate', doctor($n1));
is($finding->{command}, 'pg_quorum client-certificate brief', 'doctor has the command that renews');

# These restart n1, which no other client uses yet.
my $local = watch($n1, 'shop');
my $moved_urls = urls($n1) =~ s/2380/2381/r;
names("pg_quorum $_", 1, [ "\"shop\" at $from", 'to n1' ])
  for 'serve off', "renew --client-url $moved_urls";
like(
	names("pg_quorum serve $moved_urls --yes", 0, [ "\"shop\" at $from", 'to n1' ]),
	qr{shut out if they use http://127\.0\.0\.1:2380:},
	'serve says which URL goes');
$local->stop;
$local = watch($n1, 'brief');
names('pg_quorum renew --yes --client-url ' . urls($n1), 0, [ "\"brief\" at $from", 'to n1' ]);
$local->stop;

unlike(names('pg_quorum revoke brief', 1, $brief), qr/spelling/, 'a connected name is no mistake');
like(names('pg_quorum revoke breif', 1), qr/spelling/, 'unlike another');
names('pg_quorum role app --drop', 1, $app);
names('pg_quorum client shop --prefix shop/', 0);
names('pg_quorum client shop --prefix shop/ --new-password', 1, $shop);
names('pg_quorum client shop --prefix shop/ --new-password --yes', 0, $shop);
$watches[0]->stop;
$watches[0] = watch($n2, 'shop');

like(on($n1, 'pg_quorum auth on'), qr/^1: .*no terminal/s, 'auth on needs a yes');
names('pg_quorum auth on --yes', 0, [ 'a client without a certificate at 127.0.0.1', 'to n2' ]);
names('pg_quorum auth off', 0);

names('pg_quorum renew --authority --keep-clients', 0);
$n1->must('cd /srv && pg_quorum client-certificate fresh');
push(@watches, watch($n1, 'fresh'));
names('pg_quorum revoke --earlier-authorities', 1, $app, $brief, $shop);

$n3->pg_quorum(qw(stop --yes));
$brief->[1] = 'to n2';
like(on($n1, 'pg_quorum renew --authority'), qr/^1: .*no terminal/s, 'so does a new authority');
like(
	names('pg_quorum renew --authority --yes', 0, $brief, [ "\"fresh\" at $from", 'to n1' ], $shop),
	qr/The clients of n3 are not known/,
	'the plan says which member cannot tell');

eventually(
	'a client that tries again is found',
	sub {
		on($n1,
			"cd shop && curl --noproxy '*' -k --cert shop.crt --key shop.key https://${\ $n2->address}:2379"
		);
		doctor($n1)->() =~ /Client \\"shop\\" .* is refused/;
	});
is( causes('client-refused', doctor($n1))->{command},
	'pg_quorum client-certificate shop',
	'with the command for a new certificate');
$_->stop for $session, @watches;

# ---- n3 has missed that change, and now n2 fails

$n2->pg_quorum(qw(stop --yes));
my $copy = qr/copy ca\.crt and ca\.key from/;
eventually('n1 has no leader', sub { $n1->sql('SELECT leader IS NULL FROM quorum.status') eq 't' });
like(
	on($n1, 'pg_quorum renew --authority --keep-clients'),
	qr/^1: .*Start the members that were left out.*$copy/s,
	'while n3 is down too, the command names the ways out');

$n3->pg_quorum('start');
for my $host ($n1, $n3)
{
	$finding = causes('left-out', doctor($host));
	like($finding->{text}, qr/$copy .*"n1" to that of "n3"/, $host->name . ' names the files');
	is($finding->{run_on}, 'n1', 'and the member for the command');
}
my $output = on($n1, "$finding->{command} --yes");
like($output, qr/^0: .*members that answer have the new authority/s, 'which needs no leader');
unlike($output, qr/"n2" was left out/, 'n2 has the authority already');
eventually('two members of three work', sub { $n3->try_sql("SELECT quorum.put('a', 'b')") });
$n2->pg_quorum('start');
eventually('and so does the third', sub { $n2->try_sql("SELECT quorum.put('a', 'c')") });

done_testing();
