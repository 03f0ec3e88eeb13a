"""A service that publishes orders. With ORDERS_BUGGY=1, it has two common mistakes."""

import os

from confluent_kafka import Producer

# The leader acknowledges before it replicates, and a retry can write an order again.
BUGGY = {"acks": 1, "enable.idempotence": False}
FIXED = {"acks": "all", "enable.idempotence": True}


class OrderService:
    def __init__(self, bootstrap_servers: str) -> None:
        settings = BUGGY if os.environ.get("ORDERS_BUGGY") == "1" else FIXED
        self._producer = Producer({"bootstrap.servers": bootstrap_servers, **settings})
        self.confirmed: list[str] = []

    def place(self, order: str) -> None:
        """Publishes an order in the background."""

        def confirm(error, _message):
            if error is None:
                self.confirmed.append(order)

        self._producer.produce("orders", order, on_delivery=confirm)

    def flush(self) -> None:
        """Waits until every order is confirmed or has failed."""
        self._producer.flush(60)
