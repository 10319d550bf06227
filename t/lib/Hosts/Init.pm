# Hosts::Init - a real systemd on one host.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Init.pm

package Hosts::Init;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Basename 'dirname';
use Hosts::System 'read_file';
use Test::More;
use Timeout 'wait_until';

my $script = dirname(abs_path(__FILE__)) . '/systemd';
my ($hierarchy) = read_file('/proc/mounts') =~ /^\S+ (\S+) cgroup2 rw/m;
my ($own) = read_file('/proc/self/cgroup') =~ /^0::(.*)/m;
my $cgroup = ($hierarchy // '') . ($own // '') . '/pg_quorum-test-' . int(rand(1e9));
my ($job, $systemd, $tester);

END
{
	local $? = $?;
	if ($tester && $$ == $tester)
	{
		kill('KILL', $systemd) if $systemd;
		Hosts::System::write_file("$cgroup/cgroup.kill", 1) if -e "$cgroup/cgroup.kill";
		wait_until('the end of the control group',
			sub { system("find '$cgroup' -depth -type d -delete 2>/dev/null"); !-d $cgroup }, 60);
	}
}

# The folder of a control group that ends with the test.  Skips all tests if systemd cannot run.
sub control_group
{
	return $cgroup if $tester;
	plan(skip_all => 'systemd is not installed')
	  unless -x '/lib/systemd/systemd' && -e '/lib/systemd/system/postgresql@.service';
	plan(skip_all => 'systemd needs a control group of its own')
	  unless $hierarchy && mkdir($cgroup);
	$tester = $$;
	return $cgroup;
}

# Start it, or skip all tests.  From now on, the host's commands run among its processes.  Returns
# the folder of its control group.
sub start
{
	my ($host) = @_;
	$job = $host->start([ 'bash', $script, control_group() ], merge => 1);
	wait_until('the start of systemd',
		sub { !$job->is_running || -e $host->path('/run/systemd/private') });
	plan(skip_all => 'systemd has ended with status ' . $job->status . ': ' . $job->output)
	  unless $job->is_running;
	($systemd) = read_file("$cgroup/init.scope/cgroup.procs") =~ /(\d+)/;
	$host->{init} = $systemd;
	return $cgroup;
}

1;
