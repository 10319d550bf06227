# PgQuorum::Etcd::ConfigFile - reads flags from etcd's configuration file, in YAML or JSON.
#
# The key of most flags is their name.  Some are in "sections", which are nested mappings.  Here
# such a key is written with dots, as in "peer-transport-security.cert-file".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/ConfigFile.pm

package PgQuorum::Etcd::ConfigFile;

use strict;
use warnings;
use List::Util 'any';
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Values qw(value_of quoted);

# The names of the flags that are in sections, by their keys
my %FLAG_OF_KEY = (
	'client-transport-security.allowed-hostname' => 'client-cert-allowed-hostname',
	'peer-transport-security.allowed-hostname' => 'peer-cert-allowed-hostname',
	'peer-transport-security.allowed-cn' => 'peer-cert-allowed-cn',
	'peer-transport-security.skip-client-san-verification' => 'peer-skip-client-san-verification',
	'socket-options.reuse-port' => 'socket-reuse-port',
	'socket-options.reuse-address' => 'socket-reuse-address',
	'discovery-config.token' => 'discovery-token',
	'discovery-config.client.auth.username' => 'discovery-user',
	'discovery-config.client.auth.password' => 'discovery-password');
for my $name (
	qw(cert-file key-file client-cert-file client-key-file client-cert-auth trusted-ca-file auto-tls)
  )
{
	$FLAG_OF_KEY{"client-transport-security.$name"} = $name;
	$FLAG_OF_KEY{"peer-transport-security.$name"} = "peer-$name";
}
for my $name (qw(endpoints request-timeout dial-timeout keepalive-time keepalive-timeout))
{
	$FLAG_OF_KEY{"discovery-config.client.$name"} = "discovery-$name";
}
for my $name (qw(cert key cacert insecure-transport insecure-skip-tls-verify))
{
	$FLAG_OF_KEY{"discovery-config.client.secure.$name"} = "discovery-$name";
}

# The flags that count only in their section, and their keys there
my %KEY_OF_FLAG = reverse %FLAG_OF_KEY;

# etcd has no keys for these two, but takes the names of its fields in Go.  We take the flags' names
# too.
$FLAG_OF_KEY{'clienttlsinfo.crlfile'} = 'client-crl-file';
$FLAG_OF_KEY{'peertlsinfo.crlfile'} = 'peer-crl-file';

# Read a configuration file.  Returns the given flags, as Sources.pm describes them; an array of the
# keys that have no effect, as Strays.pm describes them; and log entries, each [level, text].  Calls
# fail() if the file cannot be read, or a value is invalid.
sub flags_in
{
	my ($file) = @_;
	my %value_of_key = flatten(load_yaml($file), '');
	my (%given, @strays, @log_entries);
	for my $key (sort keys %value_of_key)
	{
		my $value = $value_of_key{$key};
		my $label = quoted($key) . ' in ' . quoted($file);
		next if is_empty($key, $value);
		fail("$label is not a section", 'Its keys follow in the next lines, indented.')
		  if is_section($key);

		my $spelling = $FLAG_OF_KEY{$key} // $key;
		my $flag = PgQuorum::Etcd::Flags::find($spelling);
		my $belongs_in_section = exists $KEY_OF_FLAG{$key};
		if (!$flag || $belongs_in_section)
		{
			push @strays, stray_of_key($key, $value, $label);
			next;
		}

		my $on_invalid =
		  is_unread_by_etcd($key, $flag) ? \&PgQuorum::Etcd::Sources::warn_and_ignore : \&fail;
		my $text = as_flag_text($flag->{type}, $value);
		if (defined $text)
		{
			push @log_entries,
			  PgQuorum::Etcd::Sources::add_given(\%given, $spelling, $text, $label, $on_invalid);
		}
		else
		{
			push @log_entries,
			  $on_invalid->("$label has a list or a section where a value is expected");
		}
	}
	return (\%given, \@strays, @log_entries);
}

sub is_section
{
	my ($key) = @_;
	return any { index($_, "$key.") == 0 } keys %FLAG_OF_KEY;
}

# Does the value leave the flag at its default?
sub is_empty
{
	my ($key, $value) = @_;
	return @$value == 0 if ref $value eq 'ARRAY';
	return 1 if !defined $value || $value eq '';

	# YAML::XS gives NULL as a text, with or without quotes.  It stays one where the default would
	# be another member, or would let more sites in.
	return 0 if $key =~ /\A(?:name|data-dir|initial-cluster-token|cors)\z/;
	return $value eq 'Null' || $value eq 'NULL';
}

# Does etcd 3.7 not look for this flag in its file?
sub is_unread_by_etcd
{
	my ($key, $flag) = @_;
	return 1 if PgQuorum::Etcd::Flags::is_removed($key) || $flag->{type} eq 'anything';
	return scalar($key =~ /\A(?:raft-.*|discovery-fallback|version|config-file)\z/);
}

