# A server as an operator has it: systemd, sshd, sudo, and the programs of a Patroni cluster. `hosts.sh` starts it.
FROM postgres:15

RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends systemd dbus openssh-server sudo nftables iptables \
        procps curl python3-venv python3-psycopg2 etcd-server etcd-client haproxy pgbouncer keepalived iproute2 && \
    rm -rf /var/lib/apt/lists/* /etc/ssh/ssh_host_*

RUN python3 -m venv --system-site-packages /opt/patroni && \
    /opt/patroni/bin/pip install --no-cache-dir 'patroni[etcd3]>=5,<6' && \
    ln -s /opt/patroni/bin/patroni /opt/patroni/bin/patronictl /usr/local/bin/

# The version of Debian 12, which does not report whether a standby streams.
RUN python3 -m venv --system-site-packages /opt/patroni-3.0 && \
    /opt/patroni-3.0/bin/pip install --no-cache-dir 'patroni[etcd3]==3.0.2' 'urllib3<2'

# The kernel is shared, so nothing that sets it up may run. `configure.sh` starts the servers.
RUN rm -f /etc/systemd/system/*.wants/* && \
    systemctl mask systemd-sysctl.service systemd-modules-load.service systemd-binfmt.service systemd-pstore.service \
        systemd-random-seed.service systemd-remount-fs.service systemd-journald-audit.socket systemd-logind.service \
        proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount dev-hugepages.mount sys-kernel-config.mount \
        sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount modprobe@.service \
        getty.target console-getty.service timers.target postgresql.service && \
    systemctl set-default multi-user.target

# `admin` may use sudo freely; `careful` is asked for a password.
RUN useradd --create-home --shell /bin/bash --password '*' admin && \
    useradd --create-home --shell /bin/bash --password '*' careful && \
    printf '%s\n' 'admin ALL=(ALL) NOPASSWD: ALL' 'careful ALL=(ALL) ALL' > /etc/sudoers.d/operators && \
    chmod 440 /etc/sudoers.d/operators

COPY boot.sh /usr/local/sbin/boot.sh
ENV container=docker
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["sh", "/usr/local/sbin/boot.sh"]
CMD []
