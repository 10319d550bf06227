# PgQuorum::Etcd::Options - from etcd's command line and environment to the value of each flag.
#
# The result is the "options": a hash with the value (see Values.pm) of each flag that is honoured,
# by the flag's name.  Three more keys are added by FirstMembers.pm and LogFlags.pm:
# has_initial_cluster, initial_cluster_problem and log_rotation.
#
# The log is not open while the flags are read.  So functions return "log entries", each [level,
# text].
#
# During "pg_quorum etcd --check", fail() records the problem and returns (Launcher/Findings.pm).
# So parse() and what it calls have no effects, and may go on after a failure.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Options.pm

package PgQuorum::Etcd::Options;

use strict;
use warnings;
use File::Spec;
use List::Util qw(max min);
use Socket qw(AF_INET SOCK_DGRAM inet_ntoa);
use PgQuorum::Base::Address;
use PgQuorum::Base::Common;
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
use PgQuorum::Etcd::Values qw(default_of is_same_value quoted url_parts);

# GATEWAY_VERSION of the extension
use constant ETCD_VERSION => '3.7.0';

# The request of ioctl() for the address of a network interface
use constant SIOCGIFADDR => 0x8915;

# Read an array of arguments and a hash of variables.  Returns the options, and then log entries.
# Ends the program, with etcd's status, after a mistake, after --help and after --version.
sub parse
{
	my ($arguments, $environment) = @_;
	my $given = PgQuorum::Etcd::Sources::from_arguments(@$arguments);
	print_and_exit(help()) if !defined $given;
	if (given_value($given, 'version'))
	{
		print_and_exit('etcd Version: ' . ETCD_VERSION . "\nImplementation: pg_quorum\n");
	}

	my $file = given_value($given, 'config-file') || $environment->{ETCD_CONFIG_FILE};
	my (@log_entries, @strays);
	if ($file)
	{
		# The file replaces the command line and the variables.
		@strays = PgQuorum::Etcd::Strays::beside_file($file, $given, $environment);
		my ($given_in_file, $stray_keys, @file_entries) =
		  PgQuorum::Etcd::ConfigFile::flags_in($file);
		$given = $given_in_file;
		push @strays, @$stray_keys;
		@log_entries = ([ info => 'read the configuration file ' . quoted($file) ], @file_entries);
	}
	else
	{
		@log_entries = PgQuorum::Etcd::Sources::add_environment($given, $environment);
		if ($given->{'listen-client-urls'} && !$given->{'advertise-client-urls'})
		{
			fail('--advertise-client-urls is required when --listen-client-urls is set explicitly');
		}
	}

	my $options = default_options();
	push @log_entries, apply_given_flags($options, $given);
	$options->{'self-signed-cert-validity'} ||= 1 if $file;

	# The cost 0 stands for our own default, which is not etcd's.
	if (   !$given->{'bcrypt-cost'}
		|| !PgQuorum::Etcd::Checks::is_bcrypt_cost($options->{'bcrypt-cost'}))
	{
		$options->{'bcrypt-cost'} = 0;
	}

	for my $stray (@strays)
	{
		push @log_entries, PgQuorum::Etcd::Strays::check($options, $stray);
	}
	PgQuorum::Etcd::Strays::check_image_variables($options, $environment);
	push @log_entries, normalize($options);
	push @log_entries, PgQuorum::Etcd::Checks::check($options);
	for my $flag (grep { $_->{limits} } PgQuorum::Etcd::Flags::flags())
	{
		push @log_entries, apply_limits($options, $flag);
	}
	make_socket_paths_absolute($options);
	return ($options, @log_entries);
}

