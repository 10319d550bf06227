# Java trusts a member with the first ca.crt through as many changes of the authority as the command promises.
#
# Tier: all
# Needs: hosts, java
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/java_authorities.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

my $bed = Hosts->new;
my $host = $bed->add('n1');
my ($lacks_java) = $host->run('command -v javac');
plan(skip_all => 'Java is missing: see scripts/client-programs') if $lacks_java;

$host->write_file('/srv/Trust.java', <<'JAVA');
import java.security.KeyStore;
import java.security.cert.*;
import javax.net.ssl.*;

class Trust {
    static X509Certificate[] read(String path) throws Exception {
        var in = new java.io.FileInputStream(path);
        return CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(new X509Certificate[0]);
    }

    public static void main(String[] chains) throws Exception {
        var store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setCertificateEntry("first", read("/srv/app/ca.crt")[0]);
        var factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        for (String chain : chains) {
            ((X509TrustManager) factory.getTrustManagers()[0]).checkServerTrusted(read(chain), "ECDHE_ECDSA");
        }
    }
}
JAVA

$host->create;
like(
	$host->must('pg_quorum client-certificate app --out /srv/app --days 4000'),
	qr/valid until the authority ends on/,
	'a certificate ends with its authority');
like(
	$host->must('pg_quorum client-certificate app --out /srv/brief --days 30'),
	qr/valid for 30 days/,
	'or before it');

for my $change (1 .. 6)
{
	unlike(
		$host->must('pg_quorum renew --authority --keep-clients --yes 2>&1'),
		qr/need the new one now/,
		"change $change is said to keep the clients");
	$host->must("cp /etc/pg_quorum/n1/tls/member.crt /srv/chain$change");
}
my ($status, $output) = $host->run('java -XX:TieredStopAtLevel=1 /srv/Trust.java /srv/chain? 2>&1');
is($status, 0, 'Java trusts each of these chains') or diag($output);

done_testing();
