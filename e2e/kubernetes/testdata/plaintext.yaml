# The least that runs: one worker, no TLS and no memory limit.
workers: 1
gateways: 1
tls: {enabled: false}
nodeTLS: {enabled: false}
disruptionBudgets: false
worker: {resources: {limits: null}}
gateway: {console: true}
backup: {claim: backups}
