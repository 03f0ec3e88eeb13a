"""The adapter for confluent-kafka (librdkafka). docs/reference/clients.md describes the protocol."""
import importlib.util
import json
import os
import queue
import signal
import sys
import threading


def import_lazily(name):
    """Registers a package, but runs its __init__.py only when something from that file is needed."""
    package = sys.modules[name] = importlib.util.module_from_spec(importlib.util.find_spec(name))

    def load(attribute):
        del package.__getattr__
        package.__spec__.loader.exec_module(package)
        return getattr(package, attribute)

    package.__getattr__ = load


# The clients are in the C module. The rest of the package imports asyncio, which would double the cost of a start.
import_lazily("confluent_kafka")
from confluent_kafka.cimpl import (OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition,
                                   libversion, version)

FEATURES = ["key", "payload", "headers", "group", "async_commit", "seek", "cooperative", "static_membership",
            "transactions", "group_fencing", "pause", "full_seek", "early_seek", "strict_reset", "assign",
            "resubscribe", "pattern", "batch_poll", "position", "recreated_topics"]
# The binding cannot read a setting back. These are from librdkafka's CONFIGURATION.md.
DEFAULTS = {"acks": "all", "enable.idempotence": "false", "retries": "2147483647"}
FENCED = {"_FENCED", "PRODUCER_FENCED", "FENCED_INSTANCE_ID"}
# The result of a request whose response comes from a callback.
PENDING = object()
# The exit code after an error in the adapter itself.
FAILURE = 70

output = threading.Lock()


def emit(message):
    with output:
        sys.stdout.write(json.dumps(message) + "\n")
        sys.stdout.flush()


def crash(error):
    """Ends the process after an exception that nothing handles. A normal exit can hang in librdkafka."""
    try:
        import traceback
        trace = "".join(traceback.format_exception(type(error), error, error.__traceback__))
        # The binding has no frames. Its other exceptions are results, or say that the adapter misused it.
        if isinstance(error, SystemError):
            print(trace, file=sys.stderr, flush=True)
            os.abort()
        emit({"adapter_error": trace})
    finally:
        os._exit(FAILURE)


def kafka_exception(error):
    """Returns the library's result in `error`, if any. A call that also has a value raises it as a SystemError."""
    while isinstance(error, SystemError):
        error = error.__cause__
    return error if isinstance(error, KafkaException) else None


def guarded(callback):
    """The binding would pass the callback's exception on as its own, or drop it."""
    def call(*arguments):
        try:
            callback(*arguments)
        except Exception as error:
            if kafka_exception(error) is None:
                crash(error)
            raise

    return call


def failure(error, op=""):
    kind = "other"
    if error.name() in FENCED:
        kind = "fenced"
    elif error.fatal() or error.code() == KafkaError._FATAL:
        kind = "fatal"
    elif "transaction" in op and not error.txn_requires_abort():
        kind = "retriable" if error.retriable() else "fatal"
    return {"error": f"{error.name()}: {error.str()}", "kind": kind}


def partitions(items):
    return [TopicPartition(**item) for item in items]


def positions(found):
    return {"offsets": [{"topic": p.topic, "partition": p.partition, "offset": p.offset} for p in found]}


def checked(results):
    """Raises the first error of a call that reports errors per partition."""
    for result in results:
        if result.error:
            raise KafkaException(result.error)
    return results


def text(data):
    return None if data is None else data.decode("latin-1")


def raw(characters):
    return None if characters is None else characters.encode("latin-1")


