# PgQuorum::Etcd::LogFlags - reads --log-outputs and the flags for rotation.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/LogFlags.pm

package PgQuorum::Etcd::LogFlags;

use strict;
use warnings;
use File::Spec;
use JSON::PP;
use List::Util 'uniq';
use PgQuorum::Common;
use PgQuorum::Etcd::Values 'shown';

# Leave "stderr", "stdout", "systemd/journal" and absolute paths in "log-outputs".  With rotation,
# "log_rotation" gets all keys of --log-rotation-config-json.
sub complete
{
	my ($options) = @_;
	my @outputs = uniq map { output($_) } @{ $options->{'log-outputs'} };
	$options->{'log-outputs'} = [ @outputs ? @outputs : 'stderr' ];
	return if !$options->{'enable-log-rotation'};
	$options->{log_rotation} = rotation($options->{'log-rotation-config-json'});
	return;
}

sub output
{
	my ($name) = @_;
	return 'stderr' if $name eq 'default';
	return $name if $name =~ m{\A(?:stderr|stdout|systemd/journal)\z};
	my ($path) = $name =~ m{\Afile:(?://(?:localhost)?)?+(/.*)}is;
	return
	  defined $path ? $path =~ s/%([[:xdigit:]]{2})/chr(hex($1))/ger : File::Spec->rel2abs($name);
}

# Go takes keys in any case, and passes over those that it does not know.
sub rotation
{
	my ($text) = @_;
	my $hint =
	  'Write it as {"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}.';
	my $json = JSON::PP->new->allow_nonref;
	my $given = eval { $json->decode($text) };
	fail('--log-rotation-config-json is no object of JSON', $hint) if ref $given ne 'HASH';
	my %rotation = map { ($_ => 0) } qw(maxsize maxage maxbackups localtime compress);
	for my $key (grep { exists $rotation{ +lc } && defined $given->{$_} } sort keys %$given)
	{
		fail('--log-rotation-config-json has an invalid value for ' . shown($key), $hint)
		  if $json->encode($given->{$key}) !~
		  ($key =~ /\Amax/i ? qr/\A-?\d+\z/ : qr/\A(?:true|false)\z/);
		$rotation{ lc $key } = $given->{$key} > 0 ? 0 + $given->{$key} : 0;
	}
	$rotation{maxsize} ||= 100;
	return \%rotation;
}

1;
