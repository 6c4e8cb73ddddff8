"""Prints the version of Apache Kafka in a folder as JSON; the version is empty without the clients' jar."""

import json
import pathlib
import sys


def main(kafka_home: str) -> None:
    jars = sorted(pathlib.Path(kafka_home, "libs").glob("kafka-clients-*.jar"))
    print(json.dumps({"version": jars[0].stem.removeprefix("kafka-clients-") if jars else ""}))


if __name__ == "__main__":
    main(*sys.argv[1:])
