"""A service that publishes orders. ORDERS_BUG gives it one of three common mistakes."""

import os

from confluent_kafka import Producer

SETTINGS = {"acks": "all", "enable.idempotence": True}
BUGS = {
    # The leader acknowledges before it replicates.
    "acks-1": {"acks": 1, "enable.idempotence": False},
    # A retry can write an order again.
    "no-idempotence": {"enable.idempotence": False},
    # The producer gives up before a failover has finished.
    "short-timeout": {"delivery.timeout.ms": 100},
}


class OrderService:
    def __init__(self, bootstrap_servers: str) -> None:
        bug = os.environ.get("ORDERS_BUG")
        settings = SETTINGS | (BUGS[bug] if bug else {})
        self._producer = Producer({"bootstrap.servers": bootstrap_servers, **settings})
        self.confirmed: list[str] = []

    def place(self, order: str) -> None:
        """Publishes an order in the background."""

        def confirm(error, _message):
            if error is None:
                self.confirmed.append(order)

        self._producer.produce("orders", order, on_delivery=confirm)

    def flush(self, timeout: float = 60) -> None:
        """Waits until every order is confirmed or has failed, for at most ``timeout`` seconds."""
        self._producer.flush(timeout)
