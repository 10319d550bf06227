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
use Socket qw(AF_INET SOCK_DGRAM inet_ntoa);
use PgQuorum::Address;
use PgQuorum::Common;
use PgQuorum::Etcd::AuthToken;
use PgQuorum::Etcd::Checks;
use PgQuorum::Etcd::ConfigFile;
use PgQuorum::Etcd::FirstMembers;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::LogFlags;
use PgQuorum::Etcd::PeerPort;
use PgQuorum::Etcd::Sources;
use PgQuorum::Etcd::Strays;
use PgQuorum::Etcd::Tls;
use PgQuorum::Etcd::Values qw(default_of same shown url_parts);

# GATEWAY_VERSION of the extension
use constant ETCD_VERSION => '3.7.0';

use constant SIOCGIFADDR => 0x8915;

# Returns a hash with the value of each flag that is honoured, and lines for the log as
# [level, text].  Ends the program, with etcd's status, if no member is to be started.
sub parse
{
	my ($arguments, $environment) = @_;
	my $given = PgQuorum::Etcd::Sources::from_arguments(@$arguments) // print_and_exit(help());
	print_and_exit('etcd Version: ' . ETCD_VERSION . "\nImplementation: pg_quorum\n")
	  if $given->{version} && $given->{version}{value};

	my $file =
	  $given->{'config-file'} && $given->{'config-file'}{value} || $environment->{ETCD_CONFIG_FILE};
	my (@lines, @strays);
	if ($file)
	{
		@strays = PgQuorum::Etcd::Strays::beside_file($file, $given, $environment);
		($given, my $stray_keys, @lines) = PgQuorum::Etcd::ConfigFile::flags_in($file);
		push @strays, @$stray_keys;
		unshift @lines, [ info => 'read the configuration file ' . shown($file) ];
	}
	else
	{
		@lines = PgQuorum::Etcd::Sources::add_environment($given, $environment);
		fail('--advertise-client-urls is required when --listen-client-urls is set explicitly')
		  if $given->{'listen-client-urls'} && !$given->{'advertise-client-urls'};
	}

	my %options = map { ($_->{name} => default_of($_)) }
	  grep { $_->{setting} || $_->{does} } PgQuorum::Etcd::Flags::flags();
	for my $spelling (sort keys %$given)
	{
		my $one = $given->{$spelling};
		my $newer = $given->{ $one->{flag}{name} } // $one;
		fail("cannot set --$spelling and --$one->{flag}{name} at the same time",
			"Use --$one->{flag}{name}.")
		  if $newer != $one && $one->{is_argument};
		push @lines, $newer == $one
		  ? take(\%options, $one)
		  : [ warn => "$one->{label} is ignored: $newer->{label} replaces it" ];
	}
	$options{'self-signed-cert-validity'} ||= 1 if $file;
	$options{'bcrypt-cost'} = 0
	  if !$given->{'bcrypt-cost'} || !PgQuorum::Etcd::Checks::is_cost($options{'bcrypt-cost'});
	push @lines, map { PgQuorum::Etcd::Strays::pass_over(\%options, $_) } @strays;
	push @lines, complete(\%options), PgQuorum::Etcd::Checks::check(\%options);
	push @lines, map { limit(\%options, $_) } grep { $_->{limits} } PgQuorum::Etcd::Flags::flags();
	make_absolute(\%options);
	return (\%options, @lines);
}

# What etcd checks only while it has no data
sub check_first_start
{
	my ($options) = @_;
	return fail(@{ $options->{initial_cluster_problem} }) if $options->{initial_cluster_problem};
	my $ways = grep { $_ } $options->{has_initial_cluster}, $options->{'discovery-srv'},
	  scalar @{ $options->{'discovery-endpoints'} };
	my $choose = 'Choose one of --initial-cluster, --discovery-endpoints and --discovery-srv.';
	fail('multiple discovery or bootstrap flags are set', $choose) if $ways > 1;
	fail('both --discovery-token and --discovery-endpoints must be set')
	  if $options->{'discovery-token'} ne '' xor @{ $options->{'discovery-endpoints'} };
	fail('--discovery needs the v2 API; without it, each member would found a cluster of its own',
		$choose)
	  if !$ways && $options->{discovery} ne '';
	fail(
		'--discovery-srv-name needs --discovery-srv; without it, each member would found a cluster of its own',
		$choose) if !$ways && $options->{'discovery-srv-name'} ne '';
	return if $ways && !$options->{has_initial_cluster};
	return PgQuorum::Etcd::Checks::check_initial_cluster($options);
}

sub print_and_exit { my ($text) = @_; say_text($text); close_output(); exit 0 }

