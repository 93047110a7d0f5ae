#!/bin/sh
openssl req -x509 -nodes -days 365 -newkey rsa:2048 -keyout /tmp/site.key -out /tmp/site.crt -subj /CN=red.test -addext subjectAltName=DNS:red.test,DNS:blue.test
nginx -c /project/nginx.conf
