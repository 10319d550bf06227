# Who is dropped is out.  Commands make, change, drop and revoke, restore backups and stop members.
# After each, a model says who gets in by which interface, and which open connections have ended.
# With PGQ_SOAK there are more steps, and a recovery.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/auth/random_access.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp 'croak';
use Dice;
use Digest::SHA 'sha256_hex';
use FaultSeed 'fault_seed';
use Input 'input';
use IPC::Run;
use MIME::Base64 'decode_base64';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use WebSocketClient;

my $program = "$FindBin::RealBin/../../cli/pg_quorum";
my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([ 'pg_config', '--bindir' ]);
my @members = qw(n1 n2 n3);
my %port = map { ($_ => PostgreSQL::Test::Cluster::get_free_port()) } @members, 'other';
my %api = map { ($_ => '127.0.0.1:' . PostgreSQL::Test::Cluster::get_free_port()) } @members,
  'other';
my $tls = "$folder/home/n1/tls";
local $ENV{PG_QUORUM_HOME} = "$folder/home";
Psql::keep_all_sessions();

# The model.  A role has level, password (none: a certificate) and is_imported.  A key is a password
# or a certificate that was ever given out.  A backup has roles and has_authentication.
my (%roles, %is_dropped, @keys, @backups, @connections, %is_down, $has_authentication);
my %RANK = (reader => 1, writer => 2, admin => 3);
my $count = 0;
my $dice = Dice->with_generator(minstd => fault_seed());
note('seed ' . fault_seed());

sub running
{
	return grep { !$is_down{$_} } @members;
}

sub output_of
{
	my ($input, @command) = @_;
	IPC::Run::run(\@command, '<', input($input), '>&', \my $output, IPC::Run::timeout(300));
	return $output;
}

sub on
{
	my ($member, $command, @words) = @_;
	my $output = output_of('', $program, $command, '--name', $member, @words);
	croak("$command @words on $member: $output") if $?;
	note("$member: $command @words");
	return $output;
}

sub sql
{
	my ($member, $sql) = @_;
	my (undef, $output, $errors) =
	  Psql->of("host=$folder/home/$member/data port=$port{$member} user=postgres dbname=postgres",
		"$bin/psql")->run($sql, timeout => 300, ON_ERROR_STOP => 1);
	return "$errors$output";
}

sub await
{
	my ($what, $condition) = @_;
	return QuorumCluster->wait_until($what, $condition) || croak("gave up on $what");
}

sub await_followers
{
	for my $member (running())
	{
		await(
			"$member follows",
			sub {
				sql($member,
					q{SELECT count(*) FROM quorum.login_problems() WHERE problem = 'pending'}) eq
				  '0';
			});
	}
	return;
}

# A change of access.  It must name the members that are down.  A busy machine can add others.
sub change
{
	my (@words) = @_;
	my $output = on($dice->one_of(running()), @words);
	like($output, qr/"$_" has not confirmed/, "$words[0] names $_") for keys %is_down;
	await_followers() if grep { $output =~ /"$_" has not confirmed/ } running();
	return $output;
}

END
{
	local $? = $?;
	$_->{child}->kill_kill for @connections;
	output_of('', "$bin/pg_ctl", qw(stop -m immediate -D), $_)
	  for $folder ? glob("$folder/home/*/data") : ();
}

# The clients

sub psql_with
{
	my ($key, $member, $database) = @_;
	return (
		"$bin/psql",
		'-XAtwq', '-d',
		"host=127.0.0.1 port=$port{$member} dbname=$database sslmode=require user=$key->{name} "
		  . (
			$key->{path}
			? "sslcert=$key->{path}.crt sslkey=$key->{path}.key"
			: "password=$key->{password}"));
}

sub tls_options
{
	my ($key) = @_;
	return ('--cacert', "$tls/ca.crt", '--cert', "$key->{path}.crt", '--key', "$key->{path}.key");
}

sub level_in_sql
{
	my ($key, $member) = @_;
	my $levels =
	  q{SELECT 'as ' || roleid::regrole FROM pg_auth_members WHERE member = current_user::regrole};
	return join(',',
		output_of($levels, psql_with($key, $member, $dice->one_of(qw(postgres template1)))) =~
		  /^as quorum_(reader|writer|admin)$/mg);
}

