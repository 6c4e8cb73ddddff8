# The container image, with the paths of Apache's, Confluent's and Bitnami's. Build it in the root of a checkout:
#
#   docker build -f packaging/Dockerfile --build-arg LOGCTL_BUILD_COMMIT=$(git rev-parse HEAD) -t logctl .
#
# BASE_IMAGE is a Debian image with Python 3.14 or newer as python3, and its module venv.
ARG BASE_IMAGE=python:3.14-slim

FROM ${BASE_IMAGE} AS build
ARG LOGCTL_BUILD_COMMIT=""
COPY . /source
# The dependencies have the versions that CI tests. Bytecode without a check of its source is valid whatever times the
# files have in a layer.
RUN python3 -m venv /opt/logctl \
    && /opt/logctl/bin/pip install --quiet --no-cache-dir --no-compile -c /source/.ci/constraints.txt '/source[all]' \
    && /opt/logctl/bin/python -m compileall -q -j 0 --invalidation-mode unchecked-hash -x /tests/ /opt/logctl/lib

FROM ${BASE_IMAGE}
# Health checks for apache/kafka often call nc, ps or pgrep. Python's own images have no bytecode of the standard
# library, which every start would then compile. ssh carries the tunnel of a context, and git shows whether state files
# are current.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends git netcat-openbsd openssh-client procps \
    && rm -rf /var/lib/apt/lists/* \
    && python3 -m compileall -q -x '/(test|tests|site-packages)/' \
        "$(python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')" \
    && useradd --uid 1000 --create-home --shell /bin/bash appuser
COPY --from=build /opt/logctl /opt/logctl
COPY packaging/image/logctl /usr/local/bin/logctl
COPY packaging/image/run /etc/kafka/docker/run
COPY packaging/image/server.properties /opt/kafka/config/server.properties
# A new volume gets the mode of its folder in the image, and the folders for data must suit any user.
RUN chmod 755 /usr/local/bin/logctl /etc/kafka/docker/run \
    && /opt/logctl/bin/logctl apache link /opt/kafka/bin \
    && sed -i 's|/opt/logctl/bin/logctl|/usr/local/bin/logctl|' /opt/kafka/bin/* \
    && mkdir -p /etc/kafka/secrets /mnt/shared/config /opt/kafka/config/kraft /var/lib/kafka \
    && cp /opt/kafka/config/server.properties /opt/kafka/config/kraft/ \
    && chown -R appuser:root /opt/kafka /etc/kafka /mnt/shared/config /var/lib/kafka \
    && chmod -R u=rwX,g=rwX,o=rX /opt/kafka /etc/kafka /mnt/shared /var/lib/kafka \
    && install -d -o appuser -g root -m 1777 /var/lib/kafka/data /tmp/kraft-combined-logs /tmp/kafka-logs

# Confluent's paths. Testcontainers edits the start scripts and writes ./zookeeper.properties. sh is bash, as in that
# image: health checks use /dev/tcp, and dash drops variables whose names contain SCRAM-SHA-512.
COPY packaging/image/confluent /etc/confluent/docker
COPY packaging/image/kafka.properties /etc/kafka/kafka.properties
COPY packaging/image/cub packaging/image/zookeeper-server-start /usr/bin/
RUN cp /etc/confluent/docker/configure /etc/confluent/docker/ensure \
    && cp /etc/kafka/docker/run /etc/confluent/docker/launch \
    && touch /zookeeper.properties \
    && chown -R appuser:root /etc/confluent/docker /etc/kafka/kafka.properties /zookeeper.properties \
    && chmod -R 775 /etc/confluent/docker \
    && chmod 664 /etc/kafka/kafka.properties /zookeeper.properties \
    && chmod 755 /usr/bin/cub /usr/bin/zookeeper-server-start \
    && ln -s cub /usr/bin/ub \
    && ln -s /opt/kafka/bin/* /usr/bin/ \
    && ln -sf bash /bin/sh

# Bitnami's paths. Its entry point only has to run its arguments, and the node formats its own volume.
RUN install -d -o appuser -g root -m 1777 /bitnami/kafka /bitnami/kafka/data \
    && install -d -o appuser -g root -m 775 /opt/bitnami/kafka/config /opt/bitnami/scripts/kafka \
    && ln -s /opt/kafka/bin /opt/bitnami/kafka/bin \
    && ln -s /usr/bin/env /opt/bitnami/scripts/kafka/entrypoint.sh \
    && ln -s /usr/bin/true /opt/bitnami/scripts/kafka/setup.sh \
    && ln -s /etc/kafka/docker/run /opt/bitnami/scripts/kafka/run.sh \
    && ln -s /opt/bitnami/scripts/kafka/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh /

ARG LOGCTL_BUILD_COMMIT=""
LABEL org.opencontainers.image.title="logctl" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.revision="${LOGCTL_BUILD_COMMIT}"
ENV PATH="${PATH}:/opt/kafka/bin"
# A number, so that Kubernetes can check runAsNonRoot.
USER 1000
EXPOSE 9092
VOLUME ["/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"]
CMD ["/etc/kafka/docker/run"]
