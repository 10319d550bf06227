# Three members for a first try, with the ports of README.md.  etcd's API has no TLS here, so
# the ports are on the loopback only.  compose.yaml has a cluster without published ports.
#
#   docker compose -f compose.quickstart.yaml up --wait
#   . scripts/quickstart-env                                     # gets the random password
#   docker compose -f compose.quickstart.yaml down --volumes     # removes it with its data

name: pg_quorum-quickstart

services:
  n1: &member
    build: .
    entrypoint: /usr/local/libexec/quickstart-member
    stop_grace_period: 1m
    # Otherwise each "down" would leave volumes of the image behind, which have no data.
    tmpfs: [/etc/pg_quorum, /run/postgresql, /var/lib/postgresql]
    healthcheck:
      test: >-
        PGPASSWORD=$$(cat /run/pg_quorum/password)
        psql -h 127.0.0.1 -p 5440 -U postgres -w -c 'SELECT quorum.read_barrier()'
      interval: 3s
      start_period: 5m
    hostname: n1
    command: 2379 create --others n2,n3
    ports:
      - 127.0.0.1:5441:5440
      - 127.0.0.1:2379:2379
    volumes:
      - open-token:/run/pg_quorum
      - open-n1:/var/lib/pg_quorum
  n2:
    <<: *member
    hostname: n2
    command: 22379 join n1
    ports:
      - 127.0.0.1:5442:5440
      - 127.0.0.1:22379:22379
    volumes:
      - open-token:/run/pg_quorum
      - open-n2:/var/lib/pg_quorum
  n3:
    <<: *member
    hostname: n3
    command: 32379 join n1
    ports:
      - 127.0.0.1:5443:5440
      - 127.0.0.1:32379:32379
    volumes:
      - open-token:/run/pg_quorum
      - open-n3:/var/lib/pg_quorum

# No name is one of compose.yaml, so these members never open its data, whatever the project.
volumes:
  open-token:
  open-n1:
  open-n2:
  open-n3:
