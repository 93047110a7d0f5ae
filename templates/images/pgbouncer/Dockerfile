# Replaces edoburu/pgbouncer:v1.23.1-p3, with the same user name, paths and variables for the password.
FROM labrun/debian:bookworm

# The original is Alpine, with BusyBox and without the GNU C library. Debian's PgBouncer needs that library, so only its loader
# is hidden.
RUN groupadd --system --gid 70 postgres && \
    useradd --system --uid 70 --gid postgres --home-dir /var/lib/postgresql --shell /bin/sh postgres && \
    apt-get update && \
    apt-get install -y --no-install-recommends busybox-static patchelf pgbouncer && \
    cp -L "$(patchelf --print-interpreter /usr/sbin/pgbouncer)" /usr/lib/pgbouncer-loader && \
    patchelf --set-interpreter /usr/lib/pgbouncer-loader /usr/sbin/pgbouncer && \
    mv /usr/sbin/pgbouncer /bin/busybox /opt/ && \
    install -d -o postgres -g postgres /etc/pgbouncer /var/run/pgbouncer && \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /etc/pgbouncer/* /var/run/postgresql \
        /usr/bin/* /usr/sbin/* /usr/lib*/ld-linux* /usr/lib/*/ld-linux* && \
    /opt/busybox mv /opt/pgbouncer /opt/busybox /usr/bin/ && \
    /usr/bin/busybox --install -s /usr/bin

COPY entrypoint.sh /
USER postgres
EXPOSE 5432
ENTRYPOINT ["/entrypoint.sh"]
CMD ["/usr/bin/pgbouncer", "/etc/pgbouncer/pgbouncer.ini"]
