# labrun and the servers of its labs in one image. scripts/dist/image.sh builds it.
ARG BASE=debian:12-slim

# `labrun check` needs Docker's client, Compose and Buildx. The client and Buildx of Debian 13 also run on Debian 12, whose own are
# too old for Docker Desktop.
FROM $BASE AS client
WORKDIR /packages
RUN sed -i 's/bookworm/trixie/g' /etc/apt/sources.list.d/* && \
    apt-get update && \
    apt-get download docker-buildx docker-cli && \
    for package in *.deb; do dpkg --extract "$package" /client; done

FROM $BASE AS installed

# Without LLVM, which is a quarter of the image: PostgreSQL then works without JIT. The installation creates no cluster.
# Java's package needs the folder of man pages, which slim images lack.
RUN printf 'path-exclude=%s\n' '/usr/lib/*/libLLVM*' '/usr/lib/*/libz3*' '/usr/lib/llvm*' \
        '/usr/lib/postgresql/*/lib/llvmjit*' '/usr/lib/postgresql/*/lib/bitcode/*' > /etc/dpkg/dpkg.cfg.d/no-llvm && \
    mkdir -p /usr/share/man/man1 /etc/postgresql-common/createcluster.d && \
    echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/labrun.conf && \
    apt-get update && \
    apt-get install -y --no-install-recommends \
        default-jre-headless etcd-server haproxy iproute2 libzookeeper-java openssh-client openssl pgbackrest \
        pgbouncer postgresql-15 tini && \
    apt-get clean && \
    rm -rf /var/lib/apt/lists/*

COPY --from=client /client/usr/bin/docker /usr/bin/
COPY --from=client /client/usr/libexec/docker/ /usr/libexec/docker/
COPY --from=client /client/usr/share/doc/ /usr/share/doc/
COPY docker-compose /usr/libexec/docker/cli-plugins/
COPY remove-settings /tmp/
RUN mkdir /work && docker compose version && docker buildx version && sh /tmp/remove-settings && rm /tmp/remove-settings

# Without the earlier layers, which still contain the removed files.
FROM scratch
COPY --from=installed / /

COPY labrun labrun-in-container /usr/local/bin/
COPY LICENSE-APACHE LICENSE-MIT THIRD-PARTY-LICENCES /usr/share/doc/labrun/
# labrun prints paths relative to this folder: output/ha-postgres/runs/… Where the host's folder `output` is mounted at
# /output, as docs/operators/install.md describes, these paths are valid on the host, too.
WORKDIR /var/lib/labrun
ENV LANG=C.UTF-8 LABRUN_OUTPUT=/var/lib/labrun/output
# tini reaps the processes that a lab leaves behind. -g: a signal to the container reaches labrun, not only the script.
ENTRYPOINT ["tini", "-g", "--", "labrun-in-container"]
