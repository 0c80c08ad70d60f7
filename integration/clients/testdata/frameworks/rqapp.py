"""Runs an RQ worker or producer. workload_test.go reads the output.

Usage: rqapp.py worker QUEUE | rqapp.py producer
"""
import itertools
import logging
import os
import sys
import time

import redis.sentinel
from rq import Queue, Worker


def connect():
    if os.environ["URL"]:
        return redis.from_url(os.environ["URL"])
    sentinels = [address.split(":") for address in os.environ["SENTINELS"].split(",")]
    return redis.sentinel.Sentinel(sentinels).master_for("mymaster", db=os.environ["DB"])


def say(line):
    os.write(1, (line.replace("\n", " ") + "\n").encode())


class Errors(logging.Handler):
    def emit(self, record):
        say(f"error {record.getMessage()} {record.exc_info[1] if record.exc_info else ''}")


def produce():
    queues = [(Queue(name, connection=connect()), itertools.count(1)) for name in ("job", "idle")]
    while True:
        for queue, numbers in queues:
            if queue.name == "idle" and os.path.exists(os.environ["IDLE"]):
                continue
            operation = "count"
            try:
                if queue.count > 1:  # the worker forks for each job, and falls behind on a busy machine
                    continue
                operation = f"{queue.name} {next(numbers)}"
                say(f"start {operation}")
                queue.enqueue("os.system", f"sleep 0.5; echo done {operation}")
            except redis.RedisError as e:
                say(f"error {operation} {e!r}")
        time.sleep(0.8)


logging.basicConfig(handlers=[Errors(logging.WARNING)])
if sys.argv[1] == "worker":
    Worker([sys.argv[2]], connection=connect()).work()
else:
    produce()
