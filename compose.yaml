# A cluster of three members on one machine, with TLS and without published ports.  In
# production, each member has a machine of its own.  compose.quickstart.yaml is for a first try.
#
#   docker compose up --detach --wait
#   docker compose exec n1 pg_quorum psql
#
# The data outlives "docker compose down"; "down --volumes" removes it.

services:
  n1: &member
    build: .
    restart: unless-stopped
    stop_grace_period: 1m
    # "up" takes the image of an earlier build, which may keep the member outside of its volume.
    entrypoint:
      - sh
      - -c
      - |
        test -e /usr/local/libexec/volume && exec member "$$@"
        echo 'The image is older than this file: run "docker compose up --build".' >&2
        exit 1
      - member
    # Otherwise each "down" would leave volumes of the image behind, which have no data.
    tmpfs: [/etc/pg_quorum, /run/postgresql, /var/lib/postgresql]
    healthcheck:
      test: pg_quorum status
      interval: 10s
      start_period: 2m
    hostname: n1
    command: create --others n2,n3
    volumes:
      - token:/run/pg_quorum
      - n1-data:/var/lib/pg_quorum
  n2:
    <<: *member
    hostname: n2
    command: join n1
    volumes:
      - token:/run/pg_quorum
      - n2-data:/var/lib/pg_quorum
  n3:
    <<: *member
    hostname: n3
    command: join n1
    volumes:
      - token:/run/pg_quorum
      - n3-data:/var/lib/pg_quorum

volumes:
  token:
  n1-data:
  n2-data:
  n3-data:
