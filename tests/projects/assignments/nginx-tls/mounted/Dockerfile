FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx openssl
RUN rm /etc/nginx/sites-enabled/default && ln -sf /dev/stderr /var/log/nginx/error.log
CMD ["nginx", "-g", "daemon off;"]
RUN openssl req -x509 -nodes -days 365 -newkey rsa:2048 -keyout /etc/ssl/red.key -out /etc/ssl/red.crt -subj /CN=red.test -addext subjectAltName=DNS:red.test
RUN openssl req -x509 -nodes -days 365 -newkey rsa:2048 -keyout /etc/ssl/blue.key -out /etc/ssl/blue.crt -subj /CN=blue.test -addext subjectAltName=DNS:blue.test
