"""The total of each customer's orders, with quixstreams. Arguments: brokers, records and seconds between commits."""

import sys

from quixstreams import Application


def add(order, state):
    total = state.get("total", 0) + int(order.split(",")[2])
    state.set("total", total)
    return str(total)


application = Application(
    broker_address=sys.argv[1],
    consumer_group="quix",
    processing_guarantee="exactly-once",
    auto_offset_reset="earliest",
    commit_every=int(sys.argv[2]),
    commit_interval=float(sys.argv[3]),
    consumer_extra_config={"session.timeout.ms": 6000, "heartbeat.interval.ms": 500},
    # Each process has a new transactional id, so the transaction of a killed process ends only by its timeout.
    producer_extra_config={"transaction.timeout.ms": 10_000},
)
orders = application.topic("quix.orders", key_deserializer="str", value_deserializer="str")
totals = application.topic("quix.totals", key_serializer="str", value_serializer="str")
by_customer = application.dataframe(orders).group_by(lambda order: order.split(",")[0], name="customer")
by_customer.apply(add, stateful=True).to_topic(totals)
application.run()
