{{/* The labels and annotations of a pod. The argument is (list ROOT COMPONENT VALUES ANNOTATIONS). */}}
{{- define "skein.podMetadata" -}}
{{- $values := index . 2 -}}
labels:
  {{- merge (include "skein.selector" (slice . 0 2) | fromYaml) $values.podLabels | toYaml | nindent 2 }}
{{- with merge (last .) $values.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What the specs of all pods share. The argument is (list ROOT VALUES). */}}
{{- define "skein.pod" -}}
{{- $ := first . -}}
# Skein would read the variables of a Service named skein, such as SKEIN_PORT, as settings.
enableServiceLinks: false
securityContext:
  {{- toYaml $.Values.podSecurityContext | nindent 2 }}
{{- with $.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick (last .) "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- if $value }}
{{ dict $field $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers share. The argument is (list ROOT VALUES). */}}
{{- define "skein.container" -}}
{{- $ := first . -}}
image: {{ printf "%s:%s" $.Values.image.repository ($.Values.image.tag | default $.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $.Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources:
  {{- toYaml (last .).resources | nindent 2 }}
{{- end }}

{{/* The argument is (list ROOT COMPONENT). */}}
{{- define "skein.spread" -}}
{{- $spread := (first .).Values.spread -}}
topologySpreadConstraints:
  {{- range $key, $rule := dict "topology.kubernetes.io/zone" $spread.zones "kubernetes.io/hostname" $spread.nodes }}
  - topologyKey: {{ $key }}
    maxSkew: 1
    whenUnsatisfiable: {{ $rule }}
    labelSelector:
      matchLabels:
        {{- include "skein.selector" $ | nindent 8 }}
    {{- if eq (last $) "gateway" }}
    matchLabelKeys: [pod-template-hash] # The pods that a rollout replaces do not count.
    {{- end }}
  {{- end }}
{{- end }}

{{/* The argument is the scheme. Only readiness depends on other nodes, so their loss restarts no pod. */}}
{{- define "skein.probes" -}}
startupProbe:
  httpGet: {path: /healthz, port: http, scheme: {{ . }}}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900
readinessProbe:
  httpGet: {path: /readyz, port: http, scheme: {{ . }}}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 3
livenessProbe:
  httpGet: {path: /healthz, port: http, scheme: {{ . }}}
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
{{- end }}

{{/* The flags with which a command reaches the gateways. */}}
{{- define "skein.addressFlags" -}}
{{- if $.Values.tls.enabled }}
- --addr=grpc+tls://{{ include "skein.serverName" $ }}:{{ int $.Values.service.ports.flight }}
{{- else }}
- --addr={{ include "skein.serviceHost" $ }}:{{ int $.Values.service.ports.flight }}
- --insecure
{{- end }}
{{- end }}

{{/* A variable from the ConfigMap whose changes restart no pod. The argument is (list ROOT VARIABLE KEY). */}}
{{- define "skein.membershipEnv" -}}
- name: {{ index . 1 }}
  valueFrom:
    configMapKeyRef: {name: {{ include "skein.name" (first .) }}-membership, key: {{ last . }}}
{{- end }}

{{/* The variables with which a process proves that it belongs to the cluster. */}}
{{- define "skein.nodeEnv" -}}
- name: SKEIN_CLUSTER_SECRET
  valueFrom:
    secretKeyRef: {name: {{ include "skein.authSecret" . | quote }}, key: cluster-secret}
{{- if .Values.nodeTLS.enabled }}
- {name: SKEIN_NODE_TLS_CA, value: /etc/skein/node/ca.crt}
- {name: SKEIN_NODE_TLS_CERT, value: /etc/skein/node/tls.crt}
- {name: SKEIN_NODE_TLS_KEY, value: /etc/skein/node/tls.key}
{{- else }}
- {name: SKEIN_NODE_PLAINTEXT, value: "true"}
{{- end }}
{{- end }}

{{/* The last variables of a worker or a gateway. The argument is (list ROOT VALUES). */}}
{{- define "skein.serverEnv" -}}
{{- $ := first . -}}
{{ include "skein.nodeEnv" $ }}
{{- if dig "limits" "memory" "" (last .).resources }}
# Skein leaves a part of it free.
- name: SKEIN_MEMORY_TOTAL
  valueFrom:
    resourceFieldRef: {resource: limits.memory, divisor: "1"}
{{- end }}
{{- with concat $.Values.env (last .).env }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* A volume with some keys of a Secret. The argument is (list VOLUME SECRET KEY...). */}}
{{- define "skein.secretVolume" -}}
- name: {{ first . }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range slice . 2 }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}

{{/* The certificate of a "worker" or a "gateway". The argument is (list ROOT ROLE). */}}
{{- define "skein.nodeVolume" -}}
{{- $ := first . -}}
{{- $secret := get $.Values.nodeTLS (print (last .) "Secret") | default (printf "%s-%s-tls" (include "skein.name" $) (last .)) -}}
{{ include "skein.secretVolume" (list "node" $secret "ca.crt" "tls.crt" "tls.key") }}
{{- end }}

{{/*
The configuration file, which is an annotation of the pod. With a ConfigMap, a pod that restarts during
a rollout would get the new settings with its old image, and one bad setting could stop all pods.
*/}}
{{- define "skein.settingsVolume" -}}
- name: settings
  downwardAPI:
    items:
      - {path: skein.yaml, fieldRef: {fieldPath: "metadata.annotations['skein/settings']"}}
{{- end }}
