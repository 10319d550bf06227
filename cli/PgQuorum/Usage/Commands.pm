# PgQuorum::Usage::Commands - the table of the commands and their options.
#
# The help, the manual page, the shell's completion and the checks of a command line all
# come from here.  The script pg_quorum finds a command's row, chooses the member as that says, and
# calls the row's function.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Usage/Commands.pm

package PgQuorum::Usage::Commands;

use strict;
use warnings;
use List::Util 'first';

use constant VERSION_OF_RELEASE => '2.0.0';    # written by scripts/version

# The options, by their names without "--".  One means the same to every command that has it.
#
#   value      what the help calls its value; without it, the option is a switch.
#              The shell completes FILE, FOLDER and MEMBER.
#   choices    the only values that it takes
#   repeats    it may be given several times, and its value is an array
#   help       what it does
our %OPTIONS = (
	name => { value => 'MEMBER', help => 'which member, if this machine has several' },
	data => {
		value => 'FOLDER',
		help => 'choose a member of "pg_quorum etcd" by its --data-dir'
	},
	address => {
		value => 'HOST',
		help => 'host name or IP address for the other members and clients; with a port as '
		  . 'HOST:PORT, or [HOST]:PORT for IPv6'
	},
	port => { value => 'PORT', help => 'port of PostgreSQL (default: 5440)' },
	'client-url' => {
		value => 'URL',
		help => "where to serve etcd's API, such as http://127.0.0.1:2379"
	},
	bin => {
		value => 'FOLDER',
		help => "folder of PostgreSQL's programs (default: the newest version with pg_quorum)"
	},
	standalone => { help => 'keep all in one folder, with a user of its own (the default)' },
	foreground => { help => 'stay, run the member, and print its log, as supervisors expect' },
	'token-file' => {
		value => 'FILE',
		help => 'hand the token on in this file, as on a volume that containers share'
	},
	others => {
		value => 'HOSTS',
		help => 'found a cluster only if these machines, given with commas, have no member, '
		  . 'and serve only once one has joined'
	},
	authority =>
	  { help => 'replace the certificate authority on all members, and revoke its certificates' },
	'keep-clients' =>
	  { help => "with --authority: accept clients' certificates until the old authority expires" },
	member => { value => 'MEMBER', help => 'shut out the machine of this lost member' },
	'earlier-authorities' => { help => 'revoke the certificates that --keep-clients has kept' },
	learner => { help => 'receive the data, but have no vote until "pg_quorum promote"' },
	yes => { help => 'answer each question with yes; without a terminal, the answer is no' },
	'if-needed' =>
	  { help => 'do nothing if all is as asked; the last line is "changed" or "unchanged"' },
	force => { help => 'go on even if that costs the majority, or takes a working member out' },

	stale => { help => "without a majority, save the member's own state, which may lack writes" },
	restore => {
		value => 'FILE',
		help => 'load this backup, or data directory of etcd, before any client is served'
	},
	bump => { help => 'raise all revisions above any that clients may have seen (default)' },
	revision => {
		value => 'N',
		help => 'the revision after the restore; "keep" keeps those of the backup, and its history'
	},
	check => { help => 'only check the backup; this needs no cluster' },
	replace =>
	  { help => 'replace the keys of the store, except those with a lease, such as locks' },
	everything => { help => 'also return to the users, roles, locks and leases of the backup' },
	to => {
		value => 'TIME',
		help => 'go back to this time, such as "2027-01-08 14:00" or "10 minutes ago"'
	},
	from => { value => 'FILE', help => 'go back to the state in this backup' },

	anonymous =>
	  { help => "open etcd's API to all who reach it, without a certificate or password" },
	out => {
		value => 'FOLDER',
		help => 'where to write the files (default: the folder NAME)'
	},
	user => { value => 'USER', help => 'the user of this machine who is to own the files' },
	prefix => {
		value => 'PREFIX',
		repeats => 1,
		help => 'a prefix of the keys that the client may read and write; can be repeated'
	},
	days => { value => 'N', help => 'for how many days the certificate is valid (default: 3650)' },
	privileges => {
		value => 'LEVEL',
		choices => [qw(reader writer admin)],
		help => 'what the role may do (default: writer)'
	},
	quota => {
		value => 'SIZE',
		help =>
		  'how much the keys below its prefix may take, with their history: 500MB, 2GB or none'
	},
	password => { help => 'ask for the password, or read it from the standard input' },
	'new-password' => { help => 'replace the password by a random one, and print it' },
	rotate => {
		value => 'STEP',
		choices => [qw(start finish)],
		help => 'add a new password that works beside the old one, or end the old one'
	},
	certificate =>
	  { help => 'log in with a certificate of "client-certificate" in place of a password' },
	driver => {
		value => 'DRIVER',
		choices => [qw(libpq jdbc pgx asyncpg node-postgres proxy)],
		help => 'print the connection string for this driver, or the script that sets up a proxy'
	},
	drop => { help => 'drop the role, end its sessions, and revoke its certificates' },

	mode => {
		value => 'MODE',
		choices => [qw(off read edit)],
		help => 'switch the console off, on to read, or on to edit keys too'
	},

	json => { help => 'print JSON' },);

