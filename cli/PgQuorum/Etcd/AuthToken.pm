# PgQuorum::Etcd::AuthToken - reads --auth-token.
#
# The server refuses options that it does not know.  etcd passes over them.  No message has a part
# of the flag, since people put the secret itself there.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/AuthToken.pm

package PgQuorum::Etcd::AuthToken;

use strict;
use warnings;
use File::Spec;
use List::Util qw(max min);
use PgQuorum::Common;
use PgQuorum::Etcd::Values 'value_of';

# Leave what the server takes in the options, with absolute paths.  Returns lines for the log.
sub complete
{
	my ($options) = @_;
	my ($kind, $rest) = $options->{'auth-token'} =~ /\A\s*([^,]*?)\s*(?:,(.*))?\z/s;
	my @items = @{ value_of(list => $rest // '') };
	fail('invalid --auth-token',
		'Write simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE.')
	  if $kind !~ /\A(?:simple|jwt|)\z/ || grep { !/=/ } @items;
	my @known =
	  $kind eq 'jwt'
	  ? map { /\A(sign-method|pub-key|priv-key|ttl)\s*=\s*(.+)/s ? option("$1", "$2") : () } @items
	  : ();
	$options->{'auth-token'} = join(',', $kind, @known);
	return (
		@known < @items
		? [ warn => '--auth-token has unknown or empty options, which are ignored' ]
		: (),
		$kind eq '' ? [ warn => '--auth-token is empty, so nobody can log in with a password' ] : ()
	);
}

sub option
{
	my ($name, $value) = @_;
	return "$name=" . File::Spec->rel2abs($value) if $name =~ /-key/;
	my ($ms) = $name eq 'ttl' ? value_of(duration => $value) : ();
	return
	  defined $ms ? sprintf('ttl=%ds', max(1, min($ms / 1000, 10_000 * 3600))) : "$name=$value";
}

1;
