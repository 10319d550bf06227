# The random operator of t/lib/Operator/Volumes, on the containers of compose.yaml in Docker.
#
# With PGQ_OPERATOR_RELEASE, it tests the image of "scripts/build-image --release" instead.
#
# Tier: soak
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/random_containers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Engine;
use Operator::Volumes::Compose;
use Operator::Volumes::Round;
use Rounds;
use Test::More;

Containers::Engine::start(Operator::Volumes::Compose::subject());
Rounds::play_all(
	sub { Operator::Volumes::Round::play('Operator::Volumes::Compose', @_) },
	$ENV{PGQ_OPERATOR_JOBS} // 2,
	1, 2);
done_testing();
