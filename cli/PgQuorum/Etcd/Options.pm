# PgQuorum::Etcd::Options - from etcd's command line and environment to the value of each flag.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Options.pm

package PgQuorum::Etcd::Options;

use strict;
use warnings;
use File::Spec;
use List::Util 'uniq';
use Socket qw(AF_INET SOCK_DGRAM inet_ntoa);
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::ConfigFile;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Values qw(value_of shown url_parts);

# GATEWAY_VERSION of the extension
use constant ETCD_VERSION => '3.7.0';

use constant SIOCGIFADDR => 0x8915;

# Returns a hash with the value of each flag that is honoured, and lines for the log as
# [level, text].  Ends the program, with etcd's status, if no member is to be started.
sub parse
{
	my ($arguments, $environment) = @_;
	my $given = PgQuorum::Etcd::Sources::from_arguments(@$arguments) // print_and_exit(help());
	print_and_exit('etcd Version: ' . ETCD_VERSION . "\nImplementation: pg_quorum\n") if $given->{version} && $given->{version}{value};

	my $file = $given->{'config-file'} && $given->{'config-file'}{value} || $environment->{ETCD_CONFIG_FILE};
	my @lines;
	if ($file) { ($given, @lines) = from_file($file, $given, $environment) }
	else
	{
		@lines = PgQuorum::Etcd::Sources::add_environment($given, $environment);
		fail('--advertise-client-urls is required when --listen-client-urls is set explicitly') if $given->{'listen-client-urls'} && !$given->{'advertise-client-urls'};
	}

	my %options = map { ($_->{name} => default_of($_)) } grep { $_->{setting} || $_->{does} } PgQuorum::Etcd::Flags::flags();
	for my $spelling (sort keys %$given)
	{
		my $name = $given->{$spelling}{flag}{name};
		fail("cannot set --$spelling and --$name at the same time", "Use --$name.") if $spelling ne $name && $given->{$name};
		push @lines, take(\%options, $given->{$spelling});
	}
	push @lines, complete(\%options), PgQuorum::Etcd::Checks::check(\%options);
	push @lines, map { limit(\%options, $_) } grep { $_->{limits} } PgQuorum::Etcd::Flags::flags();
	make_absolute(\%options);
	return (\%options, @lines);
}

# What etcd checks only while it has no data
sub check_first_start
{
	my ($options) = @_;
	refuse($options->{refused_at_first_start}) if $options->{refused_at_first_start};
	return PgQuorum::Etcd::Checks::check_initial_cluster($options);
}

sub refuse
{
	my ($given) = @_;
	my $flag = $given->{flag};
	return fail("$given->{label} is not supported: $flag->{refused}", 'Remove it' . ($flag->{default} eq '' ? '.' : ", or set it to $flag->{default}."));
}

sub print_and_exit { my ($text) = @_; say_text($text); close_output(); exit 0 }

sub help
{
	my $text = <<'TEXT';
Usage: pg_quorum etcd [FLAG]...

Runs a member in etcd's place, with the flags of etcd 3.5 to 3.7.  Each flag can also be given
as a variable: ETCD_DATA_DIR for --data-dir.  The default follows the name of the flag.

TEXT
	for my $flag (PgQuorum::Etcd::Flags::flags())
	{
		$text .= '  ' . join(', ', map { "--$_" } PgQuorum::Etcd::Flags::spellings($flag)) . ($flag->{ignored} ? '' : " '$flag->{default}'")
		  . "\n    " . PgQuorum::Etcd::Flags::treatment($flag) . "\n";
	}
	return "$text\nFeature gates:\n" . join('', map { "  $_->{name}\n    " . PgQuorum::Etcd::Flags::treatment($_) . "\n" } PgQuorum::Etcd::Flags::gates());
}

sub default_of { my ($flag) = @_; return scalar value_of($flag->{type}, $flag->{default}) }
sub same { my (@two) = @_; my ($one, $other) = map { ref eq 'ARRAY' ? "@$_" : $_ } @two; return $one eq $other }

