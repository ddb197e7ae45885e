# The gateway of a three-worker cluster on one machine. See docs/operations/configuration.md.
flight: 127.0.0.1:8815
postgres: 127.0.0.1:5433
http: 127.0.0.1:8816
workers:
  - 127.0.0.1:31401
  - 127.0.0.1:31402
  - 127.0.0.1:31403
