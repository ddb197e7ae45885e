# One consumer with only the required values, and one with all.
consumers:
  clicks: {brokers: ["kafka:9092"], topic: clicks, table: clicks, user: loader, existingSecret: own-login}
  orders:
    brokers: ["kafka-0:9093", "kafka-1:9093"]
    topic: shop.orders
    table: 'shop."Orders: $(TZ) $$"'
    user: loader
    existingSecret: own-consumer
    replicas: 3
    kafka: {tls: true, caSecret: own-provider, certSecret: own-tls, sasl: scram-sha-512, user: skein}
    registry: {url: "https://registry.example.com", user: reader, caSecret: own-provider}
    args: [--create, --debezium]
    env: [{name: TZ, value: UTC}]
    resources: {limits: {memory: 1Gi}}
