FROM postgres:15
COPY access.sh /docker-entrypoint-initdb.d/
CMD ["postgres", "-c", "wal_level=replica", "-c", "max_wal_senders=4"]
