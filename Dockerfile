# The image of pg_quorum, made of the Debian packages.  docs/start/containers.md is its manual.

FROM debian:trixie-slim AS packages
COPY . /pg_quorum
RUN PGQ_PACKAGE_DIR=/packages /pg_quorum/scripts/package

FROM debian:trixie-slim
COPY --from=packages /packages/*.deb /packages/
# The package of PostgreSQL is not to create an instance beside the member.
RUN mkdir -p /etc/postgresql-common/createcluster.d && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
ARG TOOLS="dumb-init etcd-client"
RUN apt-get update && apt-get install -y --no-install-recommends /packages/postgresql-*.deb /packages/pg-quorum-common_*.deb $TOOLS && rm -rf /packages /var/lib/apt/lists/*
# The user of root's members has the same number in each container.
RUN useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin pg_quorum
# The paths of etcd's image
RUN ln -s /usr/bin/pg_quorum /usr/local/bin/etcd && ln -s /usr/bin/etcdctl /usr/local/bin/etcdctl
# A new volume gets the mode of its folder, and any user may be the container's.
RUN mkdir -p /run/pg_quorum /var/lib/pg_quorum && chown root: /var/lib/postgresql && chmod 1777 /run/pg_quorum /run/postgresql /var/lib/pg_quorum /var/lib/postgresql
COPY docker/member docker/pg_quorum /usr/local/bin/
COPY docker/quickstart-member docker/single-member docker/volume /usr/local/libexec/
ENV PGDATA=/var/lib/postgresql/data
# The first gets the data, unless there is a volume at /var/lib/pg_quorum; see docker/volume.  The
# others let a member run on a read-only root, and have only links, locks, sockets and the token.
VOLUME ["/var/lib/postgresql", "/etc/pg_quorum", "/run/pg_quorum", "/run/postgresql"]
EXPOSE 5432 5440
ENTRYPOINT ["member"]
