# PgQuorum::Etcd::LogFlags - reads --log-outputs and the flags for the rotation of the log.
#
# Launcher/Log.pm and Launcher/Rotation.pm act on the result.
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
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Values 'quoted';

my $ROTATION_HINT =
  'Write it as {"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}.';

# Change the options of Options.pm so that "log-outputs" has only "stderr", "stdout",
# "systemd/journal" and absolute paths, and at least one of them.  If rotation is on, add
# "log_rotation": a hash with a number for each key of --log-rotation-config-json.  Calls fail() if
# that flag is invalid.
sub normalize
{
	my ($options) = @_;
	my @outputs = uniq(map { normal_output($_) } @{ $options->{'log-outputs'} });
	@outputs = ('stderr') if !@outputs;
	$options->{'log-outputs'} = \@outputs;
	if ($options->{'enable-log-rotation'})
	{
		$options->{log_rotation} = parse_rotation($options->{'log-rotation-config-json'});
	}
	return;
}

sub normal_output
{
	my ($name) = @_;
	return 'stderr' if $name eq 'default';
	return $name if $name =~ m{\A(?:stderr|stdout|systemd/journal)\z};

	# A file can also be given as a URL: file:/PATH, file:///PATH or file://localhost/PATH
	my ($encoded_path) = $name =~ m{\Afile:(?://(?:localhost)?)?+(/.*)}is;
	return File::Spec->rel2abs($name) if !defined $encoded_path;
	return $encoded_path =~ s/%([[:xdigit:]]{2})/chr(hex($1))/ger;
}

sub parse_rotation
{
	my ($text) = @_;
	my $json = JSON::PP->new->allow_nonref;
	my $given = eval { $json->decode($text) };
	fail('--log-rotation-config-json is no object of JSON', $ROTATION_HINT) if ref $given ne 'HASH';

	my %rotation = (maxsize => 0, maxage => 0, maxbackups => 0, localtime => 0, compress => 0);
	for my $given_key (sort keys %$given)
	{
		# Go takes keys in any case, and ignores those that it does not know.
		my $key = lc $given_key;
		my $value = $given->{$given_key};
		next if !exists $rotation{$key} || !defined $value;

		# As JSON again, a number differs from a string with its digits.
		my $valid = $key =~ /\Amax/ ? qr/\A-?\d+\z/ : qr/\A(?:true|false)\z/;
		if ($json->encode($value) !~ $valid)
		{
			fail('--log-rotation-config-json has an invalid value for ' . quoted($given_key),
				$ROTATION_HINT);
		}
		$rotation{$key} = $value > 0 ? 0 + $value : 0;
	}
	$rotation{maxsize} ||= 100;
	return \%rotation;
}

1;
