# Replaces the official image postgres:17, with the same user, paths, variables, volume and stop signal.
FROM labrun/debian:bookworm

RUN groupadd --system --gid 999 postgres && \
    useradd --system --uid 999 --gid postgres --home-dir /var/lib/postgresql --shell /bin/bash postgres && \
    install -d -o postgres -g postgres -m 1777 /var/lib/postgresql && \
    mkdir /docker-entrypoint-initdb.d

# Without LLVM, which is a quarter of the image: PostgreSQL then works without JIT. The installation creates no cluster.
# Debian 12 has no PostgreSQL 17, so the packages come from Debian 13.
RUN printf 'path-exclude=%s\n' '/usr/lib/*/libLLVM*' '/usr/lib/llvm*' '/usr/lib/postgresql/*/lib/llvmjit*' \
        '/usr/lib/postgresql/*/lib/bitcode/*' > /etc/dpkg/dpkg.cfg.d/no-llvm && \
    sed -i s/bookworm/trixie/g /etc/apt/sources.list.d/* && \
    export DEBIAN_FRONTEND=noninteractive && \
    apt-get update && \
    apt-get install -y --no-install-recommends gosu locales postgresql-common && \
    sed -ri 's/#(create_main_cluster) .*$/\1 = false/' /etc/postgresql-common/createcluster.conf && \
    apt-get install -y --no-install-recommends postgresql-17 && \
    localedef -i en_US -c -f UTF-8 -A /usr/share/locale/locale.alias en_US.UTF-8 && \
    rm -rf /etc/dpkg/dpkg.cfg.d/no-llvm /var/lib/apt/lists/* /var/cache/apt/*.bin

ENV LANG=en_US.utf8 PG_MAJOR=17 PGDATA=/var/lib/postgresql/data PATH=$PATH:/usr/lib/postgresql/17/bin

RUN install -d -o postgres -g postgres -m 1777 "$PGDATA" && \
    install -d -o postgres -g postgres -m 3777 /var/run/postgresql && \
    sed -ri "s/^#?(listen_addresses)\s*=.*/\1 = '*'/" /usr/share/postgresql/17/postgresql.conf.sample

COPY docker-entrypoint.sh /usr/local/bin/
VOLUME /var/lib/postgresql/data
ENTRYPOINT ["docker-entrypoint.sh"]
STOPSIGNAL SIGINT
EXPOSE 5432
CMD ["postgres"]
