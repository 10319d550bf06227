# PgQuorum::Etcd::ConfigFile - reads flags from etcd's configuration file, in YAML or JSON.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/ConfigFile.pm

package PgQuorum::Etcd::ConfigFile;

use strict;
use warnings;
use List::Util 'first';
use PgQuorum::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Values qw(value_of shown);

# The flags whose keys are in sections.  The key of any other flag is its name.
my %flag_at = (
	(   map { ("client-transport-security.$_" => $_, "peer-transport-security.$_" => "peer-$_") }
		  qw(cert-file key-file client-cert-file client-key-file client-cert-auth trusted-ca-file auto-tls)
	),
	'client-transport-security.allowed-hostname' => 'client-cert-allowed-hostname',
	'peer-transport-security.allowed-hostname' => 'peer-cert-allowed-hostname',
	'peer-transport-security.allowed-cn' => 'peer-cert-allowed-cn',
	'peer-transport-security.skip-client-san-verification' => 'peer-skip-client-san-verification',
	(map { ("socket-options.$_" => "socket-$_") } qw(reuse-port reuse-address)),
	'discovery-config.token' => 'discovery-token',
	(   map { ("discovery-config.client.$_" => "discovery-$_") }
		  qw(endpoints request-timeout dial-timeout keepalive-time keepalive-timeout)),
	(   map { ("discovery-config.client.secure.$_" => "discovery-$_") }
		  qw(cert key cacert insecure-transport insecure-skip-tls-verify)),
	'discovery-config.client.auth.username' => 'discovery-user',
	'discovery-config.client.auth.password' => 'discovery-password');
my %key_of = reverse %flag_at;

# etcd has no keys for these, but takes the names of its fields in Go.
@flag_at{qw(clienttlsinfo.crlfile peertlsinfo.crlfile)} = qw(client-crl-file peer-crl-file);

sub is_section
{
	my ($key) = @_;
	return scalar grep { index($_, "$key.") == 0 } keys %flag_at;
}

# Returns what is given, as Sources.pm describes it; an array of the keys that have no effect, as
# Strays.pm describes them; and lines for the log.
sub flags_in
{
	my ($file) = @_;
	my %entries = entries(load($file), '');
	my (%given, @strays, @lines);
	for my $key (sort keys %entries)
	{
		my $value = $entries{$key};
		my $label = shown($key) . ' in ' . shown($file);
		my $spelling = $flag_at{$key} // $key;
		my $flag = PgQuorum::Etcd::Flags::find($spelling);
		next if is_empty($key, $value);
		fail("$label is not a section", 'Its keys follow in the next lines, indented.')
		  if is_section($key);
		if (!$flag || $key_of{$key})
		{
			push @strays, stray($key, $value, $label);
			next;
		}
		my $fail = is_unread($key, $flag) ? \&PgQuorum::Etcd::Sources::pass_over : \&fail;
		my $text = as_text($flag->{type}, $value);
		push @lines,
		  defined $text
		  ? PgQuorum::Etcd::Sources::give(\%given, $spelling, $text, $label, $fail)
		  : $fail->("$label has a list or a section where a value is expected");
	}
	return (\%given, \@strays, @lines);
}

