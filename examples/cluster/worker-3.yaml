# Worker 3 of a three-worker cluster on one machine. See docs/operations/configuration.md.
cluster: local
node_id: 3
data: .cluster/worker-3
init_if_empty: true # the three found the cluster at their first start
http: 127.0.0.1:31483
members:
  - {id: 1, raft: "127.0.0.1:31501", flight: "127.0.0.1:31401"}
  - {id: 2, raft: "127.0.0.1:31502", flight: "127.0.0.1:31402"}
  - {id: 3, raft: "127.0.0.1:31503", flight: "127.0.0.1:31403"}
