# A cluster of three nodes (alpha, beta and gamma) that share the cluster key through a volume:
#   mvn -DskipTests package && docker compose -f deploy/container/compose.yaml up --build --detach
#   docker compose -f deploy/container/compose.yaml exec alpha mosctl status
x-node: &node
  image: mosey
  build:
    context: ../target/mosey
    dockerfile: ../../container/Containerfile
  init: true
  restart: on-failure
  # Allows 60 s to drain and 10 s to leave the cluster, plus a margin.
  stop_grace_period: 100s

services:
  alpha:
    <<: *node
    hostname: alpha
    environment: { MOSD_HOST: alpha, MOSEY_NODE: "https://alpha:7626" }
    volumes: ["alpha:/var/lib/mosey", "key:/var/lib/mosey-key"]
    ports: ["127.0.0.1:7626:7626"]
  beta:
    <<: *node
    hostname: beta
    environment: { MOSD_HOST: beta, MOSD_SEED: "alpha:17355,gamma:17355", MOSEY_NODE: "https://beta:7626" }
    volumes: ["beta:/var/lib/mosey", "key:/var/lib/mosey-key"]
    # Only needed at the first start, when alpha creates the key and the cluster. After that, the
    # nodes can start in any order.
    depends_on: { alpha: { condition: service_healthy } }
  gamma:
    <<: *node
    hostname: gamma
    environment: { MOSD_HOST: gamma, MOSD_SEED: "alpha:17355,beta:17355", MOSEY_NODE: "https://gamma:7626" }
    volumes: ["gamma:/var/lib/mosey", "key:/var/lib/mosey-key"]
    depends_on: { alpha: { condition: service_healthy } }

volumes: { alpha: {}, beta: {}, gamma: {}, key: {} }
