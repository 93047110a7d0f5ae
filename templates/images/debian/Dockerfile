# Replaces debian:12-slim.
FROM labrun/debian:bookworm

# The original has neither package. The trusted certificates stay, so that apt reaches the same servers as this machine.
RUN cp /etc/ssl/certs/ca-certificates.crt /tmp/ && \
    dpkg --purge ca-certificates openssl && \
    install -D -m 644 /tmp/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt && \
    rm /tmp/ca-certificates.crt
