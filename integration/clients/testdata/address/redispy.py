"""Runs the jobs of application_test.go with redis-py, each in its own thread."""

import os
import sys
import threading
import time

import redis.sentinel

prefix = os.environ["PREFIX"]


def say(line):
    sys.stdout.write(line + "\n")


def client():
    if os.environ["URL"]:
        return redis.from_url(os.environ["URL"])
    sentinels = [address.split(":") for address in os.environ["SENTINELS"].split(",")]
    return redis.sentinel.Sentinel(sentinels).master_for("mymaster")


def repeat(job, turn):
    last = 0
    while True:
        while job == "write" and os.path.exists(os.environ["IDLE"]):
            time.sleep(0.4)
        try:
            last = int(turn(last))
            say(f"{job} ok {last}")
            if job == "pop":
                continue
        except redis.RedisError as e:
            say(f"{job} error {e!r}")
        time.sleep(0.4)


def key(name):
    return prefix + name


def write():
    r = client()

    def turn(_):
        n = r.incr(key("count"))
        r.set(key("copy"), n)
        return n

    return turn


def multi():
    r = client()

    def turn(_):
        with r.pipeline() as p:
            one, other = p.incr(key("one")).incr(key("other")).execute()
        return one if one == other else -1

    return turn


def watch():
    r = client()

    def increase(p):
        n = int(p.get(key("watched")) or 0) + 1
        p.multi()
        p.set(key("watched"), n)
        return n

    return lambda _: r.transaction(increase, key("watched"), value_from_callable=True)


def script():
    bump = client().register_script("return redis.call('INCR', KEYS[1])")
    return lambda _: bump(keys=[key("scripted")])


def pipeline():
    r = client()

    def turn(_):
        with r.pipeline(transaction=False) as p:
            for _ in range(16):
                p.incr(key("hurried"))
            return p.execute()[-1]

    return turn


def push():
    r = client()

    def turn(last):
        r.rpush(key("jobs"), last + 1)
        return last + 1

    return turn


def pop():
    r = client()
    return lambda _: r.blpop(key("jobs"), 0)[1]


def wait():
    r = client()
    return lambda _: bool(r.blpop(key("idle"), 6))


def publish():
    r = client()

    def turn(last):
        r.publish(key("news"), last + 1)
        return last + 1

    return turn


def listen():
    subscriber = client().pubsub(ignore_subscribe_messages=True)
    subscriber.subscribe(key("news"))

    def turn(_):  # listen() of redis-py 4.3 does not connect again, get_message() does
        while True:
            message = subscriber.get_message(timeout=60)
            if message:
                return message["data"]

    return turn


sys.stdout.reconfigure(line_buffering=True)
for job in write, multi, watch, script, pipeline, push, pop, wait, publish, listen:
    threading.Thread(target=repeat, args=(job.__name__, job())).start()
