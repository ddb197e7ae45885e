# The Secrets of the operator, and every optional feature.
workers: 7
cluster: prod
bootstrap: false
clusterDomain: k8s.example
image: {repository: example/skein, tag: "1", pullSecrets: [registry]}
auth: {user: ann, existingSecret: own-auth}
tls: {existingSecret: own-tls, serverName: db.example.com, hosts: ["*.example.com", 192.0.2.7]}
nodeTLS: {workerSecret: own-worker, gatewaySecret: own-gateway}
oidc:
  issuer: https://login.example.com
  clientID: skein
  deviceClientID: skein-login
  existingSecret: own-client
  allowedClients: [reports]
  audience: warehouse
  scopes: [openid, groups]
  userClaim: preferred_username
  groupsClaim: realm_access.roles
  roles: [analysts=reader, "data, eng=writer"]
  superuserGroups: [dba]
  createUsers: true
  caSecret: own-provider
settings:
  log_level: warn
  file_roots: [/files, "s3://lake/raw"]
  s3_region: eu-west-1
env:
  - {name: SKEIN_S3_ACCESS_KEY_ID, valueFrom: {secretKeyRef: {name: own-s3, key: access-key-id}}}
  - {name: SKEIN_S3_SECRET_ACCESS_KEY, valueFrom: {secretKeyRef: {name: own-s3, key: secret-access-key}}}
volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]
volumeMounts: [{name: files, mountPath: /files}]
worker:
  storage: {size: 1Ti, className: fast}
  resources: {limits: {memory: 16Gi}}
  graceSeconds: 120
  settings: {cache: 3000000000, log_level: debug}
  podLabels: {team: data}
  podAnnotations: {note: "1"}
  nodeSelector: {disk: ssd}
  tolerations: [{key: database, operator: Exists}]
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack, labelSelector: {matchLabels: {team: data}}}]}}
  priorityClassName: databases
gateway:
  console: true
  spillVolume: {ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}}}}
  settings: {max_sessions: 2000000, token_life: 1h}
  env: [{name: SKEIN_STATEMENT_TIMEOUT, value: 5m}]
service: {type: LoadBalancer, annotations: {internal: "true"}, ports: {flight: 443, http: null}, loadBalancerSourceRanges: [192.0.2.0/24]}
networkPolicy:
  enabled: true
  clients: [{ipBlock: {cidr: 192.0.2.0/24}}]
  monitoring: [{namespaceSelector: {matchLabels: {team: monitoring}}}]
spread: {zones: DoNotSchedule, readNodeZone: false}
bucket: {url: s3://lake/cold, cache: 100GiB}
backup:
  url: s3://backups/prod
  user: nightly
  s3: {endpoint: "https://s3.example.com", existingSecret: own-s3}
  args: [--exclude=scratch.*]
  encryptTo: [age1first, age1second]
  identitySecret: own-age
  restoreArgs: [--replace]
serviceAccount: {annotations: {role: skein}}
