# TlsDraw - draws a certificate with its key and authorities, in the manner of public recipes and tools.
#
#   my $drawn = TlsDraw->new('seed 7, peers', recipe => 'cfssl');    # the other traits are drawn
#   my %path  = $drawn->files;                                       # cert, key and ca
#
# openssl makes them all, with the extensions, subjects and keys of each tool.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/TlsDraw.pm

package TlsDraw;

use strict;
use warnings;
use Dice;
use Hosts::System qw(must read_file write_file);
use PostgreSQL::Test::Utils ();

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my $count = 0;

my %CA = (basicConstraints => 'critical,CA:true', keyUsage => 'critical,keyCertSign,cRLSign');
my %LEAF = (
	basicConstraints => 'CA:false',
	keyUsage => 'critical,digitalSignature,keyEncipherment',
	extendedKeyUsage => 'serverAuth,clientAuth');
my %GO_CA = (keyUsage => 'critical,digitalSignature,keyEncipherment,keyCertSign');
my %BY_SERIAL = (authorityKeyIdentifier => 'keyid,issuer:always');
my %NO_IDS = (subjectKeyIdentifier => 'none', authorityKeyIdentifier => 'none');

# The extensions of authorities and leaves that differ from those above, and the subject of a leaf
my %RECIPE = (
	Kubernetes => {
		ca => { keyUsage => undef },
		leaf => { keyUsage => 'keyEncipherment,dataEncipherment', %BY_SERIAL },
		subject => '/C=US/O=k8s/CN=127.0.0.1'
	},
	cfssl => {
		ca => { basicConstraints => 'critical,CA:true,pathlen:2' },
		subject => '/C=US/L=Portland/O=system:masters/CN=etcd'
	},
	kubeadm => { ca => \%GO_CA, leaf => { subjectKeyIdentifier => 'none' } },
	Kubespray => {
		leaf => { keyUsage => 'nonRepudiation,digitalSignature,keyEncipherment' },
		subject => '/CN=etcd-member-n1.cluster.local'
	},
	'easy-rsa' => { leaf => \%BY_SERIAL },
	'easy-rsa 2' => {
		ca => { keyUsage => undef },
		leaf => { nsCertType => 'server', %BY_SERIAL },
		subject => '/CN=server/emailAddress=me@host.test'
	},
	'cert-manager' => {
		ca => \%GO_CA,
		leaf => { extendedKeyUsage => undef, subjectKeyIdentifier => 'none' },
		subject => '/'
	},
	Vault => {
		ca => { nameConstraints => 'critical,permitted;DNS:test' },
		leaf => {
			keyUsage => 'digitalSignature,keyEncipherment,keyAgreement',
			basicConstraints => undef
		},
		subject => '/CN=kube.apiserver'
	},
	step => {
		leaf =>
		  { keyUsage => 'critical,digitalSignature', '1.3.6.1.4.1.37476.9000.64.1' => 'DER:3000' }
	},
	Terraform => {
		leaf =>
		  { keyUsage => 'critical,keyEncipherment', extendedKeyUsage => 'anyExtendedKeyUsage' }
	},
	'OpenSSL 1' =>
	  { ca => { keyUsage => undef }, leaf => { %NO_IDS, map { ($_ => undef) } keys %LEAF } });

my @KEYS = qw(RSA-2048 RSA-2048 RSA-1024 RSA-3072 P-256 P-256 P-384 P-521 ED25519);
my @NAMES = (
	'IP:127.0.0.1',
	'DNS:n1.test,DNS:*.etcd.test,IP:::1,IP:127.0.0.1',
	'URI:spiffe://etcd.test/n1,email:me@host.test,IP:127.0.0.1');

# Who signs the leaf, what follows it in its file, and what is trusted
my %SHAPE = (
	'a root' => [ 'root', [], ['root'] ],
	'a root of version 1' => [ 'v1', [], ['v1'] ],
	'a chain' => [ 'middle', ['middle'], ['root'] ],
	'a whole chain' => [ 'middle', [qw(middle root)], ['root'] ],
	'a chain out of order' => [ 'middle', [qw(root middle)], ['root'] ],
	'a trusted intermediate' => [ 'middle', [qw(middle root)], ['middle'] ],
	'a trusted chain' => [ 'middle', [], [qw(middle root)] ],
	'two roots of one name' => [ 'root', [], [qw(namesake root)] ],
	'a renewed root' => [ 'root', [], ['renewed'] ],
	'an expired twin' => [ 'root', [], [qw(expired root)] ],
	'a trusted leaf' => [ 'root', [], ['leaf'] ],
	'a self-signed leaf' => [ 'leaf', [], ['leaf'] ]);

