# labrun and the servers of its labs in one image: `docker build -t labrun .`
# docs/contributors/launcher.md explains the stages. They work with BuildKit and with the legacy builder, on any processor.

# Any image of Debian 12.
ARG BASE=debian:12-slim

# `labrun check` needs Docker's client, Buildx and Compose. Those of Debian 12 are too old.
FROM $BASE AS client
COPY scripts/image/client.sh /tmp/
RUN sh /tmp/client.sh /client

FROM $BASE AS installed
# Without LLVM, which is a quarter of the image: PostgreSQL then works without JIT. The installation creates no cluster.
# Java's package needs the folder of man pages, which slim images lack.
RUN printf 'path-exclude=%s\n' '/usr/lib/*/libLLVM*' '/usr/lib/*/libz3*' '/usr/lib/llvm*' \
        '/usr/lib/postgresql/*/lib/llvmjit*' '/usr/lib/postgresql/*/lib/bitcode/*' > /etc/dpkg/dpkg.cfg.d/no-llvm && \
    mkdir -p /usr/share/man/man1 /etc/postgresql-common/createcluster.d && \
    echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/labrun.conf && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        default-jre-headless etcd-server haproxy iproute2 libzookeeper-java openssh-client openssl pgbackrest \
        pgbouncer postgresql-15 tini && \
    apt-get clean && \
    rm -rf /var/lib/apt/lists/*
COPY --from=client /client/ /
COPY scripts/image/remove-settings scripts/image/labrun-in-container /tmp/
# The files of a zip may have lost their modes.
RUN mkdir /work && \
    install -m 755 /tmp/labrun-in-container /usr/local/bin/ && \
    ln -s labrun /usr/local/bin/labrun-launcher && \
    docker compose version && docker buildx version && \
    sh /tmp/remove-settings && \
    rm /tmp/remove-settings /tmp/labrun-in-container

# Everything except labrun itself. It lacks the earlier layers, which still contain the removed files.
FROM scratch AS servers
COPY --from=installed / /
# labrun prints paths relative to this folder: output/ha-postgres/runs/… Where the host's folder `output` is mounted at
# /output, as docs/operators/install.md describes, these paths are valid on the host, too.
WORKDIR /var/lib/labrun
ENV LANG=C.UTF-8 LABRUN_OUTPUT=/var/lib/labrun/output
# The version of the launcher's first call. The launcher uses no image without it.
LABEL org.labrun.launcher-version=1
# tini reaps the processes that a lab leaves behind. -g: a signal to the container reaches labrun, not only the script.
ENTRYPOINT ["tini", "-g", "--", "labrun-in-container"]

FROM $BASE AS rust
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates gcc libc6-dev mold && \
    apt-get clean && \
    rm -rf /var/lib/apt/lists/*
COPY scripts/image/rust.sh /tmp/
RUN sh /tmp/rust.sh /opt/rust
ENV PATH=/opt/rust/bin:$PATH
WORKDIR /sources

# The manifests with empty programs. An edit of the code does not change them, so the dependencies stay in the cache.
FROM rust AS outline
COPY . .
RUN sh scripts/image/outline.sh /outline

FROM rust AS compiled
# quick: dynamically linked, without optimisation. release, dev: static programs, with this profile of cargo.
ARG PROFILE=quick
COPY --from=outline /outline/ ./
RUN sh scripts/image/compile.sh "$PROFILE" dependencies /programs
COPY agent agent
COPY src src
COPY scripts/library_path.rs scripts/
# The name of this image in a registry, for `labrun init --ci`.
ARG LABRUN_PUBLISHED_IMAGE
RUN sh scripts/image/compile.sh "$PROFILE" libraries /programs
# An edit of a lab or a template only links the program again.
COPY labs labs
COPY checks checks
COPY templates templates
COPY docs/errors docs/errors
COPY --from=outline /sources/ /original/
ARG LABRUN_COMMIT
RUN sh scripts/image/compile.sh "$PROFILE" programs /programs && \
    sh /original/scripts/image/assemble.sh /programs /original /root-of-image

FROM servers
COPY --from=compiled /root-of-image/ /
