# Three workers, two gateways and Prometheus. Clients connect to
# grpc://127.0.0.1:8815 or, if that gateway is away, to grpc://127.0.0.1:8825.
# PostgreSQL clients use the ports 5433 and 5434.
x-skein: &skein
  image: skein:dev
  pull_policy: never # worker-1 builds it
  restart: unless-stopped
  stop_grace_period: 15s
  healthcheck: &health
    test: ["CMD", "/skein", "health", "--http", "127.0.0.1:31480"]
    interval: 5s
    start_period: 30s

x-worker: &worker
  SKEIN_CLUSTER: compose
  SKEIN_DATA: /var/lib/skein
  SKEIN_INIT_IF_EMPTY: "true" # the three found the cluster at their first start
  SKEIN_NODE_PLAINTEXT: "true" # on a network of their own
  SKEIN_FLIGHT: 0.0.0.0:31401
  SKEIN_HTTP: 0.0.0.0:31480
  SKEIN_MEMBERS: "1=worker-1:31501/worker-1:31401,2=worker-2:31501/worker-2:31401,3=worker-3:31501/worker-3:31401"
  # The bucket for tables with cold_after. Each value comes from the shell or from .env, if it is set there.
  SKEIN_BUCKET: # s3://bucket/prefix
  SKEIN_S3_ENDPOINT:
  SKEIN_S3_REGION:
  SKEIN_S3_ACCESS_KEY_ID:
  SKEIN_S3_SECRET_ACCESS_KEY:

x-gateway: &gateway
  <<: *skein
  command: [gateway]
  environment:
    SKEIN_FLIGHT: 0.0.0.0:8815
    SKEIN_POSTGRES: 0.0.0.0:5433
    SKEIN_HTTP: 0.0.0.0:8816
    SKEIN_INSECURE: "true" # published on this machine's loopback interface only
    SKEIN_NODE_PLAINTEXT: "true"
    SKEIN_WORKERS: "worker-1:31401,worker-2:31401,worker-3:31401"
  healthcheck:
    <<: *health
    test: ["CMD", "/skein", "health", "--http", "127.0.0.1:8816"]
  depends_on: [worker-1, worker-2, worker-3]

services:
  worker-1:
    <<: *skein
    build: {context: ., target: "${SKEIN_IMAGE:-release}"}
    hostname: worker-1
    command: [worker]
    environment: {<<: *worker, SKEIN_NODE_ID: "1"}
    volumes: ["worker-1:/var/lib/skein"]
  worker-2:
    <<: *skein
    hostname: worker-2
    command: [worker]
    environment: {<<: *worker, SKEIN_NODE_ID: "2"}
    volumes: ["worker-2:/var/lib/skein"]
  worker-3:
    <<: *skein
    hostname: worker-3
    command: [worker]
    environment: {<<: *worker, SKEIN_NODE_ID: "3"}
    volumes: ["worker-3:/var/lib/skein"]
  gateway-1:
    <<: *gateway
    ports: ["127.0.0.1:8815:8815", "127.0.0.1:8816:8816", "127.0.0.1:5433:5433"]
  gateway-2:
    <<: *gateway
    ports: ["127.0.0.1:8825:8815", "127.0.0.1:8826:8816", "127.0.0.1:5434:5433"]
  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./examples/cluster/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./examples/cluster/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
    depends_on: [gateway-1, gateway-2]

volumes:
  worker-1: {}
  worker-2: {}
  worker-3: {}
  prometheus: {}