# Call fail() if the options do not name the first members in exactly one usable way.  etcd checks
# that only while it has no data.
sub check_first_start
{
	my ($options) = @_;
	return fail(@{ $options->{initial_cluster_problem} }) if $options->{initial_cluster_problem};

	my $has_endpoints = @{ $options->{'discovery-endpoints'} } > 0;
	my $has_token = $options->{'discovery-token'} ne '';
	my $ways = 0;
	$ways++ if $options->{has_initial_cluster};
	$ways++ if $options->{'discovery-srv'};
	$ways++ if $has_endpoints;

	my $hint = 'Choose one of --initial-cluster, --discovery-endpoints and --discovery-srv.';
	fail('multiple discovery or bootstrap flags are set', $hint) if $ways > 1;
	fail('both --discovery-token and --discovery-endpoints must be set')
	  if $has_token xor $has_endpoints;
	if ($ways == 0)
	{
		my $danger = 'without it, each member would found a cluster of its own';
		fail("--discovery needs the v2 API; $danger", $hint) if $options->{discovery} ne '';
		fail("--discovery-srv-name needs --discovery-srv; $danger", $hint)
		  if $options->{'discovery-srv-name'} ne '';
	}

	# A list that discovery finds is checked then.
	my $uses_discovery = $ways > 0 && !$options->{has_initial_cluster};
	PgQuorum::Etcd::Checks::check_initial_cluster($options) if !$uses_discovery;
	return;
}

# ---------------------------------------------------------------------------
# Help
# ---------------------------------------------------------------------------

sub print_and_exit
{
	my ($text) = @_;
	say_text($text);
	close_output();
	exit 0;
}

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
		my $spellings = join(', ', map { "--$_" } PgQuorum::Etcd::Flags::spellings($flag));
		my $default = $flag->{ignored} ? '' : " '$flag->{default}'";
		$text .= "  $spellings$default\n";
		$text .= '    ' . PgQuorum::Etcd::Flags::treatment($flag) . "\n";
	}
	$text .= "\nFeature gates:\n";
	for my $gate (PgQuorum::Etcd::Flags::gates())
	{
		$text .= "  $gate->{name}\n";
		$text .= '    ' . PgQuorum::Etcd::Flags::treatment($gate) . "\n";
	}
	return $text;
}

# ---------------------------------------------------------------------------
# From the given flags of Sources.pm to the options
# ---------------------------------------------------------------------------

# The value of a flag; undef if it was not given
sub given_value
{
	my ($given, $spelling) = @_;
	return $given->{$spelling} ? $given->{$spelling}{value} : undef;
}

sub default_options
{
	my %options;
	for my $flag (PgQuorum::Etcd::Flags::flags())
	{
		my $is_honoured = $flag->{setting} || $flag->{does};
		$options{ $flag->{name} } = default_of($flag) if $is_honoured;
	}
	return \%options;
}

# Returns log entries.
sub apply_given_flags
{
	my ($options, $given) = @_;
	my @log_entries;
	for my $spelling (sort keys %$given)
	{
		my $entry = $given->{$spelling};
		my $name = $entry->{flag}{name};

		# --NAME replaces --experimental-NAME.
		if ($spelling ne $name && $given->{$name})
		{
			fail("cannot set --$spelling and --$name at the same time", "Use --$name.")
			  if $entry->{is_argument};
			push @log_entries,
			  [ warn => "$entry->{label} is ignored: $given->{$name}{label} replaces it" ];
			next;
		}
		push @log_entries, apply_flag($options, $entry);
	}
	return @log_entries;
}

# Honour, ignore or refuse one given flag.  Returns log entries.
sub apply_flag
{
	my ($options, $entry) = @_;
	my ($flag, $value, $label) = @$entry{qw(flag value label)};
	return [ info => "$label is ignored: $flag->{ignored}" ] if $flag->{ignored};
	if ($flag->{refused})
	{
		return if is_same_value($value, default_of($flag));
		fail("$label is not supported: $flag->{refused}", 'Remove it.') if $entry->{is_argument};
		return [ warn => "$label is ignored: $flag->{refused}" ];
	}

	# An empty list leaves the default.
	my $is_empty_list = ref $value eq 'ARRAY' && !@$value;
	$options->{ $flag->{name} } = $value if !$is_empty_list;
	return if $flag->{type} ne 'gates';

	my @log_entries;
	for my $name (sort keys %$value)
	{
		my $gate = PgQuorum::Etcd::Flags::find_gate($name);
		push @log_entries, apply_flag($options, { flag => $gate, label => "feature gate $name" });
	}
	return @log_entries;
}

sub has_default
{
	my ($options, $name) = @_;
	return is_same_value($options->{$name}, default_of(PgQuorum::Etcd::Flags::find($name)));
}