class Adapter:
    """Has one method for each request. A method returns the body of the response."""

    def __init__(self, hello):
        self.topic = hello["topic"]
        self.producer = self.consumer = None
        self.settings = {}
        if hello["config"]:
            self.create_producer(dict(hello["config"]))
        if hello.get("consumer"):
            config = dict(hello["consumer"])
            if hello.get("topics_change"):
                # In librdkafka, metadata.max.age.ms only expires a cache, by default after three refreshes.
                config.setdefault("topic.metadata.refresh.interval.ms", config["metadata.max.age.ms"])
                config["metadata.max.age.ms"] = str(3 * int(config["metadata.max.age.ms"]))
            self.create_consumer(config)

    def create_producer(self, config):
        self.block_s = int(config.pop("max.block.ms", 60000)) / 1000
        self.producer = Producer(config)
        self.poll_error, self.poll_failed = None, threading.Event()
        self.settings = {name: config.get(name, default) for name, default in DEFAULTS.items()}
        if "transactional.id" in config:
            self.settings["enable.idempotence"] = "true"
        # librdkafka retries after a leader change without counting the attempt.
        self.settings["retries"] = str(max(1, int(self.settings["retries"])))
        threading.Thread(target=self.serve_delivery_reports, daemon=True).start()

    def create_consumer(self, config):
        self.api_timeout_s = int(config.pop("default.api.timeout.ms", 60000)) / 1000
        self.records_max = int(config.pop("max.poll.records", 500))
        for java, native in [("fetch.max.wait.ms", "fetch.wait.max.ms"), ("request.timeout.ms", "socket.timeout.ms")]:
            if java in config:
                config.setdefault(native, config.pop(java))
        # By default an offset can be committed before its record is processed. Storing offsets
        # explicitly is the documented way to get at-least-once delivery with auto-commit.
        config.setdefault("enable.auto.offset.store", "false")
        self.stores_offsets = config["enable.auto.offset.store"] == "false" != config.get("enable.auto.commit")
        self.batch, self.commits = [], []
        self.consumer_config = {**config, "on_commit": guarded(self.on_commit)}
        self.consumer = Consumer(self.consumer_config)
        # The manually assigned partitions, or None if the consumer may be in its group.
        self.manual = set()

    def ready(self):
        native, number = libversion()
        # Older versions return a tuple, as for librdkafka.
        binding = version() if isinstance(version(), str) else version()[0]
        features = FEATURES + (["consumer_protocol"] if number >= 0x020C0000 else [])
        name = f"confluent-kafka {binding} (librdkafka {native})"
        return {"ready": name, "supports": features, "settings": self.settings}

    def serve_delivery_reports(self):
        while True:
            try:
                self.producer.poll(1)
            except (KafkaException, SystemError) as error:
                if kafka_exception(error) is None:
                    raise
                # After a fatal error, the remaining records still get their reports.
                print(error, file=sys.stderr)
                self.poll_error = self.poll_error or str(kafka_exception(error))
                self.poll_failed.set()

    def send(self, request):
        def report(error, message):
            emit({"id": request["id"], **(failure(error) if error else {"ok": {"offset": message.offset()}})})

        topic, payload = request.get("topic", self.topic), request.get("payload", str(request["value"]))
        payload = None if "tombstone" in request else payload
        headers = [(name, raw(value)) for name, value in request.get("headers", [])]
        try:
            self.producer.produce(topic, raw(payload), raw(request.get("key")), request["partition"],
                                  on_delivery=guarded(report), headers=headers or None)
        except BufferError:
            raise KafkaException(KafkaError(KafkaError._QUEUE_FULL)) from None
        except KafkaException as error:
            if error.args[0].code() != KafkaError._FATAL:
                raise
            # Only a poll says what the fatal error is. Wait for that once.
            self.poll_failed.wait(1)
            self.poll_failed.set()
            raise KafkaException(KafkaError(KafkaError._FATAL, self.poll_error or error.args[0].str())) from None
        return PENDING

    def subscribe(self, request):
        def listener(event):
            return guarded(lambda _, changed: self.on_rebalance(event, changed))

        self.keep_manual(set())
        self.manual = None
        topics = [request["pattern"]] if "pattern" in request else request["topics"]
        self.consumer.subscribe(topics, on_assign=listener("assigned"),
                                on_revoke=listener("revoked"), on_lost=listener("lost"))

    def unsubscribe(self, _):
        self.keep_manual(set())
        self.consumer.unsubscribe()

    def keep_manual(self, kept):
        if self.manual and self.manual - kept:
            self.batch = []
            self.consumer.incremental_unassign([TopicPartition(*key) for key in self.manual - kept])
            self.manual &= kept

    def assign(self, request):
        if self.manual is None:
            # A rebalance callback that is still due would replace the assignment.
            self.finish_batch()
            self.consumer.close()
            self.consumer, self.manual = Consumer(self.consumer_config), set()
        wanted = {(p.topic, p.partition): p for p in partitions(request["offsets"])}
        self.keep_manual(set(wanted))
        self.consumer.incremental_assign([p for key, p in wanted.items() if key not in self.manual])
        self.manual = set(wanted)

    def pause(self, request):
        self.consumer.pause(partitions(request["partitions"]))

    def resume(self, request):
        self.consumer.resume(partitions(request["partitions"]))

    def position(self, request):
        return positions(self.consumer.position(partitions(request["partitions"])))

    def on_rebalance(self, event, changed):
        keys = [(p.topic, p.partition) for p in changed]
        # The poll in progress must not return records of a partition that it gave up.
        self.batch = [m for m in self.batch if (m.topic(), m.partition()) not in keys]
        emit({"event": event, "partitions": [{"topic": t, "partition": p} for t, p in keys]})

    def finish_batch(self):
        batch, self.batch = self.batch, []
        for message in batch if self.stores_offsets else []:
            try:
                self.consumer.store_offsets(message)
            except KafkaException as error:
                print(error, file=sys.stderr)

    def poll_each(self, timeout_s):
        while len(self.batch) < self.records_max:
            message = self.consumer.poll(0 if self.batch else timeout_s)
            if message is None:
                return
            yield message

    def consume(self, size, timeout_s):
        """Puts errors last, so that they do not fail a poll that has records."""
        return sorted(self.consumer.consume(size, timeout_s), key=lambda message: message.error() is not None)

    def poll(self, request):
        self.finish_batch()
        timeout_s = request["timeout_ms"] / 1000
        messages = self.consume(request["batch"], timeout_s) if "batch" in request else self.poll_each(timeout_s)
        for message in messages:
            if not message.error():
                self.batch.append(message)
            elif self.batch and failure(message.error())["kind"] == "other":
                # Failing the poll would skip the records that it has already consumed.
                print(message.error(), file=sys.stderr)
            else:
                self.batch = []
                raise KafkaException(message.error())
        self.group_metadata = self.consumer.consumer_group_metadata()
        return {"records": [{"topic": m.topic(), "partition": m.partition(), "offset": m.offset(),
                             "key": text(m.key()), "payload": text(m.value()),
                             "headers": [(name, text(value or b"")) for name, value in m.headers() or []]}
                            for m in self.batch]}

    def commit(self, request):
        # This also calls on_commit, which must not mistake it for an asynchronous commit.
        pending, self.commits = self.commits, []
        try:
            checked(self.consumer.commit(offsets=partitions(request["offsets"]), asynchronous=False))
        finally:
            self.commits = pending

    def commit_async(self, request):
        self.consumer.commit(offsets=partitions(request["offsets"]), asynchronous=True)
        self.commits.append(request)
        return PENDING

    def on_commit(self, error, results):
        """One callback serves all commits, so the offsets identify the request."""
        offsets = {(p.topic, p.partition, p.offset) for p in results}
        error = error or next((p.error for p in results if p.error), None)
        for request in self.commits:
            if offsets == {(o["topic"], o["partition"], o["offset"]) for o in request["offsets"]}:
                self.commits.remove(request)
                emit({"id": request["id"], **(failure(error) if error else {"ok": {}})})
                return

    def fetch_committed(self, wanted):
        return checked(self.consumer.committed(wanted, self.api_timeout_s)) if wanted else []

    def committed(self, request):
        return positions(self.fetch_committed(partitions(request["partitions"])))

    def seek(self, request):
        self.finish_batch()
        for position in partitions(request["offsets"]):
            self.consumer.seek(position)

    def rewind(self, _):
        self.batch = []
        for position in self.fetch_committed(self.consumer.assignment()):
            if position.offset < 0:
                position.offset = OFFSET_BEGINNING
            self.consumer.seek(position)

    def init_transactions(self, _):
        self.producer.init_transactions(self.block_s)

    def begin_transaction(self, _):
        self.producer.begin_transaction()

    def send_offsets(self, request):
        self.producer.send_offsets_to_transaction(partitions(request["offsets"]), self.group_metadata, self.block_s)

    def commit_transaction(self, _):
        self.producer.commit_transaction(self.block_s)

    def abort_transaction(self, _):
        self.producer.abort_transaction(self.block_s)

    def close(self, _):
        if self.consumer is not None:
            self.finish_batch()
            self.consumer.close()
        if self.producer is not None:
            self.producer.flush()

    def handle(self, request):
        op = request.get("op", "send")
        try:
            response = {"ok": getattr(self, op)(request) or {}}
        except (KafkaException, SystemError) as error:
            if kafka_exception(error) is None:
                raise
            # A send that the library refuses was never queued.
            certain = op == "send" and isinstance(error, KafkaException)
            response = {**failure(kafka_exception(error).args[0], op), "certain": certain}
        if "id" in request and response.get("ok") is not PENDING:
            emit({"id": request["id"], **response})


def read_requests(requests):
    for line in sys.stdin:
        requests.put(json.loads(line))
    requests.put({"op": "close"})


def main(adapter_class=Adapter):
    sys.excepthook = lambda _type, error, _traceback: crash(error)
    threading.excepthook = lambda uncaught: crash(uncaught.exc_value)
    try:
        adapter = adapter_class(json.loads(sys.stdin.readline()))
    except (KafkaException, ValueError) as error:
        reason = error.args[0].str() if isinstance(error, KafkaException) else str(error)
        emit({"error": reason, "kind": "unsupported"})
        os._exit(1)
    requests = queue.SimpleQueue()
    signal.signal(signal.SIGTERM, lambda *_: requests.put({"op": "close"}))
    emit(adapter.ready())
    threading.Thread(target=read_requests, args=[requests], daemon=True).start()
    while "--describe" not in sys.argv:
        request = requests.get()
        adapter.handle(request)
        if request.get("op") == "close":
            break
    # The interpreter cannot shut down cleanly while threads block on stdin and in librdkafka.
    os._exit(0)


if __name__ == "__main__":
    main()
