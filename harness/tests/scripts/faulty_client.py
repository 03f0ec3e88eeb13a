"""The confluent-kafka adapter with a deliberate bug: faulty_client.py CLASS."""
import os
import pathlib
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "adapters/confluent-kafka"))
import adapter
from confluent_kafka import OFFSET_BEGINNING, KafkaError, KafkaException, TopicPartition


class Correct(adapter.Adapter):
    """Has no bug. Subclasses misbehave when a partition reaches offset 20."""

    triggered = False

    def poll(self, request):
        response = super().poll(request)
        for record in response["records"]:
            if record["offset"] >= 20 and not self.triggered:
                self.triggered = True
                self.misbehave(record)
        return response

    def misbehave(self, record):
        pass


class DropsFirstRecord(Correct):
    def poll(self, request):
        return {"records": [record for record in super().poll(request)["records"] if record["offset"] > 0]}


class CorruptsRecord(Correct):
    def misbehave(self, record):
        record["payload"] = "garbage"


class Rewinds(Correct):
    def misbehave(self, record):
        self.consumer.seek(TopicPartition(record["topic"], record["partition"], 0))


class StopsFetching(Correct):
    def misbehave(self, _):
        self.consumer.pause(self.consumer.assignment())


class CommitsStaleOffset(Correct):
    def misbehave(self, record):
        for offset in (record["offset"], 0):
            position = TopicPartition(record["topic"], record["partition"], offset)
            self.consumer.commit(offsets=[position], asynchronous=False)
            # The harness must observe each offset, and a longer poll would count as a stall.
            time.sleep(0.6)


class FakesCommits(Correct):
    fakes_until = 0

    def misbehave(self, _):
        self.fakes_until = time.monotonic() + 1.8

    def commit(self, request):
        if time.monotonic() > self.fakes_until:
            super().commit(request)


class IgnoresCommittedOffsets(Correct):
    def on_rebalance(self, event, changed):
        super().on_rebalance(event, changed)
        if event == "assigned":
            self.consumer.assign([TopicPartition(p.topic, p.partition, OFFSET_BEGINNING) for p in changed])


class IgnoresPartition(Correct):
    def on_rebalance(self, event, changed):
        changed = [p for p in changed if p.partition != 0]
        super().on_rebalance(event, changed)
        if event == "assigned":
            self.consumer.assign(changed)


class ClaimsPartition(Correct):
    def on_rebalance(self, event, changed):
        super().on_rebalance(event, changed)
        if event == "assigned":
            adapter.emit({"event": event, "partitions": [{"topic": "input", "partition": 0}], "generation": 1})


class IgnoresPause(Correct):
    def pause(self, request):
        pass


class IgnoresResume(Correct):
    def resume(self, request):
        pass


class SeeksTooFar(Correct):
    def seek(self, request):
        super().seek({"offsets": [{**it, "offset": it["offset"] + (it["offset"] >= 0)} for it in request["offsets"]]})


class SwapsCommits(Correct):
    """Acknowledges an asynchronous commit at once, but sends it only after the next synchronous one."""

    held = None

    def commit_async(self, request):
        self.held = self.held or request
        return {}

    def commit(self, request):
        super().commit(request)
        held, self.held = self.held, None
        if held:
            super().commit(held)


class Rejoins(Correct):
    """Leaves the group and joins it again every two seconds, once a partition has reached offset 20."""

    rejoin_at = float("inf")

    def misbehave(self, _):
        self.rejoin_at = 0

    def subscribe(self, request):
        self.subscription = request
        super().subscribe(request)

    def poll(self, request):
        if time.monotonic() > self.rejoin_at:
            self.rejoin_at = time.monotonic() + 2
            self.consumer.close()
            self.consumer, self.batch = adapter.Consumer(self.consumer_config), []
            super().subscribe(self.subscription)
        return super().poll(request)


class NeverCloses(Correct):
    def close(self, _):
        time.sleep(3600)


class RaisesInCallback(Correct):
    def on_rebalance(self, event, changed):
        raise KeyError("a bug in the adapter")


class BindingFails(Correct):
    def misbehave(self, _):
        raise SystemError("a bug in the binding")


class LacksGroups(Correct):
    def ready(self):
        return {**super().ready(), "supports": []}


class BreaksAtomicity(Correct):
    """Drops a record from some transactions, and processes the input of others again."""

    transactions = sends = 0

    def begin_transaction(self, request):
        self.transactions, self.sends = self.transactions + 1, 0
        super().begin_transaction(request)

    def send(self, request):
        self.sends += 1
        return {} if (self.transactions % 4, self.sends) == (0, 2) else super().send(request)

    def send_offsets(self, request):
        if self.transactions % 4 != 2:
            super().send_offsets(request)

    def commit_transaction(self, request):
        super().commit_transaction(request)
        if self.transactions % 4 == 2:
            self.rewind(request)


class IgnoresIsolationAndId(Correct):
    def create_consumer(self, config):
        super().create_consumer({**config, "isolation.level": "read_uncommitted"})

    def create_producer(self, config):
        super().create_producer({**config, "transactional.id": str(os.getpid())})


class AbandonsTransaction(Correct):
    """Ignores the transaction timeout, and replaces its producer without aborting."""

    abandoned = None

    def create_producer(self, config):
        self.config = {**config, "transaction.timeout.ms": "900000"}
        super().create_producer(dict(self.config))

    def send_offsets(self, request):
        if not self.triggered or self.abandoned is not None:
            return super().send_offsets(request)
        self.abandoned = self.producer
        self.create_producer({**self.config, "transactional.id": "replacement"})
        self.init_transactions(request)
        self.begin_transaction(request)
        raise KafkaException(KafkaError(KafkaError._TIMED_OUT))


adapter.main(globals()[sys.argv[1]])
