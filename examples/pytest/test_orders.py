import pytest
from plimsoll import Cluster

from orders import OrderService


@pytest.fixture
def service(kafka: Cluster) -> OrderService:
    kafka.create_topic("orders")
    return OrderService(kafka.bootstrap_servers)


def test_orders_are_accepted_while_a_broker_is_down(kafka: Cluster, service: OrderService):
    with kafka.kill(kafka.leader("orders", 0)):
        service.place("tea")
        service.flush()
    assert service.confirmed == ["tea"]
    kafka.assert_no_loss()


def test_orders_survive_an_isolated_leader(kafka: Cluster, service: OrderService):
    service.place("tea")
    service.flush()
    leader = kafka.leader("orders", 0)
    with kafka.isolate(leader):
        service.place("milk")
        kafka.wait_for_failover(leader)
    service.flush()
    assert service.confirmed == ["tea", "milk"]
    kafka.assert_no_loss()


def test_a_lost_response_does_not_duplicate_an_order(kafka: Cluster, service: OrderService):
    with kafka.drop_response("Produce"):
        service.place("tea")
        service.flush()
    assert kafka.assert_no_loss().duplicated == 0
