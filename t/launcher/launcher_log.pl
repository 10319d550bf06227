# The levels, the outputs and the rotation of the log of "pg_quorum etcd".
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/launcher_log.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../cli";
use Hosts;
use IO::Socket::UNIX;
use JSON::PP;
use Launched;
use PgQuorum::Launcher::Rotation;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');

sub start
{
	my (@flags) = @_;
	return Launched->start($host, [ '--data-dir=' . Launched::DATA_DIR, @flags ]);
}

my @rotated = ('--enable-log-rotation', '--log-outputs=stderr,/srv/log/etcd.log');
like(
	start(@rotated, "--log-rotation-config-json=$_")->outcome,
	qr/\A1: .*--log-rotation-config-json/,
	"$_ is refused") for '{', '{"maxsize": "1"}';

$host->must(
	'mkdir /srv/log && cd /srv/log && head -c 1048570 /dev/zero >etcd.log && chown nobody etcd.log && chmod 640 etcd.log'
	  . ' && touch etcd-2020-01-01T00-00-00.000.log.gz etcd-notes.log');
my $member = start(@rotated, '--log-level=warn',
	'--log-rotation-config-json={"MaxSize": 1, "maxage": 7, "compress": true}')->await_ready;
$member->sql(
	q{DO $$ BEGIN RAISE LOG 'became leader' USING DETAIL = E'hidden\nhidden'; RAISE LOG 'disk is slow' USING DETAIL = E'one\ntwo'; END $$}
);
ok( $bed->wait_until(
		'gzip',
		sub {
			$host->must('ls /srv/log') =~
			  /\Aetcd-(?!2020)[\dT.-]{23}\.log\.gz\netcd-notes\.log\netcd\.log\z/;
		}),
	'a full file is compressed, and an old one removed');
is($member->stop, 0, 'the member stops');
is( join('|',
		$member->output =~
		  /\] (?:LOG|DETAIL):  (starting|became|hidden|database|ready|one\n\ttwo)/g),
	"ready|one\n\ttwo",
	'the level "warn" hides routine with its details, but no trouble');
is($host->must('zcat /srv/log/*.gz | wc -c'), 1_048_570, 'the old file is whole');
is($host->read_file('/srv/log/etcd.log'), $member->output, 'the new one has all lines');
is($host->must('stat -c "%U %a" /srv/log/etcd.log'), 'nobody 640', 'and the same owner and mode');

$host->must('mkdir -p /run/systemd/journal');
my $journal =
  IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $host->path('/run/systemd/journal/socket'))
  or die "could not make a socket: $!";
$member = start('--log-outputs=systemd/journal,file:///srv/a%20b.log');
my $entry = '';
$bed->wait_until(
	'the journal',
	sub {
		defined $journal->recv($entry, 65_536, Socket::MSG_DONTWAIT) && $entry =~ /ready to serve/;
	});
my ($length, $message) =
  $entry =~ /\APRIORITY=6\nSYSLOG_IDENTIFIER=pg_quorum\nMESSAGE\n(.{8})(.*)\n\z/s;
is($length, pack('V x4', length($message)), 'the journal gets entries with a priority');
close($journal);
$member->stop;
like(
	$member->output,
	qr/\A(?!.*ready to serve).*is shut down/s,
	'only without it they go to the standard error');
like($host->read_file('/srv/a b.log'), qr/ready to serve/, 'a file can be given as a URL');

$member = start('--log-format=json', '--logger=zap')->await_ready;
$member->sql(q{DO $$ BEGIN RAISE LOG E'"caf\u00e9"\n\\\\'; END $$});
$member->stop;
my @objects = map { decode_json($_) } split(/\n/, $member->output);
is(scalar(grep { $_->{ts} !~ /\A[\d-]{10}T[\d:]{8}\.\d{6}Z\z/ } @objects),
	0, 'in JSON, each line is an object with a time');
like(
	join('', map { "$_->{level} $_->{msg}\n" } @objects),
	qr/^info --logger is ignored.*^info ready to serve client requests\n.*^warn "caf\xe9"\nwarn \t\\$/ms,
	'a level, and the message');

my $file = PgQuorum::Launcher::Rotation->new($host->path('/srv/new/folder/log'),
	{ maxsize => 1, maxbackups => 2 });
$file->append($_ x 400_000 . "\n") or die "could not write: $!" for 1 .. 9;
is($host->must('cd /srv/new/folder && cut -c1 log-* log | xargs'),
	'5 6 7 8 9', 'the newest files are kept, with whole lines');

done_testing();
