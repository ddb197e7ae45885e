# What Prometheus scrapes in the topology of docker-compose.yml.
global:
  scrape_interval: 10s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: skein-worker
    static_configs:
      - targets: ["worker-1:31480", "worker-2:31480", "worker-3:31480"]
  - job_name: skein-gateway
    static_configs:
      - targets: ["gateway-1:8816", "gateway-2:8816"]