# YAML::XS gives NULL as a text, with or without quotes.  It stays one where the default would be
# another member, or would let more sites in.
sub is_empty
{
	my ($key, $value) = @_;
	return !@$value if ref $value eq 'ARRAY';
	return ($value // '') eq ''
	  || $value =~ /\AN(?:ull|ULL)\z/ && $key !~ /\A(?:name|data-dir|initial-cluster-token|cors)\z/;
}

# Does etcd 3.7 not look for this flag in its file?
sub is_unread
{
	my ($key, $flag) = @_;
	return
		 PgQuorum::Etcd::Flags::is_removed($key)
	  || $flag->{type} eq 'anything'
	  || $key =~ /\A(?:raft-.*|discovery-fallback|version|config-file)\z/;
}

# A key that etcd does not have, with the flag that it seems to mean.  "ca-file" is that of etcd 3.3.
sub stray
{
	my ($key, $value, $label) = @_;
	my ($side) = $key =~ /\A(client|peer)-transport-security\./;
	my $name = $key =~ s/.*\.//sr =~ s/\A(?=skip-client-san)/peer-/r;
	$name =~ s/\Aca-file\z/trusted-ca-file/ if $side;
	my $flag = first { defined } map { PgQuorum::Etcd::Flags::find($_) } $side ? "$side-$name" : (),
	  $name;
	# whatever else is set in these sections looks like a protection
	$flag //= { name => '', type => 'bool', default => 'false', security => $side };
	my $right = $key_of{ $flag->{name} };
	return {
		flag => $flag,
		label => $label,
		value => $value =~ /\A(?:0|false)\z/i
		? ''
		: (value_of($flag->{type}, as_text($flag->{type}, $value) // "$value"))[0],
		why => 'there is no such key',
		hint => 'Remove it' . ($right ? ", or make it \"$right\"." : '.')
	};
}

# The first document of the file
sub load
{
	my ($file) = @_;
	fail('configuration file ' . shown($file) . ' is a folder') if -d $file;
	my $text = read_file($file);
	eval { require YAML::XS; 1 }
	  or fail('--config-file needs the Perl module YAML::XS',
		'Install the package libyaml-libyaml-perl or perl-YAML-LibYAML.');
	no warnings 'once';    ## no critic (ProhibitNoWarnings)
	local $YAML::XS::Boolean = 'JSON::PP';
	local $YAML::XS::LoadBlessed = 0;
	local $YAML::XS::LoadCode = 0;
	my ($document) = eval { YAML::XS::Load($text) };
	fail('configuration file ' . shown($file) . ' is not valid YAML', problem($@)) if $@;
	fail('configuration file ' . shown($file) . ' does not consist of lines like "name: infra1"')
	  if defined $document && ref $document ne 'HASH';
	return $document // {};
}

# An error of YAML::XS in one line
sub problem
{
	my ($error) = @_;
	my ($what, $where) = $error =~ /The problem:\s*(.*)\s*was found at document: \d+(?:, (line.*))?/
	  or return $error =~ s/\s+/ /gr;
	return ucfirst($what) . ($where ? " ($where)." : '.');
}

# The keys and values of a mapping and of its sections, with keys like "section.key".  As in
# etcd, the case of keys does not matter, and "<<" merges other mappings.
sub entries
{
	my ($mapping, $prefix, @within) = @_;
	return if grep { $_ == $mapping } @within;
	my $merged = $mapping->{'<<'};
	my @entries = map { entries($_, $prefix, $mapping, @within) }
	  grep { ref eq 'HASH' } reverse(ref $merged eq 'ARRAY' ? @$merged : $merged);
	for my $name (grep { $_ ne '<<' } sort keys %$mapping)
	{
		my ($key, $value) = ($prefix . bytes(lc $name), $mapping->{$name});
		push @entries, ref $value eq 'HASH'
		  && is_section($key) ? entries($value, "$key.", $mapping, @within) : ($key => $value);
	}
	return @entries;
}

sub bytes { my ($text) = @_; utf8::encode($text); return $text }

# A value as it would be written on the command line; undef if it cannot be
sub as_text
{
	my ($type, $value) = @_;
	my @items = ref $value eq 'ARRAY' && $type =~ /list|urls|gates/ ? @$value : $value;
	return if grep { ref && ref ne 'JSON::PP::Boolean' } @items;
	my $text = join(',', map { ref ? ($_ ? 'true' : 'false') : bytes($_ // '') } @items);
	return 'true' if $type eq 'bool' && $text =~ /\A(?:y|yes|on)\z/i;
	return 'false' if $type eq 'bool' && $text =~ /\A(?:n|no|off)\z/i;
	$text = sprintf('%.0f', $text)
	  if $type =~ /integer|unsigned|duration/
	  && $text =~ /\A-?\d+(?=[.e])(?:\.\d*)?(?:e\+?\d+)?\z/ai
	  && $text == int($text);
	return $type eq 'duration' && $text =~ /\A-?[\d_]+\z/a ? $text =~ tr/_//dr . 'ns' : $text;
}

1;