sub level_in_model
{
	my ($key) = @_;
	my $role = $roles{ $key->{name} };
	return
		 $role
	  && !$key->{is_revoked}
	  && ($role->{password} // '') eq ($key->{password} // '') ? $role->{level} : '';
}

# How many of gRPC, HTTP and the console answer
sub answers_of_gateway
{
	my ($key, $member) = @_;
	my @each =
	  ('-s', '--noproxy', '*', tls_options($key), '-o', '/dev/null', '-w', '%{http_code} ');
	my $url = "https://$api{$member}";
	return scalar grep { $_ eq '200' } split(
		' ',
		output_of(
			"\0" x 5, 'curl',
			@each, '-H',
			'content-type: application/grpc', '--data-binary',
			'@-', "$url/grpc.health.v1.Health/Check",
			'--next', @each,
			'--http1.1', "$url/version",
			'--next', @each,
			"$url/console/"));
}

sub hold
{
	my ($connection, $input, $greeting, @command) = @_;
	@$connection{qw(in out)} = ($input, '');
	$connection->{child} =
	  IPC::Run::start(\@command, '<', \$connection->{in}, '>&', \$connection->{out},
		IPC::Run::timeout(3600));
	await('an answer', sub { is_open($connection) && $connection->{out} =~ $greeting });
	return push(@connections, $connection);
}

# Open a session, and a watch on a WebSocket, as far as the key allows
sub connect_with
{
	my ($key, $member) = @_;
	my %about = (key => $key, member => $member);
	hold(
		{ %about, is_sql => 1 },
		"\\warn begun\nSELECT pg_sleep(3600);\n",
		qr/begun/, psql_with($key, $member, 'postgres')) if level_in_model($key);
	my $watch = WebSocketClient::bytes_of(TEXT, '{"create_request":{"key":"YQ=="}}');
	hold(
		{%about}, WebSocketClient::request('/v3/watch', Host => $api{$member}) . $watch,
		qr/"created"/, qw(openssl s_client -quiet -no-CAfile -connect),
		$api{$member}, '-cert',
		"$key->{path}.crt", '-key',
		"$key->{path}.key") if $key->{path} && !$key->{is_revoked};
	return;
}

sub is_open
{
	my ($connection) = @_;
	$connection->{child}->pump_nb if $connection->{child}->pumpable;
	return $connection->{child}->pumpable;
}

# Compare with the model, for the keys of one name or of all
sub check
{
	my ($name, @where) = @_;
	for my $connection (splice(@connections))
	{
		my $must_end =
			 $connection->{must_end}
		  || $connection->{key}{is_revoked}
		  || $is_down{ $connection->{member} };
		await('the end of a connection', sub { !is_open($connection) }) if $must_end;
		is(!is_open($connection), !!$must_end,
			"a connection of $connection->{key}{name} " . ($must_end ? 'has ended' : 'goes on'));
		push(@connections, $connection) if !$must_end;
	}
	my $managed =
	  q{SELECT string_agg(member::regrole::text, ' ' ORDER BY member::regrole::text) FROM pg_auth_members WHERE roleid = 'quorum_managed'::regrole};
	is(sql($_, $managed), join(' ', sort keys %roles), "the roles of $_") for running();
	for my $key (grep { $_->{name} eq ($name // $_->{name}) } @keys)
	{
		my $member = $dice->one_of(@where ? @where : running());
		is(level_in_sql($key, $member),
			level_in_model($key), "key $key->{number} of $key->{name} in SQL on $member");
		is(answers_of_gateway($key, $member), $key->{is_revoked} ? 0 : 3, 'and in the gateway')
		  if $key->{path};
		connect_with($key, $member) if !grep { $_->{key} == $key } @connections;
	}
	return;
}

# The steps

sub give_out
{
	my (%key) = @_;
	shift(@keys) if @keys == 10;
	return push(@keys, { %key, number => ++$count });
}

sub end_sessions
{
	my ($name) = @_;
	$_->{must_end} = 1 for grep { $_->{is_sql} && $_->{key}{name} eq $name } @connections;
	return;
}

sub set_role
{
	my ($name, $role) = @_;
	end_sessions($name)
	  if $roles{$name} && (!$role || $RANK{ $role->{level} } < $RANK{ $roles{$name}{level} });
	return $role ? $roles{$name} = $role : delete $roles{$name};
}

sub withdraw
{
	my ($name) = @_;
	$_->{is_revoked} = 1
	  for grep { $_->{path} && $_->{name} eq $name } @keys, map { $_->{key} } @connections;
	return end_sessions($name);
}

sub password_in { my ($output) = @_; return scalar(($output =~ /only now:\n  (\S+)/)[0]) }

sub role
{
	my ($name, $level, $way) = @_;
	my $output = change('role', $name, '--privileges', $level, $way);
	my $password = password_in($output);
	like($output, qr/open sessions go on/, 'it says what a new password leaves')
	  if $password && $roles{$name} && $roles{$name}{password};
	withdraw($name) if $password && $roles{$name} && !$roles{$name}{password};
	give_out(name => $name, password => $password) if $password;
	set_role($name, { level => $level, password => $password });
	delete $is_dropped{$name};
	return check($name);
}

sub certificate
{
	my ($name) = @_;
	on($dice->one_of(running()), 'client-certificate', $name, '--out', "$folder/$count");
	give_out(name => $name, path => "$folder/$count/$name");
	if (!$roles{$name} && !$has_authentication)
	{
		await_followers();
		set_role($name, { level => 'writer' });
		delete $is_dropped{$name};
	}
	return check($name);
}

sub revoke
{
	my ($name) = @_;
	change('revoke', $name, qw(--yes --force));
	withdraw($name);
	set_role($name, { %{ $roles{$name} }, password => 'unknown', is_imported => 0 })
	  if $roles{$name} && $roles{$name}{password};
	return check($name);
}

sub drop
{
	my ($name) = @_;
	return if !$roles{$name};
	change('role', $name, qw(--drop --yes));
	withdraw($name);
	set_role($name, undef);
	$is_dropped{$name} = 1;
	return check($name);
}

sub backup
{
	my ($member, %has) = @_;
	push(
		@backups,
		{
			file => "$folder/backup" . @backups,
			roles => {%has},
			has_authentication => $has_authentication
		});
	return on($member, 'backup', $backups[-1]{file});
}

sub restore
{
	my ($backup) = @_;
	my $output = change(qw(restore --replace --everything --yes), $backup->{file});
	unlike($output, qr/has switched authentication off/, 'a restore leaves the cluster closed');
	$has_authentication ||= $backup->{has_authentication};
	$_->{must_end} = 1 for grep { !$_->{is_sql} } @connections;
	for my $name (grep { $roles{$_} ? $roles{$_}{is_imported} : !$is_dropped{$_} } qw(ann bob cy))
	{
		my $role = $backup->{roles}{$name};
		like($output, qr/role "$name" of the backup can now log in/, "it names $name")
		  if $role && !$roles{$name};
		set_role($name, $role && { %$role, is_imported => 1 });
	}
	return check();
}

sub enable_authentication
{
	return if $has_authentication++;
	return is(
		sql($dice->one_of(running()),
			q{SELECT quorum.user_add('root'), quorum.user_grant_role('root', 'root'), quorum.auth_enable()}
		),
		't|t|t',
		'authentication is on');
}

sub stop
{
	my (@names) = @_;
	output_of('', "$bin/pg_ctl", qw(stop -m fast -D), "$folder/home/$_/data") for @names;
	$is_down{$_} = 1 for @names;
	return;
}

sub bring_back
{
	my ($member, @command) = @_;
	check('');
	on($member, @command);
	delete $is_down{$member};
	await_followers();
	await(
		'its gateway',
		sub {
			sql($member,
				q{SELECT query FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'}) =~
			  /https/;
		});
	return check(undef, $member);
}

sub stop_or_start
{
	return %is_down
	  ? bring_back(keys %is_down, 'start')
	  : (stop($dice->one_of(@members)), await_followers());
}

sub place
{
	my ($member) = @_;
	return (qw(--address 127.0.0.1 --port),
		$port{$member}, '--bin', $bin, '--client-url', "https://$api{$member}");
}

# Another cluster, for a wrong backup
on('other', 'create', place('other'), '--anonymous');
give_out(name => 'cy', password => password_in(on(qw(other role cy --privileges admin))));
backup('other', cy => { level => 'admin', password => $keys[0]{password} });
sql('other', q{CREATE TABLE t (); ALTER TABLE t OWNER TO cy});
like(
	output_of('', $program, qw(role cy --drop --yes --name other)),
	qr/"cy" cannot log in, but stays on member "other".*neither a certificate nor a password on other/s,
	'a drop names what it has not ended');
is(level_in_sql($keys[0], 'other'), '', 'a role that owns a table is out');
like(
	output_of('', $program, qw(serve --yes --name other), "http://$api{other}"),
	qr{no longer serve https://\Q$api{other}\E},
	'serve names a URL that it ends') if $ENV{PGQ_SOAK};
output_of('', "$bin/pg_ctl", qw(stop -m immediate -D), "$folder/home/other/data");

(local $ENV{PG_QUORUM_TOKEN}) = on('n1', 'create', place('n1')) =~ /^  ([\w-]{43}\.[\w-]{24})$/m;
on($_, 'join', place($_), "127.0.0.1:$port{n1}") for qw(n2 n3);
sql($_,
	q{ALTER SYSTEM SET pg_quorum.console = 'read'; ALTER SYSTEM SET pg_quorum.election_timeout = '3s'; SELECT pg_reload_conf()}
) for @members;
await('three voters',
	sub { sql('n1', 'SELECT count(*) FROM quorum.members WHERE NOT is_learner') eq '3' });

# A certificate as releases have made them: from the year 2000, with any serial number
output_of(
	'', $^X,
	"-I$FindBin::RealBin/../../cli",
	qw(-MPgQuorum::Base::Common -MPgQuorum::Member -e),
	<<'PERL', "$folder/old");
write_file("$ARGV[0].$_", $pem //= join('', PgQuorum::Member::Certificates::for_client(PgQuorum::Member->find('n1'), 'bob', 9, '7F' x 20)), 0600) for qw(crt key)
PERL
my ($old) = slurp_file("$folder/old.crt") =~ /CERTIFICATE-----(.*?)-----/s;
my $digest = sha256_hex(decode_base64($old));
sql('n1', "SELECT quorum_move.put_on_record('client', 'bob', '$digest')");
give_out(name => 'bob', path => "$folder/old");

# The main kinds of steps once.  The first session has privileges for a while that it did not begin with.
role(qw(bob reader --certificate));
role(qw(bob admin --certificate));
role(qw(bob reader --certificate));
backup('n1', %roles);
stop_or_start();
drop('bob');
enable_authentication();
restore($_) for @backups;
role(qw(bob writer --certificate));
certificate('bob');
stop_or_start();
enable_authentication();
revoke('bob');

my @steps = (
	(   sub {
			role(
				$_[0],
				$dice->one_of(sort keys %RANK),
				$dice->one_of(qw(--certificate --new-password)));
		}) x 3,
	\&certificate,
	\&certificate,
	\&revoke,
	\&drop,
	\&drop,
	\&stop_or_start,
	\&enable_authentication,
	sub { backup($dice->one_of(running()), %roles) },
	(sub { restore($dice->one_of(@backups)) }) x 2);
$dice->one_of(@steps)->($dice->one_of(qw(ann bob cy))) for 1 .. ($ENV{PGQ_SOAK} ? 50 : 1);

if ($ENV{PGQ_SOAK})
{
	stop_or_start() if %is_down;

	# A member that is down makes no certificate.
	stop('n3');
	await_followers();
	like(output_of('', $program, qw(serve --yes off --name n1)),
		qr/majority.*--force/s, 'serve does not cost the majority');
	like(slurp_file("$folder/home/n1/data/pg_quorum.conf"),
		qr/\Q$api{n1}/, 'and then leaves the settings alone');
	change(qw(revoke dee --yes --force));
	on(qw(n1 client-certificate dee --out), "$folder/dee");
	my $good = slurp_file("$folder/dee/dee.crt");
	like(
		output_of('', $program, qw(client-certificate dee --name n3 --out), "$folder/dee"),
		qr/is not running/,
		'a certificate needs a running member');
	on(qw(n1 client-certificate dee --out), "$folder/dee");
	is(slurp_file("$folder/dee/dee.crt.old"), $good, 'a certificate that is replaced is kept');

	# A recovery keeps what its survivor knew.  A member that rejoins loses the roles that it did not.
	role(qw(lost admin --new-password));
	stop(qw(n1 n2));
	set_role('lost', undef);
	bring_back(qw(n3 recover --yes));
	bring_back(qw(n1 rejoin --yes));
}

done_testing();
