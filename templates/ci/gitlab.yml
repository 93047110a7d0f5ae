# The runner must allow Docker in Docker, as those of gitlab.com do.
labrun:
  image: docker:29-cli
  services:
    - docker:29-dind
  variables:
    DOCKER_HOST: tcp://docker:2376
    DOCKER_TLS_CERTDIR: /certs
    DOCKER_TLS_VERIFY: "1"
    DOCKER_CERT_PATH: /certs/client
  timeout: 1h
  script:
    # Another folder than `report`, which may have the report that you hand in.
    - sh .labrun/check.sh --to ci-report
  artifacts:
    when: always
    paths: [ci-report/]