# What may be wrong: a shape, or changes to one of the certificates
my %FLAW = (
	none => {},
	expired => { leaf => { days => -1 } },
	revoked => {},
	'for servers' => { leaf => { extendedKeyUsage => 'serverAuth' } },
	'for clients' => { leaf => { extendedKeyUsage => 'clientAuth' } },
	'for another host' => { leaf => { subjectAltName => 'IP:127.0.0.9', subject => '/CN=other' } },
	'of version 1' => { leaf => { is_v1 => 1, subject => '/CN=old' } },
	'with an unknown demand' => { leaf => { '1.2.3.4' => 'critical,DER:0500' } },
	'with SHA-1' =>
	  { shape => $SHAPE{'a root'}, root => { key => 'P-256' }, leaf => { digest => '-sha1' } },
	'named as its authority' => {
		shape => $SHAPE{'a root'},
		root => { subject => '/CN=same', key => 'P-256' },
		leaf => { subject => '/CN=same', key => 'P-256', %NO_IDS }
	},
	'of a namesake' => { shape => [ 'namesake', ['namesake'], ['root'] ] },
	'without its chain' => { shape => [ 'middle', [], ['root'] ] },
	'of an expired root' => { shape => [ 'root', ['root'], ['expired'] ] },
	'of a leaf' => { shape => $SHAPE{'a chain'}, middle => { basicConstraints => 'CA:false' } },
	'of a trusted leaf' => {
		shape => $SHAPE{'a trusted intermediate'},
		middle => { basicConstraints => undef, keyUsage => undef, subjectKeyIdentifier => 'hash' }
	},
	'of an old intermediate' =>
	  { shape => $SHAPE{'a trusted intermediate'}, middle => { is_v1 => 1 } },
	'of a root that may not sign' =>
	  { shape => $SHAPE{'a root'}, root => { keyUsage => 'digitalSignature' } },
	'of a root for servers' =>
	  { shape => $SHAPE{'a root'}, root => { extendedKeyUsage => 'serverAuth' } },
	'of a root for other hosts' => {
		shape => $SHAPE{'a root'},
		root => { nameConstraints => 'critical,excluded;IP:127.0.0.0/255.0.0.0' }
	},
	'too far from its root' =>
	  { shape => $SHAPE{'a chain'}, root => { basicConstraints => 'critical,CA:true,pathlen:0' } });

