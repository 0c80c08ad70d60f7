"""Runs a Celery worker or producer with Redis as broker and result backend.

Usage: celeryapp.py worker QUEUE | celeryapp.py STREAM...
$PREFIX, if set, is the broker's global_keyprefix. workload_test.go reads the output.
"""
import gc
import itertools
import logging
import os
import sys
import time

from celery import Celery, chord, signals
from celery.exceptions import Reject

# redis-py 4.3 deadlocks if it finalizes a lost subscription while it holds its pool's lock.
gc.disable()

url = os.environ["URL"] or ";".join(f"sentinel://{address}/{os.environ['DB']}" for address in os.environ["SENTINELS"].split(","))
app = Celery("celeryapp", broker=url, backend=url)
if not os.environ["URL"]:
    app.conf.broker_transport_options = app.conf.result_backend_transport_options = {"master_name": "mymaster"}
if os.environ.get("PREFIX"):
    app.conf.broker_transport_options = {"global_keyprefix": os.environ["PREFIX"]}


def say(*words):
    # The worker replaces sys.stdout, and one write keeps concurrent lines apart.
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


class Errors(logging.Handler):
    def emit(self, record):
        text = record.getMessage()
        # Celery also logs a slow machine and the deliberate Reject below.
        if "Substantial drift" not in text and not text.startswith("Task celeryapp.requeue_once["):
            say("error", text, repr(record.exc_info[1]) if record.exc_info else "")


@signals.setup_logging.connect
def log_errors(**_):
    logging.basicConfig(level=logging.WARNING, handlers=[Errors()])


@app.task
def finish(stream, n):
    say("done", stream, n)


@app.task
def double(n):
    return 2 * n


@app.task
def finish_chord(results, n):
    assert results == [2 * n, 4 * n], results
    say("done chord", n)


rejected = set()


@app.task(acks_late=True)
def requeue_once(n):
    """Makes the broker restore a message, as it does when a worker is lost."""
    if n not in rejected:
        rejected.add(n)
        raise Reject(requeue=True)
    say("done requeue", n)


def result(n):
    # The first call waits for the worker to start. A crash can lose a later task or its result.
    assert double.delay(n).get(timeout=10 if n > 1 else None) == 2 * n
    say("done result", n)


streams = {
    "task": lambda n: finish.apply_async(("task", n), ignore_result=True),
    "idle": lambda n: finish.apply_async(("idle", n), queue="idle", ignore_result=True),
    "result": result,
    "requeue": lambda n: requeue_once.apply_async((n,), ignore_result=True),
    "chord": lambda n: chord([double.s(n), double.s(2 * n)])(finish_chord.s(n)),
}


def produce(names):
    """Runs the streams in turn, so that waiting for each result keeps the worker's backlog short."""
    numbers = {stream: itertools.count(1) for stream in names}
    while True:
        for stream in names:
            if stream == "idle" and os.path.exists(os.environ["IDLE"]):
                continue
            n = next(numbers[stream])
            say("start", stream, n)
            try:
                streams[stream](n)
            except Exception as e:
                say("error", stream, n, repr(e))
        time.sleep(0.8)


if sys.argv[1] == "worker":
    # After a reconnection, the default prefork pool can stop reading its child's results.
    app.worker_main(["--quiet", "worker", "--pool=solo", "--queues", sys.argv[2], "--hostname", sys.argv[2] + "@test"])
else:
    log_errors()
    produce(sys.argv[1:])
