version: "3"
services:
  server:
    build: {context: .}
    ports:
      - {target: 8081, published: 80}
      - {target: 8444, published: 443}
