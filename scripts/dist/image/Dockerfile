# labrun and the servers of its labs in one image. scripts/dist/image.sh builds it.
ARG BASE=debian:12-slim
FROM $BASE

# Without LLVM, which is a quarter of the image: PostgreSQL then works without JIT. The installation creates no cluster.
# Java's package needs the folder of man pages, which slim images lack.
RUN printf 'path-exclude=%s\n' '/usr/lib/*/libLLVM*' '/usr/lib/*/libz3*' '/usr/lib/llvm*' \
        '/usr/lib/postgresql/*/lib/llvmjit*' '/usr/lib/postgresql/*/lib/bitcode/*' > /etc/dpkg/dpkg.cfg.d/no-llvm && \
    mkdir -p /usr/share/man/man1 /etc/postgresql-common/createcluster.d && \
    echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/labrun.conf && \
    apt-get update && \
    apt-get install -y --no-install-recommends \
        default-jre-headless etcd-server haproxy iproute2 libzookeeper-java nftables openssl pgbackrest pgbouncer \
        postgresql-15 tini && \
    apt-get clean && \
    rm -rf /var/lib/apt/lists/*

COPY labrun labrun-in-container /usr/local/bin/
COPY LICENSE-APACHE LICENSE-MIT THIRD-PARTY-LICENCES /usr/share/doc/labrun/
# labrun prints paths relative to this folder: output/ha-postgres/runs/… Where the host's folder `output` is mounted at
# /output, as docs/operators/install.md describes, these paths are valid on the host, too.
WORKDIR /var/lib/labrun
ENV LANG=C.UTF-8 LABRUN_OUTPUT=/var/lib/labrun/output
# tini reaps the processes that a lab leaves behind. -g: a signal to the container reaches labrun, not only the script.
ENTRYPOINT ["tini", "-g", "--", "labrun-in-container"]