# A configuration file replaces all flags and variables.
sub from_file
{
	my ($file, $arguments, $environment) = @_;
	my ($given, @lines) = PgQuorum::Etcd::ConfigFile::flags_in($file);
	my %spelling_of = PgQuorum::Etcd::Sources::variables($environment);
	my @lost = values %$arguments;
	for my $name (grep { $environment->{$_} ne '' } keys %spelling_of)
	{
		my $flag = PgQuorum::Etcd::Flags::find($spelling_of{$name});
		push @lost, { flag => $flag, label => $name, value => (value_of($flag->{type}, $environment->{$name}))[0] // '' };
	}
	for my $lost (sort { $a->{label} cmp $b->{label} } grep { $_->{flag}{name} ne 'config-file' } @lost)
	{
		my $flag = $lost->{flag};
		my @harmless = (default_of($flag), map { $given->{$_} ? $given->{$_}{value} : () } PgQuorum::Etcd::Flags::spellings($flag));
		fail("$lost->{label} has no effect beside a configuration file, and concerns security", 'Move it into ' . shown($file) . ', or remove it.')
		  if $flag->{security} && !grep { same($_, $lost->{value}) } @harmless;
		push @lines, [ warn => "$lost->{label} is ignored: the configuration file replaces all flags and variables" ];
	}
	return ($given, [ info => 'read the configuration file ' . shown($file) ], @lines);
}

# Honour, ignore or refuse a flag that was given.  Returns lines for the log.
sub take
{
	my ($options, $given) = @_;
	my ($flag, $value, $label) = @$given{qw(flag value label)};
	return [ info => "$label is ignored: $flag->{ignored}" ] if $flag->{ignored};
	if ($flag->{refused})
	{
		return if same($value, default_of($flag));
		refuse($given) if !PgQuorum::Etcd::Flags::is_for_first_start($flag);
		$options->{refused_at_first_start} //= $given;
		return [ info => "$label counts only at a first start" ];
	}
	$options->{ $flag->{name} } = $value if ref $value ne 'ARRAY' || @$value;
	return ref $value eq 'HASH' ? map { take($options, { flag => PgQuorum::Etcd::Flags::find_gate($_), label => "feature gate $_" }) } sort keys %$value : ();
}

# The defaults that depend on other flags.  Returns lines for the log.
sub complete
{
	my ($options) = @_;
	my $is_default = sub { return same($options->{ $_[0] }, default_of(PgQuorum::Etcd::Flags::find($_[0]))) };
	my @lines;
	for ([qw(listen-peer-urls initial-advertise-peer-urls)], [qw(listen-client-urls advertise-client-urls)])
	{
		my ($listen, $advertise) = @$_;
		my (undef, $host, $port) = url_parts((sort @{ $options->{$listen} })[0]);
		next if $host ne '0.0.0.0' || !$is_default->($advertise);
		my $address = default_address() // next;
		$options->{$advertise} = ["http://$address:$port"];
		push @lines, [ info => "--$advertise is http://$address:$port, after the default route" ];
	}
	$options->{'initial-cluster'} = join(',', map { "$options->{name}=$_" } @{ $options->{'initial-advertise-peer-urls'} })
	  if !$is_default->('name') && $is_default->('initial-cluster');
	$options->{'data-dir'} ||= File::Spec->rel2abs("$options->{name}.etcd");
	$options->{$_} ||= PgQuorum::Etcd::Flags::find($_)->{default} for qw(auto-compaction-mode auto-compaction-retention tls-min-version log-level);
	$options->{'log-level'} =~ s/\Adpanic\z/panic/;
	# as in etcd, either of them turns pings off
	$options->{'grpc-keepalive-interval'} = 0 if $options->{'grpc-keepalive-timeout'} <= 0;
	return @lines;
}

# The paths within values.  The launcher and its server run in other directories.
sub make_absolute
{
	my ($options) = @_;
	my $absolute = sub { return File::Spec->rel2abs($_[0]) };
	for my $urls (@$options{qw(listen-client-urls listen-client-http-urls listen-metrics-urls)})
	{
		s{\A(unixs?):(?://)?(.+)}{"$1://" . $absolute->("$2")}se for @$urls;
	}
	$options->{'auth-token'} =~ s/,\s*(pub-key|priv-key)\s*=\s*([^,]+)/",$1=" . $absolute->("$2")/ge;
	$options->{'log-outputs'} = [ uniq map { m{\A(?:default|systemd/journal)\z} ? 'stderr' : /\Astd(?:err|out)\z/ ? $_ : $absolute->($_) } @{ $options->{'log-outputs'} } ];
	return;
}

# The IPv4 address of the interface that has the default route; undef if there is none.
sub default_address
{
	my ($interface) = -r '/proc/net/route' ? read_file('/proc/net/route') =~ /^(\S+)\t0{8}\t(?:\S+\t){5}0{8}\t/m : () or return;
	socket(my $socket, AF_INET, SOCK_DGRAM, 0) or return;
	my $request = pack('a16 x24', $interface);
	return ioctl($socket, SIOCGIFADDR, $request) ? inet_ntoa(substr($request, 20, 4)) : undef;
}

# Bring a number within the limits of its setting.  Returns lines for the log.
sub limit
{
	my ($options, $flag) = @_;
	my $value = $options->{ $flag->{name} } || $flag->{zero} // 0;
	my ($least, $most) = @{ $flag->{limits} };
	my $limited = $options->{ $flag->{name} } = $value < $least ? $least : $value > $most ? $most : $value;
	# what is below 0 turns something off, as 0 does here
	return if $limited == $value || $limited == 0;
	return [ warn => "--$flag->{name} is $limited" . ($flag->{type} eq 'duration' ? 'ms' : '') . ', the ' . ($limited > $value ? 'least' : 'most') . ' that is possible' ];
}

1;
