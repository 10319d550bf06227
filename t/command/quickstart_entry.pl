# The entry point and the health check of compose.quickstart.yaml, on three hosts in place of containers.
# Two small scripts stand in for the image's "member" and for "docker".  t/containers/image_first_try.pl
# has the real ones.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/quickstart_entry.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use File::Temp 'tempdir';
use Hosts;
use Manual qw(TOP text_of);
use Test::More;

my $compose = text_of('compose.quickstart.yaml');
my %command_of = $compose =~ /hostname: (\w+)\n +command: (.*)/g;
my $health_check = join(' ', $compose =~ /test: >-\n(.*)\n(.*)/) =~ s/\$\$/\$/gr;

my $bed = Hosts->new;
my @hosts = map { $bed->add($_) } sort keys %command_of;
my $laptop = $bed->add('laptop');
my $volume = tempdir(CLEANUP => 1);
chmod(oct(1777), $volume) or die "could not open \"$volume\": $!";

sub put_script
{
	my ($host, $name, $text) = @_;
	$host->must("mkdir -p /srv/bin && ln -sfn $volume /run/pg_quorum");
	$host->write_file("/srv/bin/$name", "#!/bin/sh\n$text\n");
	$host->must("chmod +x /srv/bin/$name");
	return;
}

sub port_of { my ($host) = @_; return $command_of{ $host->name } =~ s/ .*//r }

sub up
{
	my @jobs;
	for my $host (@hosts)
	{
		my $words = $command_of{ $host->name } =~ s/\b(n\d)\b/$1.test/gr;
		my $line = 'PATH=/srv/bin:$PATH exec ' . TOP . "/docker/quickstart-member $words";
		push(@jobs, $host->start($line, merge => 1));
	}
	for my $host (@hosts)
	{
		$bed->wait_until('a healthy ' . $host->name,
			sub { ($host->run($health_check))[0] == 0 }, 300)
		  or die join('', map { $_->output } @jobs);
	}
	return @jobs;
}

for my $host (@hosts)
{
	my @options = $host->own_options('--address', $host->dns_name);
	put_script($host, 'member',
		qq{exec pg_quorum "\$@" @options --standalone --token-file /run/pg_quorum/token --foreground}
	);
}
put_script($laptop, 'docker', <<'SH');
case "$*" in
	'ps '*=pg_quorum-quickstart) printf 'first\nsecond\n' ;;
	'exec first '*) shift 2; exec "$@" ;;
	*) exit 1 ;;
esac
SH

sub type
{
	my ($line) = @_;
	return join(' ', $laptop->run("cd ${\TOP}; PATH=/srv/bin:\$PATH; $line"));
}

sub try_doors
{
	for my $host (@hosts)
	{
		my ($name, $address) = ($host->name, $host->address);
		my $psql =
		  "psql -XAtw -h $address -p 5440 -U postgres -c \"SELECT quorum.put('k', '$name') > 0\"";
		my $etcdctl =
		  "etcdctl --command-timeout=2m --dial-timeout=2m --endpoints=$address:" . port_of($host);
		like(type($psql), qr/\A2 .*no password supplied/s, "$name asks for a password in SQL");
		like(type("$etcdctl get k"), qr/\A1 .*user name is empty/s, "and in etcd's API");
		like(type(". scripts/quickstart-env && $psql"), qr/\A0 t/, 'the shell gets it for psql');
		like(
			type(". scripts/quickstart-env && $etcdctl get k"),
			qr/\A0 k\n$name/,
			'and for etcdctl');
		like(type("curl -s http://$address:" . port_of($host) . '/console/mode'),
			qr/\A0 edit/, 'the console is on');
	}
	return;
}

my @jobs = up();
try_doors();
my $password = $laptop->must("cat $volume/password");
is((stat("$volume/password"))[2] & oct(777), oct(600), 'the file of the password is private');
unlike(join('', map { $_->output } @jobs), qr/$password/, 'and no log has it');

$_->signal('TERM') for @jobs;
$_->finish(120) for @jobs;
@jobs = up();
is($laptop->must("cat $volume/password"), $password, 'new containers keep it');
try_doors();

done_testing();
