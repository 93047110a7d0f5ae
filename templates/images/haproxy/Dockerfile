# Replaces the official image haproxy:2.4, with the same user, configuration path and stop signal.
FROM labrun/debian:bookworm

RUN apt-get update && \
    apt-get install -y --no-install-recommends haproxy && \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin && \
    ln -s /usr/sbin/haproxy /usr/local/sbin/haproxy && \
    mkdir -p /usr/local/etc/haproxy && \
    ln -s /etc/haproxy/errors /usr/local/etc/haproxy/errors && \
    groupmod --gid 99 haproxy && \
    usermod --uid 99 haproxy && \
    chown haproxy:haproxy /var/lib/haproxy

COPY docker-entrypoint.sh /usr/local/bin/
USER haproxy
ENTRYPOINT ["docker-entrypoint.sh"]
STOPSIGNAL SIGUSR1
CMD ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]
