FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends redis-server redis-sentinel
WORKDIR /data
COPY sentinel.conf .
