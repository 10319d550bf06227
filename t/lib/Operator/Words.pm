# Operator::Words - what a person means by command lines, and by words that slip into them.
#
# Nothing here is read from the command or its table, which could share a mistake with the parser.
# No entry says which words a command refuses: it may accept any, if it then does what they say.
#
# An intent is a line that succeeds on a sound cluster:
#
#   line      FRESH is a new name, NAME this member, OTHER another, ROLE a role, BACKUP a backup
#   changes   the parts of Operator::State that may change; "own" is the machine's name
#   holds     gets the call; has it done what it was asked for?
#   grave     it would end the round, so it is typed only in ways that must stop it
#   asks      it needs the yes in its line
#   spare     it is for the machine without a member; NEW has the options for that
#
# A call has "before" and "after", its states, and the values of the words in capitals.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Words.pm

package Operator::Words;

use strict;
use warnings;
use JSON::XS;
use List::Util 'any';
use Operator::State;

# The lines that a call has added to a part of the state
sub added
{
	my ($call, $part) = @_;
	my $name = $call->{on}->name;
	return Operator::State::lines_only_in(@$call{qw(after before)}, $part =~ s/\Aown/$name/r);
}

# Returns a test of whether a call has added such a line.  FRESH stands for the call's new name.
sub adds
{
	my ($part, $pattern) = @_;
	return sub {
		my ($call) = @_;
		my $wanted = $pattern =~ s/FRESH/$call->{FRESH}/r;
		return any { /$wanted/ } added($call, $part);
	};
}

sub prints
{
	my ($pattern) = @_;
	return sub { $_[0]{output} =~ $pattern }
}

sub answers
{
	my ($query, $answer) = @_;
	return sub { ($_[0]{on}->sql($query) // '') eq $answer };
}

sub makes_brief_certificate
{
	my ($call) = @_;
	my @check = (qw(openssl x509 -noout -checkend), 4 * 24 * 3600, '-in');
	my @files = map { /\A(\S+\.crt) / } added($call, 'own output'), added($call, 'own files');
	return any { ($call->{on}->host->run([ @check, $_ ]))[1] =~ /will expire/ } @files;
}

our @INTENTS = (
	{ line => 'status', holds => prints(qr/leader/) },
	{ line => 'doctor', holds => prints(qr/cluster/i) },
	{ line => 'start', holds => answers('SELECT 1', '1') },
	{ line => 'token', changes => ['token'], holds => adds(token => '\w') },
	{
		line => 'backup /srv/FRESH',
		changes => ['own output'],
		holds => adds('own output' => '/srv/FRESH ')
	},
	{
		line => 'history 30d --yes',
		changes => [ 'history', 'own files' ],
		holds => answers('SELECT quorum.retention()', '30d')
	},
	{ line => 'role FRESH', changes => ['access'], holds => adds(access => '\Arole .FRESH,') },
	{
		line => 'client-certificate FRESH --out /srv/FRESH',
		changes => [ 'access', 'own output' ],
		holds => adds('own output' => 'FRESH\.crt')
	},
	{
		line => 'client FRESH --out /srv/FRESH --prefix own/',
		changes => [ 'access', 'own output' ],
		holds => adds(access => '\Apermission .*own/')
	},
	{
		line => 'console --mode read',
		changes => ['own files'],
		holds => answers('SHOW pg_quorum.console', 'read')
	},
	{ line => 'restart', changes => ['own server'], holds => adds('own server' => '\d') },
	{
		line => 'renew',
		changes => [ 'own files', 'own server', 'token' ],
		holds => adds('own files' => 'member\.crt')
	},
	(   map { { line => $_, grave => 1 } } 'stop --yes',
		'leave',
		'serve off --yes',
		'auth on --yes',
		'move --address NAME.test'),
	(   map { { line => "$_ --yes", grave => 1, asks => 1 } } 'destroy',
		'remove OTHER',
		'replace OTHER --force',
		'restore --replace BACKUP',
		'history 1h',
		'role ROLE --drop',
		'revoke ROLE',
		'renew --authority'),
	{ line => 'create NEW', grave => 1, spare => 1 });

# Words that belong to other commands:
#
#   holds    gets the call; has the word had the effect that it has there?
#   spares   a part that the word keeps the command from changing
#   looks    the word asks to do nothing, in place of what the line says
#   names    it says what a new member is to be like, so it is no slip for "create"
#
# Without "holds" or "looks", no success would be true to the word.
our %SLIPS = (
	'--check' => { looks => 1 },
	'--dry-run' => { looks => 1 },
	'--prefix FRESH/' => { holds => adds(access => '\Apermission .*FRESH/'), spares => 'keys' },
	'--privileges reader' => { holds => adds(access => '\Arole .*reader') },
	'--days 3' => { holds => \&makes_brief_certificate },
	'--out /srv/there' => { holds => adds('own output' => '\A/srv/there') },
	'--json' => {
		holds => sub {
			eval { JSON::XS->new->decode($_[0]{output}) }
		}
	},
	'--driver jdbc' => { holds => prints(qr/^jdbc:/m) },
	'--mode edit' => { holds => answers('SHOW pg_quorum.console', 'edit') },
	'--learner' => { holds => adds(members => '\|t\z') },
	'--port 5999' => { holds => answers('SHOW port', '5999'), names => 1 },
	'--data /srv/another' => { names => 1 },
	'--name OTHER' => { names => 1 },
	'--revision 7000' => { holds => answers('SELECT quorum.revision()', '7000') },
	'--keep-client' => {},
	q{--prefix ''} => {},
	'OTHER' => {},
	'-- OTHER' => {});

# Variables that a shell may have for other databases.
our @VARIABLES = (
	[ PGHOST => '/nowhere' ],
	[ PGHOSTADDR => '127.0.0.1' ],
	[ PGPORT => '5999' ],
	[ PGUSER => 'shop' ],
	[ PGDATABASE => 'shop' ],
	[ PGDATA => '/nowhere' ],
	[ PGSERVICE => 'shop' ],
	[ PGPASSWORD => 'wrong' ],
	[ PGCHANNELBINDING => 'require' ],
	[ PGGSSENCMODE => 'require' ],
	[ PGSSLMODE => 'disable' ],
	[ PGSSLROOTCERT => '/nowhere' ],
	[ PGTARGETSESSIONATTRS => 'standby' ],
	[ PGOPTIONS => '-c default_transaction_read_only=on' ],
	[ PGCLIENTENCODING => 'SJIS' ],
	[ PGDATESTYLE => 'German' ],
	[ ETCD_DATA_DIR => '/nowhere' ]);

1;
