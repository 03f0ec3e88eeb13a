# Built-in brokers with what real files contain: no labels or fixed addresses, restart policies, names
# that resolve only inside the network, different ports, existing data, an init container, a sidecar.
# The tests set IMAGE and UNIQUE in `.env`.
x-broker: &broker
  image: ${IMAGE}
  entrypoint: [/busybox, sh, -c]
  # The shell remains process 1 and ignores SIGTERM.
  command:
    - >-
      /plimsoll broker --node-id=$$ID --listen=0.0.0.0:$${ID}02 --advertise=$$NAME:$${ID}02
      --replication-listen=$$NAME:$${ID}03 --controller-listen=$$NAME:9094
      --controllers=$$(/busybox cat /shared/voters) --data-dir=/data
      --broker-session-timeout=1500ms --replica-lag-time-max=2s; exit $$?
  depends_on:
    init: {condition: service_completed_successfully}
services:
  init:
    image: ${IMAGE}
    entrypoint: [/busybox, mv, /shared/template, /shared/voters]
    volumes: ["./shared:/shared"]
  a:
    <<: *broker
    container_name: ${UNIQUE}-a
    restart: always
    environment: {ID: 21, NAME: "${UNIQUE}-a"}
    volumes: ["./shared:/shared:ro", "./data:/data"]
  b:
    <<: *broker
    restart: unless-stopped
    environment: {ID: 22, NAME: b}
    volumes: ["./shared:/shared:ro", "orders:/data"]
  c:
    <<: *broker
    restart: on-failure
    environment: {ID: 23, NAME: c}
    volumes: ["./shared:/shared:ro", /data]
  sidecar:
    image: ${IMAGE}
    container_name: ${UNIQUE}-sidecar
    # Exits as soon as anything has connected to it.
    entrypoint: [/busybox, nc, -l, -p, "8080", -e, /busybox, "true"]
volumes:
  orders: {name: "${UNIQUE}-orders"}
