# Three servers on one machine, without TLS or a login: only this machine reaches their ports.
# src/guide/server/run_with_docker.md shows how to start, protect, back up, upgrade, repair and restore them.
# The variables come from the file .env. Keep that file: it says which volumes hold the data.

x-server: &server
  build: .
  restart: unless-stopped
  # The server derives its quota and its buffers from this limit.
  mem_limit: 1g
  read_only: true
  cap_drop: [ALL]
  healthcheck:
    test: [CMD, quorate, health]
    interval: 5s
    timeout: 5s
    start_period: 30s

# A server whose id is in --peer is an initial member. One with a later id uses --join.
services:
  server1:
    <<: *server
    command: >-
      serve --id=${SERVER1_ID:-1} --peer-advertise=server1 --join=server2:7379
      --cluster=orders --data=/data/log --init-if-empty --insecure ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    ports: ["127.0.0.1:${PORT_PREFIX:-}6379:6379", "127.0.0.1:${PORT_PREFIX:-}8080:8080"]
    volumes: ["data1:/data"]

  server2:
    <<: *server
    command: >-
      serve --id=${SERVER2_ID:-2} --peer-advertise=server2 --join=server3:7379
      --cluster=orders --data=/data/log --init-if-empty --insecure ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    ports: ["127.0.0.1:${PORT_PREFIX:-}6380:6379", "127.0.0.1:${PORT_PREFIX:-}8081:8080"]
    volumes: ["data2:/data"]

  server3:
    <<: *server
    command: >-
      serve --id=${SERVER3_ID:-3} --peer-advertise=server3 --join=server1:7379
      --cluster=orders --data=/data/log --init-if-empty --insecure ${SERVE_OPTIONS:-}
      --peer=1=server1:7379 --peer=2=server2:7379 --peer=3=server3:7379
      --peer-listen=0.0.0.0:7379 --client-listen=0.0.0.0:6379 --http-listen=0.0.0.0:8080
    ports: ["127.0.0.1:${PORT_PREFIX:-}6381:6379", "127.0.0.1:${PORT_PREFIX:-}8082:8080"]
    volumes: ["data3:/data"]

# All projects on a machine share these names, so `down --volumes` in another clone can delete them.
# The defaults must never change, or an upgrade would bootstrap an empty cluster.
volumes:
  data1: { name: "${VOLUME_PREFIX:-quorate}-data1" }
  data2: { name: "${VOLUME_PREFIX:-quorate}-data2" }
  data3: { name: "${VOLUME_PREFIX:-quorate}-data3" }
