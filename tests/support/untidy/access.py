"""What a user can do on the untidy cluster, as confluent-kafka finds it."""

from contextlib import closing

from confluent_kafka import KafkaError, KafkaException, Producer, admin
from support.untidy.cluster import TIMEOUT_S
from support.waiting import wait_until

DENIED = "TOPIC_AUTHORIZATION_FAILED"


def producer_of(cluster, user, *login):
    return closing(Producer(cluster.client_settings(user, *login) | {"message.timeout.ms": TIMEOUT_S * 500}))


def write_error(producer, topic):
    """Write a record to partition 0. Return the name of the error, or None."""
    errors = []
    try:
        producer.produce(topic, "value", "key", 0, lambda error, _: errors.append(error))
    except KafkaException as refusal:
        return refusal.args[0].name()
    assert producer.flush(TIMEOUT_S) == 0
    return errors[0] and errors[0].name()


def can_write(cluster, user, topic):
    cluster.settle()
    with producer_of(cluster, user) as producer:
        error = write_error(producer, topic)
    assert error in (None, DENIED)
    return error is None


def can_log_in(cluster, user, *login):
    """Return whether a new connection is accepted. `login`: the password and the mechanism."""
    cluster.settle()
    codes = []
    settings = cluster.client_settings(user, *login) | {"error_cb": lambda error: codes.append(error.code())}

    def is_decided():
        try:
            return bool(producer.list_topics(timeout=1))
        except KafkaException:
            producer.poll(0)
            return KafkaError._AUTHENTICATION in codes

    with closing(Producer(settings)) as producer:
        wait_until(is_decided, "the result of a login")
    return KafkaError._AUTHENTICATION not in codes


def acls_of(cluster, user=None, resource=None):
    wanted = admin.AclBindingFilter("any", resource, "any", user and f"User:{user}", None, "any", "any")
    cluster.settle()
    return sorted(cluster.ask("describe_acls", wanted))
