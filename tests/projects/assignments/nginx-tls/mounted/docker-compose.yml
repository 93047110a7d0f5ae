services:
  nginx:
    build: .
    container_name: lab1-nginx
    restart: unless-stopped
    ports: ["80:80", "443:443"]
    volumes: ["./conf.d:/etc/nginx/conf.d:ro", "./www:/var/www:ro"]
