# A member of a cluster, made of the Debian packages.  compose.yaml starts three.

FROM debian:trixie-slim AS packages
COPY . /pg_quorum
RUN PGQ_PACKAGE_DIR=/packages /pg_quorum/scripts/package

FROM debian:trixie-slim
COPY --from=packages /packages/*.deb /packages/
COPY docker/member /usr/local/bin/member
# The package of PostgreSQL is not to create an instance beside the member.
RUN mkdir -p /etc/postgresql-common/createcluster.d && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
RUN apt-get update && apt-get install -y --no-install-recommends /packages/postgresql-*.deb /packages/pg-quorum-common_*.deb && rm -rf /packages /var/lib/apt/lists/*
# The user of "create --standalone" has the same number in each container.
RUN useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin pg_quorum
# For manifests whose command is "etcd"
RUN ln -s /usr/bin/pg_quorum /usr/local/bin/etcd
VOLUME ["/etc/pg_quorum", "/etc/postgresql", "/var/lib/postgresql"]
EXPOSE 5440
ENTRYPOINT ["member"]
