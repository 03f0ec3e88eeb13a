"""Stores each order in PostgreSQL, with eight workers. The table is in schema.sql.

buggy: each worker commits its own order, and so also the older ones that other workers still have. With some versions
of the library, the last of those commits never get past the polling thread, so the lag does not return to 0 either.
correct: commits a batch once all of it is stored.
"""
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import psycopg
from common import BUGGY, commit, consumer_config, log, stopping
from confluent_kafka import Consumer

WORKERS = 8
consumer = Consumer(consumer_config())
pool = ThreadPoolExecutor(WORKERS)
idle_workers = threading.Semaphore(WORKERS)
worker = threading.local()


def store(message):
    try:
        if not hasattr(worker, "db"):
            worker.db = psycopg.connect(autocommit=True)
        time.sleep(random.uniform(0.005, 0.035))
        worker.db.execute("INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING", [int(message.value())])
    except psycopg.Error as error:
        log("cannot store:", error)
        os._exit(1)


def store_and_commit(message):
    store(message)
    consumer.commit(message)
    idle_workers.release()


consumer.subscribe(["input"])
while not stopping.is_set():
    batch = [m for m in consumer.consume(1 if BUGGY else 100, timeout=0.1) if not m.error()]
    if batch and BUGGY:
        idle_workers.acquire()
        pool.submit(store_and_commit, batch[0])
    elif batch:
        list(pool.map(store, batch))
        commit(consumer)
pool.shutdown()
consumer.close()
