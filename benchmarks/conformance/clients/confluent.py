"""confluent-kafka (librdkafka) as the suite's client: create|produce|read|group BOOTSTRAP TOPIC ..."""
import os
import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition, OFFSET_BEGINNING
from confluent_kafka.admin import AdminClient, NewTopic


def show(m):
    print(m.partition(), m.offset(), m.key().decode(), m.value().decode(), dict(m.headers())["h"].decode())


def create(bootstrap, topic, partitions):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    admin.create_topics([NewTopic(topic, int(partitions), -1)])[topic].result(30)


def produce(bootstrap, topic, codec, first, count):
    failed = []
    p = Producer({"bootstrap.servers": bootstrap, "compression.type": codec, "enable.idempotence": True})
    for i in range(int(first), int(first) + int(count)):
        p.produce(topic, key=f"k{i}", value=f"v{i}", headers={"h": f"h{i}"},
                  on_delivery=lambda e, m: e and failed.append(e))
        p.poll(0)
    if p.flush(60) or failed:
        sys.exit(f"not all records were delivered: {failed[:1]}")


class Stuck(Exception):
    """The coordinator has moved as librdkafka asked for the group's offsets. It never asks again, of Apache Kafka
    neither, so that the consumer has to be made anew (librdkafka's issue 5586)."""


def take(c, count):
    left = int(count)
    while left > 0:
        m = c.poll(60)
        if left == int(count) and m is not None and m.error() and m.error().code() == KafkaError.NOT_COORDINATOR:
            raise Stuck(m.error())
        if m is None or m.error():
            sys.exit(f"{left} records are missing: {m and m.error()}")
        show(m)
        left -= 1
        yield m


def read(bootstrap, topic, count):
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": "nobody", "enable.auto.commit": False})
    partitions = c.list_topics(topic, 30).topics[topic].partitions
    c.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in partitions])
    for _ in take(c, count):
        pass
    c.close()


def group(bootstrap, topic, name, count, tries=3):
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "enable.auto.commit": False,
                  "auto.offset.reset": "earliest", "session.timeout.ms": 6000})
    c.subscribe([topic])
    ends = {}
    try:
        for m in take(c, count):
            ends[m.partition()] = m.offset() + 1
    except Stuck:
        c.close()
        if tries == 1 or not os.environ.get("MOVING"):
            raise
        return group(bootstrap, topic, name, count, tries - 1)
    c.commit(offsets=[TopicPartition(topic, p, o) for p, o in ends.items()], asynchronous=False)
    c.close()


globals()[sys.argv[1]](*sys.argv[2:])
