services:
  web:
    build: .
    volumes: ["./app.conf:/etc/nginx/conf.d/app.conf", "./www/red:/site"]
  web2:
    build: .
    volumes: ["./app.conf:/etc/nginx/conf.d/app.conf", "./www/blue:/site"]
  certificates:
    build: .
    command: openssl req -x509 -nodes -days 365 -newkey rsa:2048 -keyout /certs/all.key -out /certs/all.crt -subj /CN=red.test -addext subjectAltName=DNS:red.test,DNS:blue.test
    volumes: ["certs:/certs"]
  gateway:
    build: .
    ports: ["8000:80", "4443:443"]
    volumes: ["./gateway.conf:/etc/nginx/conf.d/gateway.conf", "./www/shared:/var/www/shared", "certs:/certs:ro"]
    depends_on:
      certificates: {condition: service_completed_successfully}
      web: {condition: service_started}
      web2: {condition: service_started}
volumes: {certs: {}}
