# The scripts install packages without their services: the real apt and dpkg, with made-up packages.
#
# scripts/test-readme tests this with Debian's packages, on a booted system.
#
# Tier: all
# Needs: hosts, packaging
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/install_packages.pl

use strict;
use warnings;
use File::Basename 'dirname';
use File::Path 'make_path';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Hosts::System 'read_file';
use Test::More;

my $top = "$FindBin::RealBin/../..";
my $bed = Hosts->new;
my $host = $bed->add('laptop');

# The host gets a /usr of its own, and an apt that knows only the packages in /srv/archive.
$host->must(<<'SHELL');
set -e
mkdir -p /srv/{usr,work,archive} /var/lib/{dpkg,apt/lists} /var/log/apt
mount -n -t overlay -o lowerdir=/usr,upperdir=/srv/usr,workdir=/srv/work usr /usr
for folder in /etc/apt /etc/dpkg/dpkg.cfg.d /var/cache; do mount -n -t tmpfs -o mode=755 empty $folder; done
mkdir /etc/apt/{apt.conf.d,preferences.d}
echo 'deb [trusted=yes] file:/srv/archive ./' >/etc/apt/sources.list
touch /var/lib/dpkg/status /srv/calls
SHELL

sub write_program
{
	my ($path, $text) = @_;
	make_path(dirname($host->path($path)));
	$host->write_file($path, $text);
	chmod(0755, $host->path($path)) or die "could not change $path: $!";
	return;
}

