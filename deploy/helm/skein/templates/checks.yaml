{{- /* The checks that values.schema.json cannot make, or cannot explain. This file renders nothing. */ -}}
{{- with .Values }}
{{- if eq (int .workers) 2 }}
{{- fail "Two workers cannot lose one and keep a majority. Set workers to 1, or to 3 or more." }}
{{- end }}
{{- if ne (empty .nodeTLS.workerSecret) (empty .nodeTLS.gatewaySecret) }}
{{- fail "Give both nodeTLS.workerSecret and nodeTLS.gatewaySecret, or neither. One authority must have signed both." }}
{{- end }}
{{- if and .tls.publicAuthority (not (and .tls.existingSecret .tls.serverName)) }}
{{- fail "tls.publicAuthority needs tls.existingSecret, and a name of its certificate in tls.serverName." }}
{{- end }}
{{- if and .oidc.issuer (not .oidc.clientID) }}
{{- fail "oidc.issuer needs oidc.clientID, the id of a client at the provider." }}
{{- end }}
{{- if and (not .oidc.issuer) (values .oidc | compact) }}
{{- fail "The values of oidc need oidc.issuer, the URL of the provider." }}
{{- end }}
{{- if and .serviceMonitor.enabled (.networkPolicy).enabled (not (.networkPolicy).monitoring) }}
{{- fail "The NetworkPolicy would keep Prometheus from the metrics. Name its pods in networkPolicy.monitoring." }}
{{- end }}
{{- if and .backup.url .backup.claim }}
{{- fail "Give backup.url or backup.claim, not both." }}
{{- end }}
{{- if and (include "skein.follows" $) (not (include "skein.backsUp" $)) }}
{{- fail "backup.follow.enabled needs backup.url or backup.claim." }}
{{- end }}
{{- if and (include "skein.formerRelease" $) (or (include "skein.follows" $) .backup.encryptTo .backup.identitySecret .backup.restoreTo) }}
{{- fail "backup.follow, backup.encryptTo, backup.identitySecret and backup.restoreTo need an image of release 0.5 or later." }}
{{- end }}
{{- if contains "AGE-SECRET-KEY-" (toJson .backup | upper) }}
{{- fail "The values of backup hold a private key, which everybody who may list pods could read. Give the public key in backup.encryptTo, and the name of a Secret in backup.identitySecret." }}
{{- end }}
{{- if eq .backup.user .auth.user }}
{{- fail "backup.user must differ from auth.user." }}
{{- end }}
{{- if and .backup.url (not (or .backup.s3.endpoint .backup.s3.region (eq .backup.s3.credentials "chain"))) }}
{{- fail "backup.url needs backup.s3.region for AWS, or backup.s3.endpoint for another store." }}
{{- end }}
{{- if and .backup.s3.existingSecret (eq .backup.s3.credentials "chain") }}
{{- fail "backup.s3.existingSecret contradicts backup.s3.credentials=chain." }}
{{- end }}
{{- $bucket := .bucket | default dict }}
{{- $s3 := $bucket.s3 | default dict }}
{{- $hasOwnS3 := values $s3 | compact }}
{{- $hasSharedS3 := regexMatch `(?i)"(skein_)?s3_[a-z_]+"` (toJson (list .settings .worker.settings .env .worker.env)) }}
{{- if and (not $bucket.url) (or $bucket.cache $hasOwnS3) }}
{{- fail "The values of bucket need bucket.url, such as s3://bucket/prefix." }}
{{- end }}
{{- if and $hasOwnS3 $hasSharedS3 }}
{{- fail "The workers have s3_ settings in `settings` or `env`, which the bucket uses too. Leave bucket.s3 empty, or give the bucket an entry in s3_roots." }}
{{- end }}
{{- if and (hasPrefix "s3:" ($bucket.url | default "")) (not (or $hasSharedS3 $s3.endpoint $s3.region (eq ($s3.credentials | default "") "chain"))) }}
{{- fail "bucket.url needs bucket.s3.region for AWS, or bucket.s3.endpoint for another store." }}
{{- end }}
{{- if and $s3.existingSecret (eq ($s3.credentials | default "") "chain") }}
{{- fail "bucket.s3.existingSecret contradicts bucket.s3.credentials=chain." }}
{{- end }}
{{- if and $bucket.url (regexMatch `^v?0\.[456]($|\D)` .image.tag) }}
{{- fail "bucket.url needs an image of release 0.7 or later." }}
{{- end }}
{{- if and (include "skein.consumes" $) (regexMatch `^v?0\.[45]($|\D)` .image.tag) }}
{{- fail "consumers need an image of release 0.6 or later." }}
{{- end }}
{{- range $name, $consumer := .consumers }}
{{- if and $consumer (regexMatch `"--seek[="]` (toJson $consumer.args)) }}
{{- fail (printf "consumers.%s.args has --seek, which would move the offsets at each start of a pod. Run skein consume --seek once yourself." $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What cannot change in an existing cluster. */ -}}
{{- $name := include "skein.name" . }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-worker-0" $name) }}
{{- with (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-membership")).data }}
{{- if ne .cluster $.Values.cluster }}
{{- fail (printf "The cluster's name is %s, and cannot change. Set cluster=%s." .cluster .cluster) }}
{{- end }}
{{- if and $.Release.IsInstall (ne (int .workers) (int $.Values.workers)) }}
{{- fail (printf "The volumes of an earlier release belong to %s workers. Install with workers=%s, and change that with helm upgrade. For a new cluster, delete the claims first." .workers .workers) }}
{{- end }}
{{- if and $.Release.IsUpgrade (ne (get . "node-tls") (toString $.Values.nodeTLS.enabled)) }}
{{- fail "nodeTLS.enabled cannot change, because nodes with and without TLS cannot talk to each other. Uninstall the release, which keeps the volumes, and install it again." }}
{{- end }}
{{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-worker") }}
{{- if ne (dig "skein/storage" "" .metadata.annotations) (toJson $.Values.worker.storage) }}
{{- fail (printf "Kubernetes cannot change the volumes of a StatefulSet. Keep worker.storage at %s. Or resize the claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again." (dig "skein/storage" "" .metadata.annotations) .metadata.name) }}
{{- end }}
{{- end }}