# The stray of Strays.pm for a key that etcd does not have
sub stray_of_key
{
	my ($key, $value, $label) = @_;
	my $flag = flag_meant_by($key);
	my $flag_value = '';
	if ($value !~ /\A(?:0|false)\z/i)
	{
		my $text = as_flag_text($flag->{type}, $value) // "$value";
		($flag_value) = value_of($flag->{type}, $text);
	}
	my $right_key = $KEY_OF_FLAG{ $flag->{name} };
	return {
		flag => $flag,
		label => $label,
		value => $flag_value,
		why => 'there is no such key',
		hint => $right_key ? "Remove it, or make it \"$right_key\"." : 'Remove it.'
	};
}

# The flag that an unknown key seems to mean, or a made-up flag without a name
sub flag_meant_by
{
	my ($key) = @_;
	my ($side) = $key =~ /\A(client|peer)-transport-security\./;
	my $name = $key =~ s/.*\.//sr;
	$name = "peer-$name" if $name =~ /\Askip-client-san/;

	my $flag;
	if ($side)
	{
		# This is the name in etcd 3.3.
		$name = 'trusted-ca-file' if $name eq 'ca-file';
		$flag = PgQuorum::Etcd::Flags::find("$side-$name");
	}
	$flag //= PgQuorum::Etcd::Flags::find($name);

	# Whatever else is set in the two sections for security looks like a protection.
	return $flag // { name => '', type => 'bool', default => 'false', security => $side };
}

# The first document of the file, as a hash
sub load_yaml
{
	my ($file) = @_;
	my $subject = 'configuration file ' . quoted($file);
	fail("$subject is a folder") if -d $file;
	my $text = read_file($file);
	require YAML::XS;

	no warnings 'once';    ## no critic (ProhibitNoWarnings)
	local $YAML::XS::Boolean = 'JSON::PP';
	local $YAML::XS::LoadBlessed = 0;
	local $YAML::XS::LoadCode = 0;
	my ($document) = eval { YAML::XS::Load($text) };
	fail("$subject is not valid YAML", describe_yaml_error($@)) if $@;
	if (defined $document && ref $document ne 'HASH')
	{
		fail("$subject does not consist of lines like \"name: infra1\"");
	}
	return $document // {};
}

# An error of YAML::XS in one line
sub describe_yaml_error
{
	my ($error) = @_;
	my ($what, $where) =
	  $error =~ /The problem:\s*(.*)\s*was found at document: \d+(?:, (line.*))?/;
	return $error =~ s/\s+/ /gr if !defined $what;
	return ucfirst($what) . ($where ? " ($where)." : '.');
}

# The keys and values of a mapping and of its sections, each key with $prefix before it.  Of two
# equal keys, the later one counts.  As in etcd, the case of keys does not matter, and "<<" merges
# other mappings.  @ancestors are the mappings that contain this one: an alias of YAML can lead back
# to them.
sub flatten
{
	my ($mapping, $prefix, @ancestors) = @_;
	return if any { $_ == $mapping } @ancestors;
	push @ancestors, $mapping;

	# Of the merged mappings the first one wins, and the mapping's own keys win over all.
	my @pairs;
	my @merged = ref $mapping->{'<<'} eq 'ARRAY' ? @{ $mapping->{'<<'} } : ($mapping->{'<<'});
	for my $other (reverse @merged)
	{
		push @pairs, flatten($other, $prefix, @ancestors) if ref $other eq 'HASH';
	}
	for my $name (sort keys %$mapping)
	{
		next if $name eq '<<';
		my $key = $prefix . as_utf8(lc $name);
		my $value = $mapping->{$name};
		if (ref $value eq 'HASH' && is_section($key))
		{
			push @pairs, flatten($value, "$key.", @ancestors);
		}
		else
		{
			push @pairs, $key => $value;
		}
	}
	return @pairs;
}

# YAML::XS gives characters, but the command line has bytes.
sub as_utf8
{
	my ($text) = @_;
	utf8::encode($text);
	return $text;
}

# A value of YAML as it would be written on the command line for a flag of this type.  Returns undef
# in scalar context if it cannot be: for a mapping, or for a list where the flag takes none.
sub as_flag_text
{
	my ($type, $value) = @_;
	my $takes_list = $type =~ /list|urls|gates/;
	my @items = $takes_list && ref $value eq 'ARRAY' ? @$value : ($value);
	my @texts;
	for my $item (@items)
	{
		if (ref $item eq 'JSON::PP::Boolean')
		{
			push @texts, $item ? 'true' : 'false';
			next;
		}
		return if ref $item;
		push @texts, as_utf8($item // '');
	}
	my $text = join(',', @texts);

	if ($type eq 'bool')
	{
		return 'true' if $text =~ /\A(?:y|yes|on)\z/i;
		return 'false' if $text =~ /\A(?:n|no|off)\z/i;
	}

	# A whole number may be written as 1e9 or as 5.0.
	my $is_float = $text =~ /\A-?\d+(?=[.e])(?:\.\d*)?(?:e\+?\d+)?\z/ai;
	if ($type =~ /integer|unsigned|duration/ && $is_float && $text == int($text))
	{
		$text = sprintf('%.0f', $text);
	}

	# A duration without a unit is in nanoseconds.
	if ($type eq 'duration' && $text =~ /\A-?[\d_]+\z/a)
	{
		$text =~ tr/_//d;
		$text .= 'ns';
	}
	return $text;
}

1;