# Debian's tools ask the administrator's policy before they start or stop a service.
my $policy = qq{#!/bin/sh\necho "\$*" >>/srv/calls\nexit 101\n};
write_program('/usr/sbin/policy-rc.d', $policy);
write_program('/usr/bin/pg_createcluster',
	qq{#!/bin/sh\necho "\$DPKG_MAINTSCRIPT_PACKAGE cluster" >>/srv/calls\n});

my $unit = "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n";

# Publish a package with a unit, an init script and a cron job.  Its installation waits while /srv/hold exists.
sub publish
{
	my ($name, $version, $fields) = @_;
	my $root = "/srv/source/$name";
	my %files = (
		'DEBIAN/control' =>
		  "Package: $name\nVersion: $version\nArchitecture: all\nMaintainer: none\nDescription: none\n"
		  . ($fields // ''),
		'DEBIAN/conffiles' => "/etc/cron.d/$name\n/etc/init.d/$name\n",
		"etc/cron.d/$name" => "* * * * * root true\n",
		"etc/init.d/$name" =>
		  "#!/bin/sh\n### BEGIN INIT INFO\n# Default-Start: 2\n# Default-Stop: 0\n### END INIT INFO\n",
		"usr/lib/systemd/system/$name.service" => $unit,
		'DEBIAN/postinst' => <<"SHELL");
#!/bin/sh -e
echo \$\$ >/srv/$name.pid
while [ -e /srv/hold ]; do sleep 0.1; done
[ -n "\$2" ] || pg_createcluster 15 main
update-rc.d $name defaults
if deb-systemd-helper --quiet was-enabled $name.service; then deb-systemd-helper enable $name.service; fi
invoke-rc.d $name restart
deb-systemd-invoke restart $name.service
SHELL
	write_program("$root/$_", $files{$_}) for keys %files;
	$host->must("cd /srv/archive && dpkg-deb -Znone --build $root $name.deb");
	return;
}

sub make_index
{
	return $host->must(
		'cd /srv/archive && dpkg-scanpackages . >Packages && rm -rf /var/lib/apt/lists/* && apt-get update'
	);
}

sub install
{
	my ($name) = @_;
	return [ 'bash', '-c', ". $top/scripts/lib/common.sh && install_packages $name" ];
}

# What would start the package's programs after a boot
sub enabled
{
	my ($name) = @_;
	my %file = (
		unit => "systemd/system/multi-user.target.wants/$name.service",
		init => "rc2.d/S01$name",
		cron => "cron.d/$name");
	return join(' ', grep { lstat($host->path("/etc/$file{$_}")) } sort keys %file);
}

sub calls { return $host->must('cat /srv/calls && : >/srv/calls') }

sub status
{
	my ($name) = @_;
	return $host->must([ qw(dpkg-query -W -f), '${db:Status-Status} ${Version}', $name ]);
}

publish($_, 1) for qw(old removed own interrupted crashed);
publish('rival', 1, "Conflicts: old\n");
make_index();
$host->must('apt-get -y install old removed && dpkg --remove removed');
is(enabled('old'), 'cron init unit', 'plain apt enables a service');
like(calls(), qr/old cluster.*old\.service restart/s, 'makes a cluster, and starts the service');

publish('old', 2);
publish('new', 1, "Depends: old (>= 2), removed, own\n");
make_index();
$host->write_file('/etc/systemd/system/own.service', $unit);
$host->must('ln -s ../own.service /etc/systemd/system/multi-user.target.wants');
my $output = $host->must(install('new'));
is( status('new') . ', ' . status('old'),
	'installed 1, installed 2',
	'the scripts install a package and upgrade another');
is(calls(), '', 'nothing is started or stopped, and no cluster is made');
is(enabled('new'), '', 'the new service is disabled');
is(enabled('old'), 'cron init unit', 'the old one stays enabled');
is(enabled('own'), 'unit', "and so does an administrator's unit with the name of a package's");
unlike(enabled('removed'), qr/unit|cron/, 'that of a removed package does not come back');
like(
	$output,
	qr/^installing: new\n.* 4 packages.*systemctl enable --now new\.service/s,
	'they say what they do, and how to get the service');
is($host->must(install('new')), '', 'a second run does nothing');

publish('new', 2);
$host->must('dpkg --install /srv/archive/new.deb');
is(enabled('new'), '', 'a later upgrade enables nothing');
calls();

like(
	join(' ', $host->run(install('rival'))),
	qr/\A1 .*would remove them: old/s,
	'they remove no package');

# Send a signal to the processes of an installation while dpkg is at work.
sub interrupt
{
	my ($name, $signal, $also_dpkg) = @_;
	$host->write_file('/srv/hold', '');
	my $job = $host->start(
		[ qw(setsid --wait sh -c), 'echo $$ >/srv/group && exec "$@"', '-', @{ install($name) } ]);
	$bed->wait_until('dpkg', sub { -s $host->path("/srv/$name.pid") });
	$host->must("kill -$signal -- -\$(cat /srv/group)");
	$host->must("kill -$signal -- -\$(ps -o pgid:1= \$(cat /srv/$name.pid))") if $also_dpkg;
	$job->finish;
	$host->must('rm /srv/hold && flock /var/lib/dpkg true');
	return;
}

interrupt('interrupted', 'INT', 0);
is(status('interrupted'), 'installed 1', 'Ctrl-C leaves no package half installed');
is(enabled('interrupted'), '', 'and no service enabled');

interrupt('crashed', 'KILL', 1);
is(status('crashed'), 'half-configured 1', 'a crash does');
$host->must(install('crashed'));
is(status('crashed'), 'installed 1', 'the next run finishes it');
is(enabled('crashed'), '', 'without its service');
is(calls(), '', 'nothing was started meanwhile');
is($host->read_file('/usr/sbin/policy-rc.d'), $policy, "the administrator's policy is as it was");

# Scripts that make Debian systems in folders call apt in those.  A simulation installs nothing.
my @others = grep { !/apt-without-services|debian-system/ && -f }
  glob("$top/scripts/* $top/scripts/lib/* $top/test/suites/* $top/bench/* $top/.ci/*");
my @callers = grep {
	my $text = read_file($_);
	$text =~ /apt-get (?!--simulate ).*\b(?:install|build-dep|satisfy)\b/
	  && $text !~ /debian-system\.sh/;
} @others;
is("@callers", '', 'no script installs packages in another way');

done_testing();