# What editors, templates and exports do to the text of a file
my %FORM = (
	plain => sub { $_[0] },
	CRLF => sub { $_[0] =~ s/\n/\r\n/gr },
	commented => sub {
		$_[0] =~ s/^(?=-----BEGIN)/Bag Attributes\n    localKeyID: 01 00\nsubject=CN = x\n\n/mgr;
	},
	'empty lines' => sub { $_[0] =~ s/\n/\n\n/gr },
	'long lines' => sub { $_[0] =~ s/(?<!-)\n(?!-)//gr },
	indented => sub { $_[0] =~ s/^(?!-)(.+)/  $1 /mgr },
	unterminated => sub { $_[0] =~ s/\n\z//r });

sub recipes { my @names = sort keys %RECIPE; return @names }
sub shapes { my @names = sort keys %SHAPE; return @names }
sub flaws { my @names = sort keys %FLAW; return @names }

sub openssl
{
	my (@arguments) = @_;
	local $ENV{SSL_CERT_FILE} = '/dev/null';
	return must('openssl', @arguments);
}

# Returns the path of a new file
sub saved
{
	my ($name, @texts) = @_;
	my $path = "$folder/" . ++$count . "-$name";
	write_file($path, join('', @texts));
	return $path;
}

# Draws share their keys, since those of RSA take long to make.
sub key_file
{
	my ($type, $role) = @_;
	my $path = "$folder/$type-$role.key";
	return $path if -e $path;
	my @algorithm = ($type);
	@algorithm = ('RSA', -pkeyopt => "rsa_keygen_bits:$1") if $type =~ /^RSA-(\d+)/;
	@algorithm = ('EC', -pkeyopt => "ec_paramgen_curve:$type") if $type =~ /^P-/;
	openssl('genpkey', -algorithm => @algorithm, -out => $path);
	openssl('pkey', '-pubout', -in => $path, -out => "$path.pub");
	return $path;
}

sub new
{
	my ($class, $name, %chosen) = @_;
	my $dice = Dice->new($name);
	my %traits = (
		recipe => $dice->one_of(recipes()),
		shape => $dice->one_of(shapes()),
		key => $dice->one_of(@KEYS),
		ca_key => $dice->one_of(grep { $_ ne 'RSA-3072' } @KEYS),
		digest => $dice->one_of(qw(-sha256 -sha384 -sha512)),
		padding => $dice->one_of(qw(pkcs1 pkcs1 pss)),
		names => $dice->one_of(@NAMES),
		form => $dice->one_of(sort keys %FORM),
		encoding => $dice->one_of(qw(PKCS8 traditional)),
		layout => $dice->one_of('apart', 'apart', 'key first', 'key last'),
		flaw => 'none',
		%chosen);
	# an issuer needs a name
	$traits{shape} = 'a trusted leaf'
	  if $traits{shape} eq 'a self-signed leaf' && $traits{recipe} eq 'cert-manager';
	my $self = bless {
		%traits,
		number => ++$count,
		description => join(', ', map { "$_ $traits{$_}" } sort keys %traits)
	}, $class;
	@$self{qw(signer sent trusted)} =
	  @{ $FLAW{ $traits{flaw} }{shape} // $SHAPE{ $traits{shape} } };
	return $self;
}

# The fields and extensions of the certificate with a role in %SHAPE
sub design
{
	my ($self, $role) = @_;
	my $recipe = $RECIPE{ $self->{recipe} };
	my %root = (
		%CA, %{ $recipe->{ca} // {} },
		subject => "/CN=root $self->{number}",
		key => $self->{ca_key});
	my %leaf = (
		%LEAF, %{ $recipe->{leaf} // {} },
		subject => $recipe->{subject} // '/CN=n1',
		key => $self->{key},
		subjectAltName => $self->{names});
	my %design = (
		root => \%root,
		namesake => \%root,
		v1 => { %root, key_of => 'root', is_v1 => 1 },
		renewed => { %root, key_of => 'root' },
		expired => { %root, key_of => 'root', days => -1 },
		middle => { %root, signer => 'root', subject => "/CN=middle $self->{number}" },
		leaf => { %leaf, signer => $self->{signer} });
	return (
		signer => $role,
		key_of => $role,
		days => 9,
		digest => $self->{digest},
		%{ $design{$role} }, %{ $FLAW{ $self->{flaw} }{$role} // {} });
}

# Returns the "path", "key" and "serial" of a certificate, which is made at the first call
sub certificate
{
	my ($self, $role) = @_;
	return $self->{made}{$role} if $self->{made}{$role};
	my %extensions = $self->design($role);
	my %field = delete %extensions{qw(signer subject key key_of days digest is_v1)};
	my $key = key_file(@field{qw(key key_of)});
	my $signer = $field{signer} eq $role ? { key => $key } : $self->certificate($field{signer});
	my $serial = sprintf('10%06X', ++$count);

	my @options = (-subj => $field{subject}, -days => $field{days}, -set_serial => "0x$serial");
	push @options,
	  $signer->{path}
	  ? (-force_pubkey => "$key.pub", -CA => $signer->{path}, -CAkey => $signer->{key})
	  : (-key => $key);
	push @options, $field{digest} if $signer->{key} !~ /ED25519/;
	push @options, qw(-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest)
	  if $signer->{key} =~ /RSA-2048/ && $self->{padding} eq 'pss';
	my @lines =
	  map { "$_ = $extensions{$_}\n" } grep { defined $extensions{$_} } sort keys %extensions;
	push @options, -extfile => saved('extensions', @lines) if !$field{is_v1};

	my $path = saved("$role.crt");
	openssl(qw(x509 -new -out), $path, @options);
	return $self->{made}{$role} = { path => $path, key => $key, serial => $serial };
}

sub text_of
{
	my ($self, @roles) = @_;
	return join('', map { read_file($self->certificate($_)->{path}) } @roles);
}

sub key_text
{
	my ($self) = @_;
	my $path = $self->certificate('leaf')->{key};
	return read_file($path) if $self->{encoding} eq 'PKCS8' || $path =~ /ED25519/;
	# "openssl ecparam -genkey" begins with the curve
	my $curve = $path =~ m{/(P-\d+)-leaf} ? openssl(qw(ecparam -name), "$1") : '';
	return $curve . openssl(qw(pkey -traditional -in), $path);
}

# The paths of a server's "cert", "key" and "ca".  That trusts the authorities of these other draws too.
sub files
{
	my ($self, @others) = @_;
	my $form = $FORM{ $self->{form} };
	my $chain = $self->text_of('leaf', @{ $self->{sent} });
	my $key = $self->key_text;
	my $ca =
	  saved('ca.pem', $form->(join('', map { $_->text_of(@{ $_->{trusted} }) } @others, $self)));
	return (
		ca => $ca,
		cert => saved('cert.pem', $form->($chain)),
		key => saved('key.pem', $form->($key))) if $self->{layout} eq 'apart';
	my $both =
	  saved('both.pem', $form->($self->{layout} eq 'key first' ? $key . $chain : $chain . $key));
	return (ca => $ca, cert => $both, key => $both);
}

# The options with which "openssl s_client" shows this certificate
sub client_options
{
	my ($self) = @_;
	my $leaf = $self->certificate('leaf');
	my $chain = $self->text_of(@{ $self->{sent} });
	return (
		-cert => $leaf->{path},
		-key => $leaf->{key},
		$chain ? (-cert_chain => saved('chain', $chain)) : ());
}

# The path of a list in DER, by the root of this draw, that revokes the leaves of these
sub revocation_list
{
	my ($self, @revoked) = @_;
	my $index = saved(
		'index',
		map {
				"R\t491231000000Z\t200101000000Z\t"
			  . $_->certificate('leaf')->{serial}
			  . "\tunknown\t/CN=x\n"
		} @revoked);
	my $config =
	  saved('config', "[ca]\ndatabase = $index\ncrlnumber = ", saved('number', "01\n"), "\n");
	my $root = $self->certificate('root');
	my $path = saved('list.crl');
	openssl(
		qw(ca -gencrl -name ca -md default -crldays 9),
		-config => $config,
		-cert => $root->{path},
		-keyfile => $root->{key},
		-out => "$path.pem");
	openssl(qw(crl -outform DER), -in => "$path.pem", -out => $path);
	return $path;
}

1;