sub help
{
	my $text = <<'TEXT';
Usage: pg_quorum etcd [--check] [FLAG]...

Runs a member in etcd's place, with the flags of etcd 3.5 to 3.7.  Each flag can also be given
as a variable: ETCD_DATA_DIR for --data-dir.  The default follows the name of the flag.

With --check it changes nothing, and says whether it could take over the etcd that has these
flags, which may be running.  The exit status is 0 if so.

TEXT
	for my $flag (PgQuorum::Etcd::Flags::flags())
	{
		$text .= '  '
		  . join(', ', map { "--$_" } PgQuorum::Etcd::Flags::spellings($flag))
		  . ($flag->{ignored} ? '' : " '$flag->{default}'")
		  . "\n    "
		  . PgQuorum::Etcd::Flags::treatment($flag) . "\n";
	}
	return "$text\nFeature gates:\n"
	  . join('',
		map { "  $_->{name}\n    " . PgQuorum::Etcd::Flags::treatment($_) . "\n" }
		  PgQuorum::Etcd::Flags::gates());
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
		fail("$label is not supported: $flag->{refused}", 'Remove it.') if $given->{is_argument};
		return [ warn => "$label is ignored: $flag->{refused}" ];
	}
	$options->{ $flag->{name} } = $value if ref $value ne 'ARRAY' || @$value;
	return ref $value eq 'HASH'
	  ? map {
		take($options, { flag => PgQuorum::Etcd::Flags::find_gate($_), label => "feature gate $_" })
	  } sort keys %$value
	  : ();
}

# The defaults that depend on other flags, and one spelling for each value.  Returns lines for the log.
sub complete
{
	my ($options) = @_;
	my $is_default =
	  sub { return same($options->{ $_[0] }, default_of(PgQuorum::Etcd::Flags::find($_[0]))) };
	my @lines;
	for (
		[qw(listen-peer-urls initial-advertise-peer-urls)],
		[qw(listen-client-urls advertise-client-urls)])
	{
		my ($listen, $advertise) = @$_;
		my (undef, $host, $port) = url_parts((sort @{ $options->{$listen} })[0]);
		next if !defined $port || $host ne '0.0.0.0' || !$is_default->($advertise);
		my $address = default_address() // next;
		$options->{$advertise} = ["http://$address:$port"];
		push @lines, [ info => "--$advertise is http://$address:$port, after the default route" ];
	}
	$options->{'data-dir'} ||= File::Spec->rel2abs("$options->{name}.etcd");
	$options->{$_} ||= PgQuorum::Etcd::Flags::find($_)->{default}
	  for qw(auto-compaction-mode auto-compaction-retention tls-min-version log-level);
	$options->{'log-level'} =
	  lc($options->{'log-level'}) =~ s/\Adpanic\z/panic/r =~ s/\Awarning\z/warn/r;
	$options->{'auto-compaction-retention'} =~ s/\A\+(?=\d)//;
	# as in etcd, either of them turns pings off
	$options->{'grpc-keepalive-interval'} = 0 if $options->{'grpc-keepalive-timeout'} <= 0;
	PgQuorum::Etcd::LogFlags::complete($options);
	return (
		@lines,
		PgQuorum::Etcd::FirstMembers::complete($options, $is_default->('initial-cluster')),
		PgQuorum::Etcd::PeerPort::choose($options),
		PgQuorum::Etcd::AuthToken::complete($options),
		PgQuorum::Etcd::Tls::drop_unused_files($options));
}

# The paths of sockets.  The launcher and its server run in other directories.
sub make_absolute
{
	my ($options) = @_;
	for my $urls (@$options{qw(listen-client-urls listen-client-http-urls listen-metrics-urls)})
	{
		s{\A(unixs?):(?://)?(.+)}{"$1://" . File::Spec->rel2abs("$2")}se for @$urls;
	}
	return;
}

# The IPv4 address of the interface that has the default route; undef if there is none.
sub default_address
{
	my ($interface) =
	  -r '/proc/net/route'
	  ? read_file('/proc/net/route') =~ /^(\S+)\t0{8}\t(?:\S+\t){5}0{8}\t/m
	  : ()
	  or return;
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
	my $limited = $options->{ $flag->{name} } =
	  $value < $least ? $least : $value > $most ? $most : $value;
	# what is below 0 turns something off, as 0 does here
	return if $limited == $value || $limited == 0;
	return [warn => "--$flag->{name} is $limited"
		  . ($flag->{type} eq 'duration' ? 'ms' : '')
		  . ', the '
		  . ($limited > $value ? 'least' : 'most')
		  . ' that is possible' ];
}

1;
