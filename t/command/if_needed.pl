# With --if-needed, each command reaches its state, and then changes nothing and says so.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/if_needed.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;

# What a repetition must leave as it is
sub fingerprint
{
	my ($host) = @_;
	my (undef, $files) = $host->run('md5sum /etc/pg_quorum/*/tls/*.* /srv/app/*');
	my (undef, $server) = $host->run([ qw(pg_quorum psql -XAtc), <<'SQL' ]);
SELECT pg_postmaster_start_time(), quorum.revision(), quorum.auth_status(), (SELECT cluster_id FROM quorum.status),
	array(SELECT id FROM quorum.members), array(SELECT rolpassword FROM pg_authid ORDER BY 1)
SQL
	return "$files\n$server";
}

sub outcome
{
	my ($host, $line, $input) = @_;
	my ($status, $output, $errors) = $host->run("pg_quorum $line --if-needed", stdin => $input);
	return $status == 0 ? $output =~ s/.*\n//sr : $errors;
}

sub holds
{
	my ($host, $line, $input) = @_;
	my $before = fingerprint($host);
	is(outcome($host, $line, $input), 'unchanged', "$line: unchanged");
	return is(fingerprint($host), $before, "$line: which is true");
}

sub reaches
{
	my ($host, $line, $input) = @_;
	is(outcome($host, $line, $input), 'changed', "$line: changed");
	return holds($host, $line, $input);
}

$n1->must('mkdir -m 755 /srv/app');
reaches($n1, "create @{[ $n1->own_options ]}");
reaches($n1, $_) for 'stop', 'start', 'serve https://' . $n1->address . ':2379';
reaches($n1, $_)
  for 'console --mode read', 'history 7d', 'role app', 'role app --privileges reader';
reaches($n1, 'role app --password', "$_\n") for qw(one another);
reaches($n1, $_) for 'role app --certificate', 'role app --new-password', 'role app --drop --yes';
reaches($n1, $_) for 'client-certificate app --out /srv/app', 'auth on';
reaches($n1, "client app --out /srv/app --prefix $_")
  for 'a/', 'a/ --new-password', 'a/ --user nobody', 'b/';
holds($n1, $_) for 'restart', 'renew', 'history';
reaches($n1, 'auth off');

$n1->pg_quorum(qw(revoke app --yes));
reaches($n1, 'client-certificate app --out /srv/app');
$n1->sql($_) for 'ALTER SYSTEM SET max_files_per_process = 900', 'SELECT pg_reload_conf()';
reaches($n1, 'restart');
reaches($n1, 'move --address n1.test');
like(outcome($n1, $_), qr/does not take --if-needed/, "$_ has no state")
  for 'revoke app', 'restore x', 'renew --authority';

my $token = $n1->token;
reaches($n2, "join @{[ $n2->own_options ]} n1.test", $token);
reaches($n3, "join @{[ $n3->own_options ]} --learner n1.test", $token);
reaches($n1, $_) for 'promote n3', 'transfer ' . ($bed->followers($n1, $n2, $n3))[0]->name;
holds($n1, $_) for 'replace n3 --yes', 'recover --yes', 'renew --authority --keep-clients';
reaches($n1, 'remove n3 --yes');
$bed->wait_until('the removal', sub { $n3->sql('SELECT role FROM quorum.status') eq 'removed' });
reaches($n3, 'rejoin --yes', $n1->token);

$n3->pg_quorum(qw(stop --yes));
reaches($n1, 'replace n3 --yes');
$n1->pg_quorum(qw(renew --authority --keep-clients));
reaches($n1, $_) for 'client-certificate app --out /srv/app', 'revoke --earlier-authorities --yes';
holds($n1, $_) for 'client-certificate app --out /srv/app', 'revoke --member n3';
reaches($n2, $_) for 'leave', 'destroy --yes';

done_testing();
