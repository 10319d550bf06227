# EtcdDraw - draws configurations of one member from etcd's own help and sample file.
#
#   my $draws = EtcdDraw->new(help => $text, older => $text, sample => $text);
#   my $drawn = $draws->draw($seed);    # arguments, variables, and perhaps the text of a file
#
# It knows nothing of our table of flags.  The addresses and files are those of EtcdTrial.pm.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/EtcdDraw.pm

package EtcdDraw;

use strict;
use warnings;
use Dice 'pick';
use Digest::MD5 'md5';
use Encode qw(decode encode);
use JSON::XS;
use List::Util 'pairs';
use YAML::XS ();

my $JWT = 'jwt,sign-method=ES256,priv-key=../tls/member.key';

# Values that the help does not suggest.  Tiny sizes and long elections would keep etcd from answering.
my @VALUES = (
	qr/^name$/ => [ qw(infra1 Infra-1.example.org 1 a;b), 'my member', "gr\xc3\xbcn" ],
	qr/^initial-cluster$/ => [
		'',
		qw(default=http://old old=http://10.77.0.9:2380 http://localhost:2380 default= default=http://localhost:2380/)
	],
	qr/^initial-cluster-state$/ => [qw(new new existing)],
	qr/^heartbeat-interval$/ => [qw(20 100 150)],
	qr/^election-timeout$/ => [qw(500 1000 1500)],
	qr/^max-request-bytes$/ => [qw(1000 10485760 1073741824)],
	qr/^quota-backend-bytes$/ => [qw(0 -1 8589934592 9223372036854775807)],
	qr/^auto-compaction-mode$/ => [qw(periodic revision)],
	qr/^auto-compaction-retention$/ => [ '', qw(0 1 +1 1000 5m 1.5h 72h0m0s -1h) ],
	qr/^auth-token$/ =>
	  [ '', 'simple', 'simple,ttl=5m', $JWT, "$JWT,pub-key=,ttl=1h30m", "$JWT,kid=1,ttl=" ],
	qr/^bcrypt-cost$/ => [qw(0 4 8 10 12 13 32)],
	qr/^log-level$/ => [ '', qw(debug INFO Warn warning ERROR dpanic panic fatal) ],
	qr/^log-outputs?$/ => [
		qw(default stdout stderr etcd.log /dev/null file:///run/trial/etcd.log), 'stderr,etcd.log'
	],
	qr/^cors$/ => [ '*', 'http://page.test:80', 'https://a.test:443, http://page.test:80' ],
	qr/^host-whitelist$/ => [ '*', 'localhost', 'localhost,a.test:2379', 'other.test,localhost' ],
	qr/^cipher-suites$/ => [
		'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
		'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384'
	],
	qr/^tls-m..-version$/ => [ '', qw(TLS1.2 TLS1.3) ],
	qr/^v2-deprecation$/ => [qw(write-only gone)],
	qr/^proxy$/ => [qw(off on readonly)],
	qr/^discovery(?:-proxy|-endpoints)?$/ => [ '', 'http://127.0.0.1:9' ],
	qr/^wal-dir$/ => [ '', 'data/member/wal' ],
	qr/-allowed-/ => [ 'member', 'other,member' ],
	qr/crl-file$/ => [ '', qw(../tls/ca.crl /run/tls/ca.crl missing) ],
	qr/ca-file$|cacert$/ => [ '', qw(../tls/ca.crt /run/tls/ca.crt missing) ],
	qr/cert(?:-file)?$/ => [ '', qw(../tls/member.crt /run/tls/member.crt missing) ],
	qr/key(?:-file)?$/ => [ '', qw(../tls/member.key /run/tls/member.key missing) ]);

my %VALUES_OF_KIND = (
	bool => [qw(true false)],
	number => [qw(0 1 7 100000 4294967295)],
	time => [qw(0s 250ms 90s 1.5h -1s)],
	text => [ '', 'other' ]);

# What people and templates do to a value
my @SLIPS = (
	sub { uc },
	sub { uc },
	sub { lc },
	sub { ucfirst },
	sub { '' },
	sub { '' },
	sub { '' },
	sub { "$_ " },
	sub { " $_" },
	sub { "$_," },
	sub { "$_." },
	sub { "$_/" },
	sub { "\"$_\"" },
	sub { "$_\r" },
	sub { "$_\xc2\xa0" });

# What editors do to a file
my @SAVINGS = (
	sub { s/\n/\r\n/gr },
	sub { tr/\n/\r/r },
	sub { s/\n/chance(0.5) ? "\r\n" : "\n"/ger },
	sub { s/\n\z//r },
	sub { "$_\n\n   \n" },
	sub { s/\n/ \n/gr },
	sub { "\xef\xbb\xbf$_" },
	sub { encode(pick(qw(UTF-16LE UTF-16BE)), "\x{feff}" . decode('UTF-8', $_)) },
	sub { "# gr\xfcn\n$_" },
	sub { "---\n$_...\n" },
	sub { "$_---\n" },
	sub { s/^/  /mgr },
	sub { s/^  /\t/mgr },
	sub { "```yaml\n$_```\n" });

sub chance { my ($share) = @_; return rand() < $share }
sub changed { my ($text, @changes) = @_; local $_ = $text; return pick(@changes)->() }

# The default of each flag
sub defaults_in { my ($help) = @_; return $help =~ /^  --([\w-]+) ?'?(.*?)'?$/mg }

sub new
{
	my ($class, %texts) = @_;
	my %present = defaults_in($texts{help});
	my %default = (defaults_in($texts{older}), %present);
	# the help of 3.7 still has these
	delete @present{qw(discovery discovery-proxy)};
	return bless {
		default => \%default,
		flags => [ grep { !/-urls$|^data-dir$/ } sort keys %present ],
		leftovers => [ grep { !exists $present{$_} } sort keys %default ],
		gates => [ $texts{help} =~ /^\s+(\w+)=true\|false/mg ],
		sample => $texts{sample}
	}, $class;
}

sub kind
{
	my ($self, $flag) = @_;
	my $default = $self->{default}{$flag} // return 'text';
	return 'text' if $flag eq 'auto-compaction-retention';
	return 'bool' if $default =~ /^(?:true|false)$/ || $flag =~ /mlock$|gateway$/;
	return 'number' if $default =~ /^\d+$|^math/ || $flag =~ /-(?:megabytes|entries)$/;
	return $default =~ /^\d+m?[smh]$/ || $flag =~ /-(?:interval|time)$/ ? 'time' : 'text';
}

sub value
{
	my ($self, $flag) = @_;
	return join(',', map { pick(@{ $self->{gates} }) . '=' . pick(qw(true False 0)) } 0 .. rand 2)
	  if $flag eq 'feature-gates';
	my ($special) = grep { $flag =~ $_->key } pairs @VALUES;
	return pick(@{ $special->value }) if $special;
	my ($default, $kind) = ($self->{default}{$flag}, $self->kind($flag));
	return $default !~ /^$|^math/
	  && chance($kind eq 'text' ? 0.8 : 0.2) ? $default : pick(@{ $VALUES_OF_KIND{$kind} });
}

sub urls
{
	my ($scheme, $port) = @_;
	my $hosts = pick(
		qw(localhost 127.0.0.1 127.0.0.1 0.0.0.0 [::] [::1] 10.77.0.1),
		'localhost 10.77.0.1',
		'localhost [::1]',
		'127.0.0.1 127.0.0.1');
	$port = pick(0, 0, 0, '', "0$port") if chance(0.2);
	return join(
		pick(',', ',', ', '),
		map { (chance(0.1) ? uc $scheme : $scheme) . "://$_:$port" } split(' ', $hosts));
}

sub tls
{
	my ($prefix) = @_;
	return ("${prefix}auto-tls" => 'true') if chance(0.25);
	return (
		"${prefix}cert-file" => '../tls/member.crt',
		"${prefix}key-file" => '/run/tls/member.key',
		chance(0.6)
		? ( "${prefix}trusted-ca-file" => '../tls/ca.crt',
			"${prefix}client-cert-auth" => pick(qw(true false)))
		: ());
}

# Flags for the addresses that go together.  Drawn one by one, hardly any would.
sub layout
{
	my ($self) = @_;
	my ($client, $peer) = map { chance(0.25) ? 'https' : 'http' } 1, 2;
	my %set = (
		'data-dir' => pick(qw(data data/ /run/trial/data)),
		$client eq 'https' ? tls('') : (), $peer eq 'https' ? tls('peer-') : ());
	$set{name} = $self->value('name') if chance(0.7);
	if (chance(0.8))
	{
		$set{'listen-client-urls'} = urls($client, 2379)
		  . (
			chance(0.2)
			? ',' . pick(qw(http://127.0.0.1:4001 unix://client:1 unix:///run/trial/client))
			: '');
		$set{'advertise-client-urls'} = pick(
			"$client://member:2379", "$client://10.77.0.1:2379,http://[::1]:4001",
			"$client://127.0.0.1:0", 'http://localhost:2379');
	}
	$set{'listen-metrics-urls'} = urls(pick($client, 'http'), 2381) if chance(0.25);
	$set{'listen-client-http-urls'} = urls($client, 2382) if chance(0.1);
	$set{'listen-peer-urls'} = urls($peer, 2380) if chance(0.7);
	return %set if chance(0.4);
	my @own = map { "$peer://$_" } split(
		' ',
		pick(
			qw(localhost:2380 member:2380 10.77.0.1:2380 [::1]:2380 127.0.0.1:0),
			'127.0.0.1:2380 10.77.0.1:2380'));
	$set{'initial-advertise-peer-urls'} = join(',', @own);
	$set{'initial-cluster'} =
	  join(',', map { ($set{name} // 'default') . "=$_" } @own) . pick('', '', ',')
	  if !$set{name} || chance(0.6);
	return %set;
}

sub draw
{
	my ($self, $seed) = @_;
	srand(unpack('N', md5($seed)));
	my %set = $self->layout;
	my @flags = (
		(map { pick(@{ $self->{flags} }) } 0 .. rand 7),
		grep { chance(0.08) } qw(log-level auth-token enable-grpc-gateway initial-cluster));
	$set{$_} = $self->value($_) for @flags;
	$set{s/cert-file/key-file/r} //= '../tls/member.key'
	  for grep { /cert-file/ && $set{$_} && chance(0.7) } sort keys %set;
	$set{'log-outputs'} //= 'etcd.log' if $set{'enable-log-rotation'} && chance(0.7);
	# with both, a first start would wait for the service
	delete $set{'discovery-token'} if $set{'discovery-endpoints'};

	# With a slip in one of these lists etcd shuts everybody out, and in a folder it has other data.
	my @prone = grep { !/-dir$|whitelist|allowed/ } sort keys %set;
	$set{$_} = changed($set{$_}, @SLIPS) for @prone && chance(0.25) ? pick(@prone) : ();
	my @old =
	  ((map { pick(@{ $self->{leftovers} }) } 1 .. rand 4), grep { chance(0.1) } 'enable-v2');
	my %leftovers =
	  map { ($_ => chance(0.3) ? changed($self->value($_), @SLIPS) : $self->value($_)) } @old;

	my $drawn = { arguments => [], variables => {} };
	if (chance(0.35))
	{
		$drawn->{file} = $self->file(%set, %leftovers);
		%set = (
			'config-file' => 'etcd.yml',
			map { ($_ => $self->value($_)) } chance(0.3) ? pick(@{ $self->{flags} }) : ());
	}
	my $in_variables = pick(0, 0.5, 1);
	for my $flag (sort(keys %set), sort keys %leftovers)
	{
		my $value = $self->spelt($flag, $set{$flag} // $leftovers{$flag});
		if (exists $leftovers{$flag} || chance($in_variables))
		{
			$drawn->{variables}{ 'ETCD_' . uc($flag) =~ tr/-/_/r } = $value;
		}
		else { push @{ $drawn->{arguments} }, $self->words($flag, $value) }
	}
	return $drawn;
}

# All of a configuration, to be searched
sub as_text
{
	my ($drawn) = @_;
	return
	  join("\n", @{ $drawn->{arguments} }, %{ $drawn->{variables} }, $drawn->{file} // ()) =~
	  tr/\0//dr;
}

# Another of Go's spellings
sub spelt
{
	my ($self, $flag, $value) = @_;
	return pick($value, $value, uc $value, ucfirst $value, substr($value, 0, 1),
		0 + ($value eq 'true'))
	  if $value =~ /\A(?:true|false)\z/;
	return
		 $self->kind($flag) eq 'number'
	  && $value =~ /\A\d+\z/
	  && chance(0.1) ? sprintf(pick('0x%X', '0%o'), $value) : $value;
}

sub words
{
	my ($self, $flag, $value) = @_;
	my $word = pick('--', '--', '-') . $flag;
	return $value eq 'true' ? $word : "$word=$value" if $self->kind($flag) eq 'bool';
	return chance(0.5) ? "$word=$value" : ($word, $value);
}

# A value as the file has it
sub typed
{
	my ($self, $flag, $value) = @_;
	my %nanoseconds = (ms => 1e6, s => 1e9, m => 60e9, h => 3600e9);
	my $kind = $self->kind($flag);
	my $is_list = $flag =~ /^log-outputs$|^cipher-suites$|-allowed-/;
	return $kind eq 'text' && !$is_list ? pick('', undef) : undef if $value eq '';
	# only in the file, etcd listens twice on a repeated URL
	return $value =~ s{//(127.0.0.1:\d*)\K, ?\w+://\1}{}r if $flag =~ /^listen/;
	return [ split(/,/, $value) ] if $is_list;
	return lc $value eq 'true' ? JSON::XS::true : JSON::XS::false
	  if $kind eq 'bool' && $value =~ /\A(?:true|false)\z/i;
	return 0 + $value if $kind eq 'number' && $value =~ /\A-?\d+\z/;
	return $kind eq 'time'
	  && $value =~ /\A(-?[\d.]+)(ms|s|m|h)\z/ ? int($1 * $nanoseconds{$2}) : "$value";
}

sub file
{
	my ($self, %set) = @_;
	local $YAML::XS::Boolean = 'JSON::PP';
	my $json = JSON::XS->new->canonical->latin1->pretty;
	my $sample = chance(0.5) ? YAML::XS::Load($self->{sample}) : {};
	my %keys;
	$keys{$_} =
	  ref $sample->{$_} || !defined $sample->{$_} ? $sample->{$_} : $self->typed($_, $sample->{$_})
	  for sort keys %$sample;
	for my $flag (sort keys %set)
	{
		my $value = $self->typed($flag, $set{$flag});
		my ($peer, $key) = $flag =~
		  /^(peer-)?(?|((?:client-)?(?:cert|key)-file|client-cert-auth|trusted-ca-file|auto-tls|skip-client.*)|(?:client-)?cert-(allowed.*))$/;
		if ($key && chance(0.98))
		{
			$keys{ ($peer // 'client-') . 'transport-security' }{$key} = $value;
		}
		else { $keys{$flag} = $value }
	}
	my $text = chance(0.15) ? $json->encode(\%keys) : yaml(\%keys, '');
	return chance(0.4) ? changed($text, @SAVINGS) : $text;
}

sub yaml
{
	my ($keys, $indent) = @_;
	my $text = '';
	for my $key (sort keys %$keys)
	{
		my $value = $keys->{$key};
		$text .=
		  $indent . (chance(0.03) && $key ne 'cors' ? pick(uc $key, ucfirst $key) : $key) . ':';
		$text .=
		  ref $value eq 'HASH'
		  ? "\n" . yaml($value, '  ')
		  : ' ' . yaml_value($key, $value) . (chance(0.1) ? ' # why' : '') . "\n";
	}
	return $text;
}

sub yaml_value
{
	my ($key, $value) = @_;
	my $text = JSON::XS->new->latin1->allow_nonref->encode($value);
	# since release 1.1.0, a member can be named NULL
	return pick('', '', qw(~ null), $key eq 'name' ? '' : 'NULL') if $text eq 'null';
	return pick(qw(true true True yes ON)) if $text eq 'true';
	return pick(qw(false false FALSE no off)) if $text eq 'false';
	return pick($text, $text, "$text.0", $text =~ s/\d\K(?=000\z)/_/r) if $text =~ /\A\d{1,12}\z/;
	return $text =~ m{\A"([a-z/][\w/:.,=-]{3,}\w)"\z}a ? pick($text, "$1", "'$1'") : $text;
}

1;
