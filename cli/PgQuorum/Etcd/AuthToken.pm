# PgQuorum::Etcd::AuthToken - reads --auth-token.
#
# Its value is the kind of the tokens, "simple" or "jwt", and then items NAME=VALUE, with commas
# between them.  The server refuses items that it does not know, whereas etcd ignores them.  No
# message has a part of the flag, since people put the secret itself there.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/AuthToken.pm

package PgQuorum::Etcd::AuthToken;

use strict;
use warnings;
use File::Spec;
use List::Util qw(any max min);
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Values 'value_of';

# The longest life of a token that the server takes
use constant MAX_TTL_SECONDS => 10_000 * 3600;

# Change "auth-token" in the options of Options.pm to what the server takes, with absolute paths.
# Returns entries for the log, each [level, text].  Calls fail() if the flag is invalid.
sub normalize
{
	my ($options) = @_;
	my ($kind, $rest) = $options->{'auth-token'} =~ /\A\s*([^,]*?)\s*(?:,(.*))?\z/s;
	my @items = @{ value_of(list => $rest // '') };
	my $has_item_without_value = any { !/=/ } @items;
	if ($kind !~ /\A(?:simple|jwt|)\z/ || $has_item_without_value)
	{
		fail('invalid --auth-token',
			'Write simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE.');
	}

	my @known_items;
	for my $item (@items)
	{
		my ($name, $value) = $item =~ /\A(sign-method|pub-key|priv-key|ttl)\s*=\s*(.+)/s;
		push @known_items, "$name=" . normal_value($name, $value)
		  if $kind eq 'jwt' && defined $name;
	}
	$options->{'auth-token'} = join(',', $kind, @known_items);

	my @log_entries;
	push @log_entries, [ warn => '--auth-token has unknown or empty options, which are ignored' ]
	  if @known_items < @items;
	push @log_entries, [ warn => '--auth-token is empty, so nobody can log in with a password' ]
	  if $kind eq '';
	return @log_entries;
}

sub normal_value
{
	my ($name, $value) = @_;
	return File::Spec->rel2abs($value) if $name eq 'pub-key' || $name eq 'priv-key';
	return $value if $name ne 'ttl';

	# The server reports an invalid time.
	my ($milliseconds) = value_of(duration => $value);
	return $value if !defined $milliseconds;
	return sprintf('%ds', max(1, min($milliseconds / 1000, MAX_TTL_SECONDS)));
}

1;
