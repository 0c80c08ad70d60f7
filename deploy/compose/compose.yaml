# Three servers in synchronous mode, three Sentinels and a proxy, for development on one machine.
# In this directory of the repository:
#
#   export REDISCLI_AUTH=$(openssl rand -hex 16)
#   docker compose up --wait
#   redis-cli -p 6380 SET greeting hello
#
# A Sentinel client on this machine uses 127.0.0.1:26381 to 26383 and the master name mymaster.
# The Sentinels send it to the proxy.
#
# An application that you add to this file connects to proxy:6379. So that it starts after the group
# and stops before it, give it "depends_on: {proxy: {condition: service_healthy}}".
name: gosentinel

x-common: &common
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: in-redis}
  user: redis
  restart: unless-stopped
  secrets: [password]
  healthcheck: {test: [CMD, gosentinel, ready], interval: 2s, start_period: 2m}

x-sentinel: &sentinel
  <<: *common
  configs: [sentinel.conf]
  entrypoint: [gosentinel, /sentinel.conf]

x-server: &server
  <<: *common
  depends_on: [sentinel-1, sentinel-2, sentinel-3]
  stop_grace_period: 10m
  entrypoint: [
    gosentinel, server, --master=mymaster, "--sentinel=sentinel-1,sentinel-2,sentinel-3",
    --pass-file=/run/secrets/password, --requirepass-file=/run/secrets/password, --masterauth-file=/run/secrets/password,
    --module-dir=/usr/local/lib/redis/modules,
    "--", redis-server, --appendonly, "yes", --repl-diskless-sync-delay, "1"]

services:
  server-1: {<<: *server, command: [--replica-announce-ip, server-1], volumes: ["server-1:/data"], ports: ["127.0.0.1:6381:6379"]}
  server-2: {<<: *server, command: [--replica-announce-ip, server-2], volumes: ["server-2:/data"], ports: ["127.0.0.1:6382:6379"]}
  server-3: {<<: *server, command: [--replica-announce-ip, server-3], volumes: ["server-3:/data"], ports: ["127.0.0.1:6383:6379"]}
  sentinel-1: {<<: *sentinel, command: [--sentinel, announce-ip, sentinel-1], volumes: ["sentinel-1:/data"], ports: ["127.0.0.1:26381:26380"]}
  sentinel-2: {<<: *sentinel, command: [--sentinel, announce-ip, sentinel-2], volumes: ["sentinel-2:/data"], ports: ["127.0.0.1:26382:26380"]}
  sentinel-3: {<<: *sentinel, command: [--sentinel, announce-ip, sentinel-3], volumes: ["sentinel-3:/data"], ports: ["127.0.0.1:26383:26380"]}
  proxy:
    <<: *common
    depends_on: [server-1, server-2, server-3]
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:6384:6380"]
    entrypoint: [
      gosentinel, proxy, "--listen=:6379", "--read-only-listen=:6380", --http=16379, --master=mymaster, "--sentinel=sentinel-1,sentinel-2,sentinel-3",
      --sentinel-pass-file=/run/secrets/password, --master-pass-file=/run/secrets/password]

configs:
  sentinel.conf:
    content: |
      sentinel state-config-file state.conf
      sentinel resolve-hostnames yes
      sentinel announce-hostnames yes
      sentinel monitor mymaster server-1 6379 2
      sentinel down-after-milliseconds mymaster 5000
      #gosentinel servers mymaster server-1,server-2,server-3
      #gosentinel sync-replicas mymaster 1
      #gosentinel refused-after mymaster 200ms
      #gosentinel requirepass-file /run/secrets/password
      #gosentinel sentinel-pass-file /run/secrets/password
      #gosentinel auth-pass-file mymaster /run/secrets/password
      #gosentinel sign-hellos-with /run/secrets/password
      #gosentinel http 16379
      #gosentinel external-replica-address 127.0.0.1:6384
      #gosentinel external-port 26380
      #gosentinel external-address server-1:6379 127.0.0.1:6380
      #gosentinel external-address server-2:6379 127.0.0.1:6380
      #gosentinel external-address server-3:6379 127.0.0.1:6380
      #gosentinel external-address sentinel-1:26379 127.0.0.1:26381
      #gosentinel external-address sentinel-2:26379 127.0.0.1:26382
      #gosentinel external-address sentinel-3:26379 127.0.0.1:26383

secrets:
  password: {environment: REDISCLI_AUTH}

volumes: {server-1: {}, server-2: {}, server-3: {}, sentinel-1: {}, sentinel-2: {}, sentinel-3: {}}
