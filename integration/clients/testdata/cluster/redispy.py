"""Uses every shard in each round. Arguments: cluster-url, the CA, and a timeout in seconds or 0 for the defaults."""
import itertools
import sys
import time

from redis.cluster import RedisCluster

urls, ca, timeout = open(sys.argv[1]).read().split(), sys.argv[2], int(sys.argv[3])
options = {"ssl_ca_certs": ca} if urls[0].startswith("rediss:") else {}
if timeout:
    options.update(socket_timeout=timeout, socket_connect_timeout=timeout)
client, candidates = None, itertools.cycle(urls)
while True:
    try:
        client = client or RedisCluster.from_url(next(candidates), **options)
        for key in "abc":
            client.incr(key)
            client.eval("return redis.call('INCR', KEYS[1])", 1, key)
            client.pipeline().incr(key).get(key).execute()
        print("ok", flush=True)
    except Exception as e:
        print("error:", repr(e), flush=True)
        if timeout:
            client = None  # redis-py 4.3 can fail to reload the slots while a node is unreachable
    time.sleep(0.1)
