"""An application that uses redis-py with its default options, and so has no timeout.

Usage: default_client.py URL

It has writers, idle connections, blocking pops and subscribers, and prints "ready" once all are connected.
SIGUSR1 says that a fault has begun. Once all work has resumed, it prints the longest pause of each
kind of work, the number of errors and the number of lost writes, and exits.
"""

import os
import signal
import sys
import threading
import time

import redis

COPIES = 3
# More successes than replies that can have been in flight at the fault.
RESUMED = 20
fault = threading.Event()
signal.signal(signal.SIGUSR1, lambda *_: fault.set())


class Client(threading.Thread):
    def __init__(self, kind):
        super().__init__(daemon=True)
        self.kind, self.key = kind, kind + os.urandom(4).hex()
        self.successes, self.acknowledged, self.subscription = [], set(), None
        self.errors = 0
        self.redis = redis.from_url(sys.argv[1])
        if kind == "subscriber":
            self.subscribe()
        else:
            self.redis.ping()

    def subscribe(self):
        subscription = self.redis.pubsub(ignore_subscribe_messages=True)
        subscription.subscribe("news")
        self.subscription = subscription.listen()

    def work(self):
        if self.kind == "subscriber":
            if self.subscription is None:
                self.subscribe()
            next(self.subscription)
        elif self.kind == "BLPOP":
            self.redis.blpop(self.key)
        elif self.kind == "producer":
            time.sleep(0.02)
            for client in clients:
                if client.kind == "BLPOP":
                    self.redis.rpush(client.key, "job")
            self.redis.publish("news", "message")
        else:
            time.sleep(0.02)
            member = os.urandom(8)
            self.redis.sadd(self.key, member)
            self.acknowledged.add(member)

    def run(self):
        if self.kind == "idle":
            fault.wait()
            self.successes.append(time.monotonic())
        while True:
            try:
                self.work()
                self.successes.append(time.monotonic())
            except redis.RedisError:
                self.errors += 1
                self.subscription = None
                time.sleep(0.1)


def await_successes(waiting, since):
    while any(sum(at > since for at in list(c.successes)) < RESUMED for c in waiting):
        time.sleep(0.05)


kinds = ["writer", "idle", "BLPOP", "subscriber"]
clients = [Client(kind) for kind in kinds for _ in range(COPIES)] + [Client("producer")]
for c in clients:
    c.start()
await_successes([c for c in clients if c.kind != "idle"], 0)
print("ready", flush=True)
fault.wait()
await_successes(clients, time.monotonic())

for kind in kinds:
    times = [list(c.successes) for c in clients if c.kind == kind]
    print(f"{kind} {max(b - a for t in times for a, b in zip(t, t[1:])):.2f} s;", end=" ")
print(f"errors: {sum(c.errors for c in clients)};", end=" ")
checker = redis.from_url(sys.argv[1])
print("lost writes:", sum(len(set(c.acknowledged) - checker.smembers(c.key)) for c in clients if c.acknowledged))
