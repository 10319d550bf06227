# PgQuorum::Member::Listen - the addresses on which a member's PostgreSQL listens.
#
# A member on the loopback listens only there, since it is not meant for other machines.  Any other
# member listens on all addresses: it may be behind NAT, or get its address later.
#
# The value is in pg_quorum.conf, so ALTER SYSTEM overrides it.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Member/Listen.pm

package PgQuorum::Member::Listen;

use strict;
use warnings;
use List::Util qw(all any uniq);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;

use constant EVERYWHERE => '*';

# The same, while a member moves to or from the loopback.  Migration.pm would take "*" beside a
# loopback address for an old form.
use constant EVERYWHERE_MEANWHILE => '0.0.0.0,::';

# The value of listen_addresses for a member that must answer at these hosts
sub setting_for
{
	my (@hosts) = @_;
	my @local_hosts = grep { PgQuorum::Base::Address::is_for_this_machine_only($_) } @hosts;
	return EVERYWHERE if !@local_hosts;
	return EVERYWHERE_MEANWHILE if @local_hosts < @hosts;
	return join(',', uniq(@hosts));
}

# The last value in the member's pg_quorum.conf; '' if that has none
sub present_setting
{
	my ($member) = @_;
	my $path = $member->config_folder . '/pg_quorum.conf';
	return '' if !-e $path;
	my @values = read_file($path, $member->{user}) =~ /^\h*listen_addresses\b[\h=]*'?([^'\n]*)/gm;
	return $values[-1] // '';
}

# Is the present value one of setting_for()?  A move must not widen what an operator has narrowed.
sub follows_address
{
	my ($member) = @_;
	my $value = present_setting($member);
	return 1 if $value eq EVERYWHERE || $value eq EVERYWHERE_MEANWHILE;
	my @hosts = split(/,/, $value);
	return 0 if !any { PgQuorum::Base::Address::is_same_host($_, $member->{address}) } @hosts;
	return all { PgQuorum::Base::Address::is_for_this_machine_only($_) } @hosts;
}

# Would at() change where the server listens?
sub differs
{
	my ($member, @hosts) = @_;
	my ($present, $wanted) = (present_setting($member), setting_for(@hosts));
	return $present ne $wanted && !($present eq EVERYWHERE_MEANWHILE && $wanted eq EVERYWHERE);
}

# Let the server answer at these hosts from its next start on.
sub at
{
	my ($member, @hosts) = @_;
	my $value = setting_for(@hosts);
	$member->set_own_settings(listen_addresses => $value) if $value ne present_setting($member);
	return;
}

1;
