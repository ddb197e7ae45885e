# /etc/skein/gateway.yaml
workers: ["skein-0:31401", "skein-1:31401", "skein-2:31401"]
flight: 0.0.0.0:8815
postgres: 0.0.0.0:5433
http: 127.0.0.1:8816
auth: users
tls_cert: /etc/skein/server/tls.crt
tls_key: /etc/skein/server/tls.key
node_tls_ca: /etc/skein/gateway/ca.crt
node_tls_cert: /etc/skein/gateway/tls.crt
node_tls_key: /etc/skein/gateway/tls.key
