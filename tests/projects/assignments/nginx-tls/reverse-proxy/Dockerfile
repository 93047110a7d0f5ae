FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx openssl
RUN rm /etc/nginx/sites-enabled/default && ln -sf /dev/stderr /var/log/nginx/error.log
CMD ["nginx", "-g", "daemon off;"]
