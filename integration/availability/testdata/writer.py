"""Adds 1, 2, 3... to the set KEY with redis-py, and prints each acknowledged number with its Unix time.

Usage: writer.py KEY URL
       writer.py KEY MASTER HOST_DIR TIMEOUT SENTINEL...

All options have their defaults, except for the credentials and a TIMEOUT other than 0.
"""

import itertools
import sys
import time

import redis
from redis.sentinel import Sentinel

key, *target = sys.argv[1:]
if len(target) == 1:
    client = redis.from_url(target[0])
else:
    name, host_dir, timeout, *addresses = target
    options = {"ssl": True, "ssl_certfile": host_dir + "/tls.crt", "ssl_keyfile": host_dir + "/tls.key", "socket_timeout": float(timeout) or None}
    sentinels = Sentinel([(host, int(port)) for host, port in (a.split(":") for a in addresses)], sentinel_kwargs=options)
    password = open(host_dir + "/app.pass").read().strip()
    client = sentinels.master_for(name, username="app", password=password, **options)

for n in itertools.count(1):
    time.sleep(0.02)
    try:
        client.sadd(key, n)
    except redis.RedisError:
        continue
    print(n, time.time(), flush=True)
