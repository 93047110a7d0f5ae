services:
  https_site:
    build: .
    command: /project/start.sh
    ports: ["9443:443"]
    volumes: [".:/project"]
