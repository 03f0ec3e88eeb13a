import time

from orders import OrderService


def test_orders_survive_a_leader_crash(kafka):
    service = OrderService(kafka.bootstrap_servers)
    leader = kafka.leader("orders", 0)
    service.place("tea")
    service.flush()
    stall = kafka.pause("followers")
    service.place("milk")
    time.sleep(0.6)  # A pending fetch can still replicate the milk, but expires before the sugar.
    service.place("sugar")
    service.flush(timeout=1)
    with kafka.kill(leader):
        stall.heal()
        kafka.wait_for_failover(leader)
    service.flush()
    kafka.assert_no_loss()
    assert service.confirmed == ["tea", "milk", "sugar"]


def test_orders_are_accepted_while_a_broker_is_down(kafka):
    service = OrderService(kafka.bootstrap_servers)
    with kafka.kill(kafka.leader("orders", 0)):
        service.place("tea")
        service.flush()
    assert service.confirmed == ["tea"]
    kafka.assert_no_loss()


def test_a_lost_response_does_not_duplicate_an_order(kafka):
    kafka.create_topic("orders")
    service = OrderService(kafka.bootstrap_servers)
    with kafka.drop_response("Produce"):
        service.place("tea")
        service.flush()
    assert kafka.assert_no_loss().duplicated == 0
