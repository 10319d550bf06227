# Failover::Page - types the commands of docs/operate/patroni.md.
#
#   Failover::Page::follow($site, 'Make the members');
#   Failover::Page::follow($site, 'A machine is lost', roles => [ $one, $other, $lost ]);
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Page.pm

package Failover::Page;

use strict;
use warnings;
use Carp;
use File::Basename 'dirname';
use Hosts::Debian;
use Manual qw(transcript fits);

my $text = Hosts::System::read_file(dirname(__FILE__) . '/../../../docs/operate/patroni.md');

# The commands under a heading: the "role" of the prompt (0 for all), the "line", and its "output"
sub commands
{
	my ($heading) = @_;
	my ($section) = $text =~ /^#+ \Q$heading\E\n(.*?)(?:^#|\z)/ms
	  or croak "no section \"$heading\"";
	return transcript($section);
}

# The variables that the page has the operator set on a host
sub variables
{
	my ($host) = @_;
	my %value = (NAME => $host->name, ADDRESS => $host->address);
	my ($options) = $text =~ /^ +# MEMBER="(.*)"$/m or croak 'the page does not set MEMBER';
	return (%value, MEMBER => $options =~ s/\$(\w+)/$value{$1}/gr);
}

# Run the commands of a section, whose standard output must contain what the page shows.
#
#   roles   the hosts that stand for n1, n2 and n3
#   only    leave out the commands for other hosts than this
#   edit    a function that may change a line in $_, and returns whether it has
sub follow
{
	my ($site, $heading, %how) = @_;
	my @roles = @{ $how{roles} // [ $site->hosts ] };
	my $version = Hosts::Debian::version();
	my $token = '';
	for my $command (commands($heading))
	{
		local $_ = $command->{line};
		$command->{output} = '' if $how{edit} && $how{edit}->();
		s/\b15\b/$version/g;
		s/\bn(\d)\b/$roles[ $1 - 1 ]->name/ge;
		s/\b10\.0\.1\.1(\d)\b/$roles[$1]->address/ge;
		my $line = $_;
		for my $host ($command->{role} ? $roles[ $command->{role} - 1 ] : @roles)
		{
			next if $how{only} && $host != $how{only};
			my $output = $site->type($host, $line, stdin => $token);
			$token = $1 if $output =~ /this token:\n(.*)/;
			croak "the page shows \"$command->{output}\""
			  if !fits($output, "...$command->{output}...");
		}
	}
	return;
}

1;
