# The runner must allow Docker in Docker, as those of gitlab.com do.
failover:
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
    - command -v git || apk add --no-cache git
    # The engine sees only the files below this folder.
    - TMPDIR=$CI_BUILDS_DIR sh .labrun/run.sh
  artifacts:
    when: always
    paths: [ci-report/]
    reports:
      junit: ci-report/*/junit.xml