# Fill in the defaults that depend on other flags, and give each value one spelling.  Returns log
# entries.
sub normalize
{
	my ($options) = @_;
	my @log_entries;
	push @log_entries,
	  advertise_default_address($options, 'listen-peer-urls', 'initial-advertise-peer-urls');
	push @log_entries,
	  advertise_default_address($options, 'listen-client-urls', 'advertise-client-urls');
	$options->{'data-dir'} ||= File::Spec->rel2abs("$options->{name}.etcd");
	for my $name (qw(auto-compaction-mode auto-compaction-retention tls-min-version log-level))
	{
		$options->{$name} ||= PgQuorum::Etcd::Flags::find($name)->{default};
	}

	my %level_of_alias = (dpanic => 'panic', warning => 'warn');
	my $level = lc($options->{'log-level'});
	$options->{'log-level'} = $level_of_alias{$level} // $level;
	$options->{'auto-compaction-retention'} =~ s/\A\+(?=\d)//;

	# As in etcd, either of the two flags turns pings off.
	$options->{'grpc-keepalive-interval'} = 0 if $options->{'grpc-keepalive-timeout'} <= 0;

	PgQuorum::Etcd::LogFlags::normalize($options);
	my $has_default_cluster = has_default($options, 'initial-cluster');
	push @log_entries, PgQuorum::Etcd::FirstMembers::normalize($options, $has_default_cluster);
	push @log_entries, PgQuorum::Etcd::PeerPort::choose_port($options);
	push @log_entries, PgQuorum::Etcd::AuthToken::normalize($options);
	push @log_entries, PgQuorum::Etcd::Tls::drop_unused_files($options);
	return @log_entries;
}

# If a member listens on 0.0.0.0 and advertises the default, etcd advertises the address of the
# default route.  The arguments are the names of two such flags.  Returns log entries.
sub advertise_default_address
{
	my ($options, $listen_flag, $advertise_flag) = @_;
	my ($first_url) = sort @{ $options->{$listen_flag} };
	my (undef, $host, $port) = url_parts($first_url);
	return if !defined $port || $host ne '0.0.0.0' || !has_default($options, $advertise_flag);

	my $address = default_route_address();
	return if !defined $address;
	$options->{$advertise_flag} = ["http://$address:$port"];
	return [ info => "--$advertise_flag is http://$address:$port, after the default route" ];
}

# The IPv4 address of the interface that has the default route; undef in scalar context if there is
# none
sub default_route_address
{
	return if !-r '/proc/net/route';

	# The default route has 0 as its destination and, six columns further, as its mask.
	my ($interface) = read_file('/proc/net/route') =~ /^(\S+)\t0{8}\t(?:\S+\t){5}0{8}\t/m;
	return if !defined $interface;

	# A struct ifreq: the name, and a struct sockaddr_in with the address in its bytes 4 to 7
	my $request = pack('a16 x24', $interface);
	socket(my $socket, AF_INET, SOCK_DGRAM, 0) or return;
	ioctl($socket, SIOCGIFADDR, $request) or return;
	return inet_ntoa(substr($request, 20, 4));
}

# Bring the number of a flag within the limits of its setting.  Returns log entries.
sub apply_limits
{
	my ($options, $flag) = @_;
	my $name = $flag->{name};
	my $value = $options->{$name} || $flag->{zero} || 0;
	my ($least, $most) = @{ $flag->{limits} };
	my $limited = min(max($value, $least), $most);
	$options->{$name} = $limited;

	# In etcd, a number below 0 turns something off, as 0 does here.
	return if $limited == $value || $limited == 0;
	my $unit = $flag->{type} eq 'duration' ? 'ms' : '';
	my $bound = $limited > $value ? 'least' : 'most';
	return [ warn => "--$name is $limited$unit, the $bound that is possible" ];
}

# The launcher and its server run in other directories than the caller.
sub make_socket_paths_absolute
{
	my ($options) = @_;
	for my $name (PgQuorum::Etcd::Flags::client_listeners())
	{
		for my $url (@{ $options->{$name} })
		{
			my ($scheme, $path) = $url =~ m{\A(unixs?):(?://)?(.+)}s;
			$url = "$scheme://" . File::Spec->rel2abs($path) if defined $path;
		}
	}
	return;
}

1;
