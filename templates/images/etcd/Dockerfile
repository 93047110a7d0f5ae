# Replaces quay.io/coreos/etcd:v3.5.21, with the same user, paths and environment variables.
FROM labrun/debian:bookworm

# The original has no shell, no tools and no C library. Debian's etcd needs that library, so only its loader is hidden.
RUN apt-get update && \
    apt-get install -y --no-install-recommends etcd-server etcd-client patchelf && \
    cp -L "$(patchelf --print-interpreter /usr/bin/etcd)" /usr/lib/etcd-loader && \
    for program in etcd etcdctl; do \
        patchelf --set-interpreter /usr/lib/etcd-loader --output "/usr/local/bin/$program" "/usr/bin/$program" && \
        chmod 755 "/usr/local/bin/$program"; \
    done && \
    install -d -m 700 /var/lib/etcd && \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin /usr/bin/* /usr/sbin/* /usr/lib*/ld-linux* /usr/lib/*/ld-linux*

WORKDIR /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]