# Texts that several commands share
my %help_for_new_member = (
	name => 'the name of the new member',
	data => "the member's folder (default for root: /var/lib/pg_quorum/NAME)");
my $where_it_listens =
  "The member's PostgreSQL listens on all addresses of this machine, unless --address is the loopback.";
my $hint_to_run_as_etcd = 'Start and stop that process as you would etcd.';

# The next functions are conditions for the fields "looks" and "refuses" below.

sub has_no_arguments
{
	my (undef, @arguments) = @_;
	return !@arguments;
}

sub only_shows_console
{
	my ($option) = @_;
	return !$option->{mode};
}

sub only_checks
{
	my ($option) = @_;
	return $option->{check};
}

sub has_time
{
	my ($option) = @_;
	return defined $option->{to};
}

sub has_backup
{
	my ($option) = @_;
	return defined $option->{from};
}

sub only_lists_revocations
{
	my ($option, @arguments) = @_;
	return !@arguments && !$option->{member} && !$option->{'earlier-authorities'};
}

sub has_no_client_url
{
	my ($option) = @_;
	return !length($option->{'client-url'});
}

sub serves_nothing
{
	my (undef, $url) = @_;
	return ($url // 'off') eq 'off';
}

sub keeps_authority
{
	my ($option) = @_;
	return !$option->{authority};
}

sub revokes_earlier_authorities
{
	my ($option) = @_;
	return $option->{'earlier-authorities'};
}

sub is_in_foreground
{
	my ($option) = @_;
	return $option->{foreground};
}

my $foreground_has_no_end = [ \&is_in_foreground, 'with --foreground', 'if-needed' ];
my $anonymous_needs_url = [ \&has_no_client_url, 'without --client-url', 'anonymous' ];

# The commands, in the order of the help
#
#   name       the word after "pg_quorum"
#   heading    the title of a group of commands in the help, which begins with this one
#   summary    what it does, in one line
#   about      more, for "pg_quorum help COMMAND" and the manual page
#   arguments  their names; an optional one is in brackets, and "..." allows any number
#   options    the names of those besides --name and --data; see options_of()
#   refuses    when some of these would have no effect, which is an error.  Each entry has a function
#              as for "looks", the same condition in words, and the names of the options.
#   help       texts for options, in place of the general ones
#   statuses   what exit statuses mean, if not only 0 for success and 1 for failure
#   looks      true if it only looks and changes nothing, and so does not wait for the member's
#              lock.  Or a function that tells that from the hash of options and the arguments.
#   member     without this field, the command needs a member that exists.  Otherwise:
#                "new"         it makes the member
#                "none"        it needs none, or chooses it itself
#                "to change"   it needs none if it only looks
#   acts_here  it acts on the member of this machine, so a word beyond its arguments may be meant
#              for another member.  The error says so.
#   clears     it also goes on if parts of the member are missing (Remains.pm)
#   any_server an upgrade needs it, so it is not refused for the running server's version
#              (Migration.pm)
#   any_layout it works before "convert" too, as all do that only look (OldLayout.pm)
#   not_etcd   the command refuses a member of "pg_quorum etcd", with this hint.  Such a command
#              changes the machine, so only root can run it for a member of root.
#   raw        the command line after --name and --data is another program's
#   run        the function, below PgQuorum::.  It gets the member (or undef), a hash of the
#              options, and the arguments, and ends the process if it fails.  Its module is loaded
#              when it is needed.
our @COMMANDS = (
	{
		name => 'create',
		heading => 'Make a cluster',
		summary => 'make the first member of a cluster',
		about => "Prints what the other machines have to run. $where_it_listens",
		options => [
			qw(address port client-url anonymous bin standalone foreground token-file others),
			qw(restore bump revision force if-needed)
		],
		refuses => [ $anonymous_needs_url, $foreground_has_no_end ],
		help => {
			%help_for_new_member,
			force => 'do not listen at the port for the members of an earlier cluster'
		},
		member => 'new',
		run => 'Command::Create::create',
	},
	{
		name => 'join',
		summary => 'make a member that joins the cluster of the one at ADDRESS',
		about => 'Asks for the token that "create" or "token" has printed, or takes it from '
		  . "PG_QUORUM_TOKEN. $where_it_listens",
		arguments => ['[ADDRESS]'],
		options => [
			qw(address port client-url anonymous bin standalone foreground token-file),
			qw(learner if-needed)
		],
		refuses => [ $anonymous_needs_url, $foreground_has_no_end ],
		help => \%help_for_new_member,
		member => 'new',
		run => 'Command::Create::join_cluster',
	},
	{
		name => 'token',
		summary => 'print a token with which other machines can join for an hour',
		options => ['token-file'],
		not_etcd => 'Add a member with "etcdctl member add".',
		any_layout => 1,
		run => 'Command::Actions::token',
	},
	{
		name => 'status',
		heading => 'Inspect the cluster',
		summary => 'say whether the cluster works, and show its members',
		options => ['json'],
		statuses => {
			0 => 'the cluster works',
			1 => 'the command could not run',
			2 => 'the cluster does not work',
			3 => 'this member cannot tell'
		},
		member => 'none',
		run => 'Command::Doctor::status',
	},
	{
		name => 'doctor',
		summary => 'say what is wrong, and which command mends it',
		options => ['json'],
		statuses => {
			0 => 'the cluster works; there is advice at most',
			1 => 'it works, but something has failed or will',
			2 => 'it does not work',
			3 => 'this member cannot tell, or there is none'
		},
		member => 'none',
		run => 'Command::Doctor::doctor',
	},
	{
		name => 'console',
		summary => "print the address of the member's web page",
		about => 'The console shows the cluster, keys, events, locks and users. It is off '
		  . 'until --mode switches it on, for this member.',
		options => [qw(mode if-needed)],
		looks => \&only_shows_console,
		acts_here => 1,
		run => 'Command::Console::show',
	},
	{
		name => 'psql',
		summary => 'open psql on the member, as superuser',
		about => 'What follows --name and --data is passed to psql.',
		arguments => ['[ARG...]'],
		raw => 1,
		looks => 1,
		any_server => 1,
		run => 'Command::Actions::psql',
	},
	{
		name => 'start',
		heading => 'Run the member',
		summary => 'start the member',
		not_etcd => $hint_to_run_as_etcd,
		options => [qw(foreground if-needed)],
		refuses => [$foreground_has_no_end],
		acts_here => 1,
		any_server => 1,
		any_layout => 1,
		run => 'Command::Actions::start',
	},
	{
		name => 'stop',
		summary => 'stop the member',
		options => [qw(yes if-needed)],
		not_etcd => $hint_to_run_as_etcd,
		clears => 1,
		acts_here => 1,
		any_server => 1,
		any_layout => 1,
		run => 'Command::Actions::stop',
	},
	{
		name => 'restart',
		summary => 'restart the member, for example after an upgrade',
		about => 'Waits while another member restarts. A leader first transfers its leadership.',
		options => [qw(force if-needed)],
		help => {
			force => 'do not wait for other restarts, and go on even if that costs the majority '
			  . 'or the configuration has an error'
		},
		not_etcd => $hint_to_run_as_etcd,
		acts_here => 1,
		any_server => 1,
		run => 'Command::Actions::restart',
	},
	{
		name => 'convert',
		summary => 'move the files of a member that has them in several places into one folder',
		about => 'The member keeps its data, identity and settings. If it runs, it restarts as '
		  . 'with "restart". Repeat the command if it was interrupted. It does nothing if the '
		  . 'member has one folder.',
		options => [qw(force if-needed)],
		help => {
			data => "the member's new folder",
			force => 'do not wait for other restarts, and go on even if that costs the majority'
		},
		member => 'none',
		acts_here => 1,
		run => 'Command::Convert::convert',
	},
	{
		name => 'backup',
		heading => 'Manage the data',
		summary => 'save the store as a snapshot file of etcd',
		arguments => ['FILE'],
		about => 'FILE can be "-" for the standard output. The command fails if the member '
		  . 'reaches no majority, since the backup could lack writes.',
		options => ['stale'],
		looks => 1,
		run => 'Command::Backup::backup',
	},
	{
		name => 'restore',
		summary => 'load a backup into a running cluster',
		arguments => ['FILE'],
		about => 'FILE is a snapshot file, a copy of quorum.export() or a data folder of etcd, '
		  . 'also compressed or in a tar archive; '
		  . '"-" is the standard input.',
		options => [qw(replace everything bump revision check yes)],
		refuses => [ [ \&only_checks, 'with --check', qw(replace bump revision yes) ] ],
		member => 'to change',
		looks => \&only_checks,
		run => 'Command::Restore::restore',
	},
	{
		name => 'revert',
		summary => 'take the keys of a prefix back to a time, a revision or a backup',
		arguments => ['PREFIX'],
		about => 'Give one of --to, --revision and --from. The command shows what would change, '
		  . 'and asks. All keys then change in one revision, and it prints how to undo that. '
		  . 'Keys with a lease, such as locks, stay as they are.',
		options => [qw(to revision from check yes force)],
		refuses => [
			[ \&has_time, 'with --to', qw(revision from) ],
			[ \&has_backup, 'with --from', 'revision' ],
			[ \&only_checks, 'with --check', 'yes' ]
		],
		help => {
			revision => 'go back to this revision',
			check => 'only show what would change',
			force => 'go on even if PREFIX ends within a name, or the backup has no key below it'
		},
		looks => \&only_checks,
		run => 'Command::Revert::command',
	},
	{
		name => 'history',
		summary => 'show or choose how much history the cluster keeps',
		about => 'AMOUNT is a time such as 30min, 12h, 7d or 1month, a number such as "10000 '
		  . 'revisions", or "all".',
		arguments => ['[AMOUNT...]'],
		options => [qw(yes if-needed)],
		refuses => [ [ \&has_no_arguments, 'without an amount', 'yes' ] ],
		looks => \&has_no_arguments,
		run => 'Command::History::command',
	},
	{
		name => 'role',
		heading => 'Manage clients',
		summary => 'make, change or drop the role of an application, on all members',
		about =>
		  'It holds in SQL and in the API of etcd, also on members that join later. A new role gets a random '
		  . 'password, unless an option says otherwise. '
		  . 'Without NAME, the roles are listed.',
		arguments => ['[NAME]'],
		options => [
			qw(prefix privileges quota password new-password rotate certificate driver drop yes if-needed)
		],
		help => {
			prefix =>
			  'confine the role to the keys below this, such as shop/; SQL adds it to each key'
		},
		refuses => [ [ \&has_no_arguments, 'without a name', 'yes' ] ],
		not_etcd =>
		  'Make users with "etcdctl user add". For SQL, see "Get SQL for applications" in the manual.',
		looks => \&has_no_arguments,
		run => 'Command::Roles::command',
	},
	{
		name => 'serve',
		summary => "serve etcd's API on this member, with TLS and client certificates",
		about => 'URL is one URL such as https://10.0.1.10:2379, a comma-separated list, or '
		  . '"off". The member restarts as soon as no other member is restarting. '
		  . 'Without URL, the command shows what is served.',
		arguments => ['[URL]'],
		options => [qw(anonymous yes force if-needed)],
		refuses => [
			[ \&serves_nothing, 'without a URL', 'anonymous' ],
			[ \&has_no_arguments, 'without a URL', qw(yes force) ]
		],
		not_etcd =>
		  'Use its flags --listen-client-urls, --cert-file, --key-file and --trusted-ca-file.',
		looks => \&has_no_arguments,
		acts_here => 1,
		run => 'Command::Serve::serve',
	},
	{
		name => 'auth',
		summary => "switch the store's authentication on or off",
		about => 'STATE is "on" or "off". Without STATE, the command shows it. '
		  . 'If the user root has no password, "on" gives it a random one, and keeps that in a file.',
		arguments => ['[STATE]'],
		options => [qw(yes if-needed)],
		refuses => [ [ \&has_no_arguments, 'without a state', 'yes' ] ],
		looks => \&has_no_arguments,
		run => 'Command::Auth::command',
	},
	{
		name => 'client',
		summary => 'give a client such as Patroni its role and its files',
		about => 'Makes what is missing, and prints the section "etcd3" for the configuration '
		  . 'of Patroni. Other clients of etcd take the same values.',
		arguments => ['NAME'],
		options => [qw(prefix out user days new-password rotate yes if-needed)],
		not_etcd => 'Make users with "etcdctl user add".',
		run => 'Command::Client::command',
	},
	{
		name => 'client-certificate',
		summary => 'make a certificate and a key for a client',
		about => "All members accept it for the role NAME: in etcd's API, and in SQL if that role "
		  . 'logs in with a certificate. A new NAME becomes a role that may use all keys.',
		arguments => ['NAME'],
		options => [qw(out user days if-needed)],
		not_etcd => 'Ask the authority of its --trusted-ca-file.',
		run => 'Command::ClientCertificate::command',
	},
	{
		name => 'revoke',
		summary => "end all credentials of a role, or a lost machine, on all members",
		about =>
		  'The password, tokens and certificates of NAME are refused, and its connections end. '
		  . 'Without NAME, the revocations are listed.',
		arguments => ['[NAME]'],
		options => [qw(member earlier-authorities force yes if-needed)],
		refuses => [
			[ \&only_lists_revocations, 'for the list', qw(force yes) ],
			[ \&revokes_earlier_authorities, 'with --earlier-authorities', qw(member force) ]
		],
		help => {
			force =>
			  'go on even if NAME is unknown, or that of a member; with --member, even if that is alive'
		},
		not_etcd => 'Use its flag --client-crl-file.',
		looks => \&only_lists_revocations,
		run => 'Command::Revoke::command',
	},
	{
		name => 'renew',
		heading => 'Manage members',
		summary => 'make a new certificate for the member, and restart it',
		options =>
		  [qw(address port client-url anonymous authority keep-clients yes force if-needed)],
		refuses =>
		  [ $anonymous_needs_url, [ \&keeps_authority, 'without --authority', 'keep-clients' ] ],
		help => {
			address => 'move the member to this address',
			port => 'the present port of the member; it cannot be changed',
			yes => 'go on even if that shuts clients out, or costs the majority'
		},
		not_etcd =>
		  'Replace its certificate files, or change its address with "etcdctl member update".',
		acts_here => 1,
		run => 'Command::Authority::renew',
	},
	{
		name => 'leave',
		summary => 'take the member out of the cluster, and stop it',
		options => [qw(yes force if-needed)],
		not_etcd => 'Remove it with "etcdctl member remove".',
		acts_here => 1,
		run => 'Command::Membership::leave',
	},
	{
		name => 'remove',
		summary => 'take another member out of the cluster',
		arguments => ['MEMBER'],
		options => [qw(yes force if-needed)],
		run => 'Command::Membership::remove',
	},
	{
		name => 'replace',
		summary => 'remove a dead member, and let a new one join with its name',
		about => 'Run it on a member that works. Prints what the new machine has to run.',
		arguments => ['MEMBER'],
		options => [qw(yes force if-needed)],
		not_etcd => 'Run "pg_quorum remove", and "etcdctl member add".',
		run => 'Command::Membership::replace',
	},
	{
		name => 'rejoin',
		summary => 'get the member back into its cluster, with a fresh copy of the data',
		about => 'For a member that is quarantined, removed, or left behind by a recovery. '
		  . 'A removed one asks for a token, as "join" does. '
		  . 'ADDRESS is that of a running member; it is needed if all that this one knows '
		  . 'have gone. If a recovery has left two clusters, all running members of this one '
		  . 'join the cluster at ADDRESS.',
		arguments => ['[ADDRESS]'],
		options => [qw(yes force if-needed)],
		not_etcd => 'If it is quarantined, run the command that "pg_quorum doctor" names. '
		  . 'Otherwise remove it, empty its data directory, and add it again with "etcdctl member add".',
		acts_here => 1,
		run => 'Command::Rejoin::rejoin',
	},
	{
		name => 'recover',
		summary => 'make the cluster work again when most members are lost',
		about => 'Run it on any survivor. It asks the others, says what may be lost, founds a '
		  . 'new cluster on the one with the newest data, and lets the others join.',
		options => [qw(yes force if-needed)],
		help => { force => 'go on even if that may lose newer data, or make a second cluster' },
		statuses => {
			0 => 'the cluster works, with all survivors',
			1 => 'it has refused or failed, or a survivor has not joined'
		},
		not_etcd => 'Start the survivor with the newest data with --force-new-cluster.',
		acts_here => 1,
		run => 'Command::Recover::recover',
	},
	{
		name => 'move',
		summary => 'move the member to another address',
		about => 'Run it before or after the machine gets the address.',
		options => [qw(address port client-url yes force if-needed)],
		help => {
			address => 'the new address',
			port => 'the present port of the member; it cannot be changed',
			yes => 'go on even if that shuts clients out, or costs the majority'
		},
		not_etcd => 'Change its address with "etcdctl member update".',
		acts_here => 1,
		run => 'Command::Move::move',
	},
	{
		name => 'transfer',
		summary => 'make another member the leader',
		about => 'Without MEMBER, it makes sure that the member of this machine does not lead.',
		arguments => ['[MEMBER]'],
		options => ['if-needed'],
		run => 'Command::Membership::transfer',
	},
	{
		name => 'promote',
		summary => 'give a learner a vote',
		arguments => ['MEMBER'],
		options => ['if-needed'],
		run => 'Command::Membership::promote',
	},
	{
		name => 'destroy',
		summary => 'remove the member and its data from this machine',
		options => [qw(yes if-needed)],
		not_etcd => 'Stop it, and remove its data directory.',
		clears => 1,
		acts_here => 1,
		any_layout => 1,
		run => 'Command::Actions::destroy',
	},
	{
		name => 'etcd',
		heading => 'Other commands',
		summary => "run a member in the foreground, in etcd's place",
		about =>
		  "It takes etcd's flags, variables and data directory; see \"pg_quorum etcd --help\". "
		  . 'Calling this program by the name etcd has the same effect.',
		arguments => ['[FLAG...]'],
		member => 'none',
	},
	{
		name => 'help',
		summary => 'list the commands, or explain one',
		arguments => ['[COMMAND]'],
		member => 'none',
		run => 'Usage::Help::show',
	},
	{
		name => 'version',
		summary => 'print the version of the command, as --version does',
		member => 'none',
		run => 'Usage::Help::show_version',
	},
	{
		name => 'completion',
		summary => 'print the script with which bash completes commands and options',
		about =>
		  'The packages install it. Otherwise add "source <(pg_quorum completion)" to ~/.bashrc.',
		member => 'none',
		run => 'Usage::Completion::show',
	},);

# Returns the row of the command with this name, or undef.
sub named
{
	my ($name) = @_;
	return first { $_->{name} eq $name } @COMMANDS;
}

# Does a row's command only look, with this hash of options and these arguments?
sub only_looks
{
	my ($command, $option, @arguments) = @_;
	my $looks = $command->{looks};
	return ref $looks ? $looks->($option, @arguments) : $looks;
}

# Returns the names of the options that a row's command takes, in the order of the help.  All have
# --name and --data, except "etcd", which has etcd's flags, and those about the command itself.
sub options_of
{
	my ($command) = @_;
	return if $command->{name} =~ /\A(?:etcd|help|version|completion)\z/;
	return ('name', @{ $command->{options} // [] }, 'data');
}

1;
