# docs/operations/kubernetes.md explains these values.

# The number of workers. New ones join by themselves. A hook drains those that a lower number removes.
workers: 3
gateways: 2

image:
  # Build the Dockerfile, and push the image to a registry that your cluster can read.
  repository: skein
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# The cluster's name, which is part of the nodes' certificates. It cannot change.
cluster: skein
# Whether the workers found a new cluster when all their volumes are empty.
bootstrap: true
# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

auth:
  # The first superuser, who is created once.
  user: admin
  # A Secret with the keys `password`, `cluster-secret` and, for backups, `backup-password`. Without it, the chart generates them.
  existingSecret: ""
  # Whether a new cluster is founded with privileges on. It does not change an existing one.
  initPrivileges: true

# TLS for clients.
tls:
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt. Without it, the chart makes an authority and a certificate.
  existingSecret: ""
  # Set it if the existing certificate is from a public authority. The Secret then needs no ca.crt.
  publicAuthority: false
  # Further DNS names and IP addresses of the gateways, for the generated certificate and the console.
  hosts: []
  # The name in the certificate that backups connect to, and that Prometheus verifies.
  serverName: "" # the Service's full name

# Mutual TLS between nodes.
nodeTLS:
  enabled: true
  # Secrets with tls.crt, tls.key and ca.crt, as from `skein admin certs`. Without them, the chart makes its own.
  workerSecret: ""
  gatewaySecret: ""

# Single sign-on, which an issuer turns on. Empty values keep Skein's defaults.
oidc:
  issuer: ""
  clientID: ""
  # The client of `skein login`, if it is another one.
  deviceClientID: ""
  # A Secret with `client-secret`, `device-client-secret` or both, for clients that are not public.
  existingSecret: ""
  allowedClients: [] # further clients whose tokens are accepted
  audience: ""
  scopes: []
  userClaim: ""
  groupsClaim: ""
  roles: [] # GROUP=ROLE
  superuserGroups: []
  createUsers: false
  caSecret: "" # a Secret with ca.crt, for a provider with a private authority

# Process settings of both workers and gateways. They are part of the pods' descriptions, so give secrets in `env`.
settings:
  log_format: json
# Further variables, volumes and mounts of both, in Kubernetes' own form.
env: []
volumes: []
volumeMounts: []

worker:
  storage:
    size: 50Gi
    className: "" # the cluster's default
  resources:
    requests: {cpu: 1}
    limits: {memory: 4Gi}
  # The time limit of a graceful stop. The pod's grace period follows it.
  graceSeconds: 30
  settings: {}
  env: []
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

gateway:
  console: false
  # The volume for spill files, such as an `ephemeral` one.
  spillVolume: {} # an emptyDir
  resources:
    requests: {cpu: 500m}
    limits: {memory: 2Gi}
  graceSeconds: 30
  settings: {}
  env: []
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

# The gateways' Service.
service:
  type: ClusterIP
  annotations: {}
  ports: {flight: 8815, postgres: 5432, http: 8816}
  # A PostgreSQL client's cancel request must reach the gateway of its connection.
  sessionAffinity: ClientIP
  loadBalancerSourceRanges: []

# Limits who may connect to the pods. It needs a network plugin that enforces NetworkPolicies.
networkPolicy:
  enabled: false
  # Who may reach the gateways' ports for SQL and the console, as NetworkPolicyPeers. An empty list allows everybody.
  clients: []
  # Who may read health and metrics. Without an entry, the workers' port for them is closed.
  monitoring: []

spread:
  # ScheduleAnyway prefers an even spread of the pods, and DoNotSchedule requires it.
  zones: ScheduleAnyway
  nodes: ScheduleAnyway
  # Whether a worker reads its zone from its Node, which needs a ClusterRole.
  # `auto` does so before Kubernetes 1.35. Later versions put the zone on the pod.
  readNodeZone: auto

# Allow one worker and one gateway to be evicted at a time.
disruptionBudgets: true

scale:
  # The time limit of the hook that drains workers. Give helm a longer --timeout.
  timeoutMinutes: 60

# The bucket for the rows of tables with cold_after. It has their only copy.
bucket:
  url: "" # s3://bucket/prefix
  # The disk cache on each worker's volume, such as 100GiB, or `none`.
  cache: "" # 10 GiB, and at most a tenth of the volume
  # These become the workers' s3_ settings. Leave them empty if `settings` and `env` have those for file_roots.
  s3:
    endpoint: ""
    region: ""
    # A Secret with `access-key-id` and `secret-access-key`.
    existingSecret: ""
    # `chain` uses AWS's own sources, such as the role of the service account.
    credentials: ""

backup:
  # Either of these two turns backups on.
  url: "" # s3://bucket/prefix
  claim: "" # an existing PersistentVolumeClaim
  schedule: "17 2 * * *"
  timeZone: Etc/UTC
  suspend: false # It stops the follower too.
  keep: 14 # 0 keeps all
  # A follower archives all changes, for a restore to any moment. It takes the place of schedule and keep.
  follow:
    enabled: false
    baseEvery: 24 hours
    keepFor: 14 days # "" keeps all
  # Public keys of age. With at least one, backups and the archive are encrypted.
  encryptTo: []
  # A Secret with private keys in `identity`. Only a restore mounts it, so it need not exist before.
  identitySecret: ""
  # The time to restore to. Empty means the last complete moment with a follower, and otherwise the latest backup.
  restoreTo: ""
  # The member of pg_backup that the workers create for the backups.
  user: skein_backup
  s3:
    endpoint: ""
    region: ""
    # A Secret with `access-key-id` and `secret-access-key`.
    existingSecret: ""
    # `chain` uses AWS's own sources, such as the role of the service account.
    credentials: static
  # Further flags of `skein backup` and `skein restore`.
  args: []
  restoreArgs: []
  env: []
  serviceAccountName: "" # the chart's

# A Deployment of `skein consume` for each entry. The first five values are required.
consumers: {}
#  clicks:
#    brokers: [kafka.example.com:9093]
#    topic: clicks
#    table: public.clicks
#    user: skein_consumer # Create it in SQL.
#    # A Secret with that user's `password`. The users below also need `kafka-password` and `registry-password`.
#    existingSecret: clicks-consumer
#    replicas: 1
#    kafka:
#      tls: true
#      caSecret: "" # a Secret with ca.crt, for a private authority
#      certSecret: "" # a Secret with tls.crt and tls.key, for mutual TLS
#      sasl: scram-sha-512
#      user: skein
#    # With a schema registry, the values are Avro.
#    registry: {url: "https://registry.example.com", user: "", caSecret: ""}
#    args: [--create] # further flags
#    env: []
#    resources: {} # those that differ from jobs.resources

# The pods of the hook, the backup, the follower, the restore and the consumers.
jobs:
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

serviceAccount:
  annotations: {}

# It needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
