# ReleaseCommand - runs a release's own tests of the command with the present one, for t/releases.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/ReleaseCommand.pm

package ReleaseCommand;

use strict;
use warnings;
use Exporter 'import';
use Releases;

our @EXPORT = qw(passes_in_script passes_unattended);

# A test feigns a full disk with a false mv, which the command no longer runs.
my %full_disk = (
	'/full/mv' => '/full/cat',
	'/bin/mv' => '/bin/cat',
	'2 in */pg_hba.conf)' => '1 in */postgresql.conf)');

# The shell completes options that have come since.
my %new_options = ('--name --yes --data --help' => '--name --yes --if-needed --data --help');

# For each release, the texts in its tests that are replaced, and why
my %changes = (
	ca28a80 => {
		%full_disk,

		# Since 1.1.0, a "join" that has made nothing may be repeated with another address.
		q{refused('another address in a second attempt'} => '#',

		# 1.1.0 has reworded the doctor's report.
		q{is($stdout, "- All members run on this machine. If it fails, nothing works.\n"} =>
		  q{like($stdout, qr/All members run on this machine/},
		'within 30 days.*renew --authority' => 'within \d days?.*\n.*renew .*--authority',

		# The test's own races on a busy machine, mended as in 1.1.0
		'WHERE query ~ \'^SELECT' => 'WHERE state = \'active\' AND query ~ \'^SELECT',
		'return works($sql,' =>
		  'local $ENV{PGOPTIONS} = "-c pg_quorum.request_timeout=60s"; return works($sql,',
		q{'SELECT count(*) FROM quorum.members'} =>
		  q{'SELECT (SELECT count(*) FROM quorum.members) FROM quorum.revision()'},
	},
	'751f9a5' => {
		%full_disk,
		%new_options,

		# Since 1.2.0, "restore --replace" says on the standard error what it discards.
		'--revision 7000 - <binary' => '--revision 7000 - <binary 2>plan',
		'restore --replace $_' => 'restore --replace $_ 2>plan',

		# Since 1.2.0, a move to an absent address warns first, and does not claim to be complete.
		'no majority without this member/,' => 'no majority without this member/s,',
		'qr/^0: .*has moved/s' => 'qr/^0: .*(?:has moved|is set up for)/s',

		# A constant bump gave two clusters from one backup the same tokens.
		'at revision 1\d{9}$' => 'at revision \d{10,}$',
	},
	'5af3427' => {
		%new_options,

		# This release refused a repeated "join", which 1.1.0 took.
		'! 1 ! not as a learner' => '! 0 ! not as a learner',

		# The test leaves a question open while it runs other commands, however long they take.
		'exec pg_quorum history 1m' =>
		  'exec env PERL5LIB=${PATH%%:*} "PERL5OPT=-MPgQuorum::Common;\$PgQuorum::Common::SILENCE_TO_GO_ON=3600" pg_quorum history 1m',
	});

# The same status has another cause at a terminal.
my %at_terminal = ('no terminal to ask at' => 'nobody has answered');

sub pass_all
{
	my ($release, $is_unattended, @files) = @_;
	my %replace = (%{ $changes{ $release->{name} } // {} }, $is_unattended ? %at_terminal : ());
	passes_own_test({ %$release, unattended => $is_unattended }, $_, %replace) for @files;
	return;
}

# Run these files of the release as they are.
sub passes_in_script { my ($release, @files) = @_; return pass_all($release, 0, @files) }

# Run them with each command at a terminal where nobody sits.
sub passes_unattended { my ($release, @files) = @_; return pass_all($release, 1, @files) }

1;
