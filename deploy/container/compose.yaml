# Three nodes with SoftHSM and a client, for trying things out (docs/containers.md).
x-container: &container
  image: localhost/craton:0.6.0
  entrypoint: [craton-trial]
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  stop_grace_period: 30s
  environment:
    CRATON_AUTHORITY: /etc/craton/authority
    CRATON_TOKEN_SO_PIN: "87654321"

services:
  a:
    <<: *container
    command: [init, a]
    volumes: ["shared:/etc/craton", "a:/var/lib/craton"]
  b:
    <<: *container
    command: [join, b]
    volumes: ["shared:/etc/craton", "b:/var/lib/craton"]
  c:
    <<: *container
    command: [join, c]
    volumes: ["shared:/etc/craton", "c:/var/lib/craton"]
  client:
    <<: *container
    command: [client]
    volumes: ["shared:/etc/craton"]
    environment:
      CRATON_AUTHORITY: /etc/craton/authority
      CRATON_TOKEN_SO_PIN: "87654321"
      CRATON_PIN: "123456"
      CRATON_SO_PIN: "12345678"

volumes:
  shared:
  a:
  b:
  c:
