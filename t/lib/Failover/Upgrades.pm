# Failover::Upgrades - upgrades of PostgreSQL's package, and the members that run through them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Upgrades.pm

package Failover::Upgrades;

use strict;
use warnings;
use Failover::Site;
use Hosts::Debian;
use Timeout 'happens_within';

# A package that stands for the rest of a large upgrade.  It holds dpkg while /run/held exists.
my $MAKE_SLOW_PACKAGE = <<'SHELL';
set -e
mkdir -p /tmp/slow/DEBIAN /tmp/upgrade
cd /tmp/slow/DEBIAN
printf '%s\n' 'Package: slow' 'Version: 1' 'Architecture: all' 'Maintainer: nobody' 'Description: waits' >control
printf '%s\n' '#!/bin/sh' 'touch /run/held' 'while [ -e /run/held ]; do sleep 1; done' >preinst
chmod 755 preinst
dpkg-deb --build /tmp/slow /tmp/upgrade/slow.deb
SHELL

# Install PostgreSQL's package again on these hosts at once.  It stays unpacked and not configured
# on all of them for longer than Patroni's primary can do without the store.
sub upgrade_slowly
{
	my ($site, @hosts) = @_;
	my $package = 'postgresql-' . Hosts::Debian::version();
	$_->must("$MAKE_SLOW_PACKAGE cd /tmp/upgrade && dpkg-repack -d-Znone $package") for @hosts;

	$site->note("$package is upgraded on " . join(' and ', map { $_->name } @hosts));
	my $install = "cd /tmp/upgrade && dpkg -i ${package}_*.deb slow.deb && rm *.deb";
	my @jobs = map { $_->start($install, merge => 1) } @hosts;
	for my $host (@hosts)
	{
		happens_within(Failover::Site::PATIENCE, sub { -e $host->path('/run/held') })
		  or $site->wrong('command', $host->name . ': dpkg has not reached the slow package');
	}
	sleep(Failover::Site::TTL);
	$_->must('rm /run/held') for @hosts;
	for my $job (@jobs)
	{
		$site->wrong('command', 'dpkg: ' . $job->output) if $job->finish != 0;
	}
	return;
}

1;
