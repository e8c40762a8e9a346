# Adds TLS and users to compose.yaml. See "Protect the containers" in src/guide/server/run_with_docker.md.
#
# The commands differ from those in compose.yaml only by --credentials. A variable would be shorter,
# but then a lost or earlier .env would switch the protection off.

services:
  server1:
    command: >-
      serve --id=${SERVER1_ID:-1} --peer-advertise=server1 --join=server2:7379
      --cluster=orders --data=/data/log --init-if-empty --credentials=/certs ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    volumes: ["./certs/n${SERVER1_ID:-1}:/certs:ro", "./certs/operator:/operator:ro"]
    environment: ["QUORATE_CREDENTIALS=/operator"]

  server2:
    command: >-
      serve --id=${SERVER2_ID:-2} --peer-advertise=server2 --join=server3:7379
      --cluster=orders --data=/data/log --init-if-empty --credentials=/certs ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    volumes: ["./certs/n${SERVER2_ID:-2}:/certs:ro", "./certs/operator:/operator:ro"]
    environment: ["QUORATE_CREDENTIALS=/operator"]

  server3:
    command: >-
      serve --id=${SERVER3_ID:-3} --peer-advertise=server3 --join=server1:7379
      --cluster=orders --data=/data/log --init-if-empty --credentials=/certs ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    volumes: ["./certs/n${SERVER3_ID:-3}:/certs:ro", "./certs/operator:/operator:ro"]
    environment: ["QUORATE_CREDENTIALS=/operator"]
