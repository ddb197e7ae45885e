{{/*
The start of all names. It has at most 44 characters, because the name of a StatefulSet or a CronJob may
have 52. It begins with a letter and has no dot, as the name of a Service must.
*/}}
{{- define "skein.name" -}}
{{- $name := ternary .Release.Name (print "skein-" .Release.Name) (hasPrefix "skein" .Release.Name) | replace "." "-" -}}
{{- if gt (len $name) 44 -}}
{{- $name = printf "%s-%s" (trunc 35 $name | trimAll "-") (sha256sum .Release.Name | trunc 8) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The labels that select the pods of a component. The argument is (list ROOT COMPONENT). */}}
{{- define "skein.selector" -}}
app.kubernetes.io/name: skein
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The pods of some components, as NetworkPolicyPeers. The argument is (list ROOT COMPONENT...). */}}
{{- define "skein.peers" -}}
{{- $peers := list -}}
{{- range rest . -}}
{{- $peers = append $peers (dict "podSelector" (dict "matchLabels" (include "skein.selector" (list (first $) .) | fromYaml))) -}}
{{- end -}}
{{- toYaml $peers -}}
{{- end }}

{{- define "skein.labels" -}}
{{- $ := first . -}}
{{ include "skein.selector" . }}
app.kubernetes.io/managed-by: {{ $.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" | trunc 63 }}
{{- end }}

{{/* The metadata of an object. The argument is (list ROOT SUFFIX COMPONENT). */}}
{{- define "skein.metadata" -}}
{{- $ := first . -}}
name: {{ include "skein.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "skein.labels" (list $ (last .)) | nindent 2 }}
{{- end }}

{{/* The host of a worker, with the placeholder that the binary fills in. */}}
{{- define "skein.workerHost" -}}
{{- $name := include "skein.name" . -}}
{{ $name }}-worker-{ordinal}.{{ $name }}-worker.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The Flight addresses of the first three workers at most. The argument is (list ROOT WORKERS). */}}
{{- define "skein.seeds" -}}
{{- range $i := until (min 3 (last .) | int) -}}
{{ if $i }},{{ end }}{{ include "skein.workerHost" (first $) | replace "{ordinal}" (toString $i) }}:31401
{{- end -}}
{{- end }}

{{- define "skein.serviceHost" -}}
{{ include "skein.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "skein.serverName" -}}
{{ .Values.tls.serverName | default (include "skein.serviceHost" .) }}
{{- end }}

{{/* The DNS names and the IP addresses of the gateways, as JSON. The loopback ones are for `kubectl port-forward`. */}}
{{- define "skein.hosts" -}}
{{- $name := include "skein.name" . -}}
{{- $short := print $name "." .Release.Namespace -}}
{{- $names := list $name $short (print $short ".svc") (include "skein.serviceHost" .) "localhost" -}}
{{- $ips := list "127.0.0.1" "::1" -}}
{{- range append .Values.tls.hosts (include "skein.serverName" .) -}}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $ips = append $ips . }}{{ else }}{{ $names = append $names . }}{{ end -}}
{{- end -}}
{{- dict "names" (uniq $names) "ips" (uniq $ips) | toJson -}}
{{- end }}

{{- define "skein.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "skein.name" .) "-auth") }}
{{- end }}

{{- define "skein.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "skein.name" .) "-tls") }}
{{- end }}

{{/* "true" if the workers read their zones from the API server. */}}
{{- define "skein.readsNodeZone" -}}
{{- $choice := toString .Values.spread.readNodeZone -}}
{{- if or (eq $choice "true") (and (eq $choice "auto") (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version)) }}true{{ end -}}
{{- end }}

{{/* "true" if the gateways' HTTP port has TLS, which the console needs. */}}
{{- define "skein.https" -}}
{{- if and .Values.gateway.console .Values.tls.enabled }}true{{ end -}}
{{- end }}

{{/* "true" if the image's tag names release 0.4, whose commands lack some flags. */}}
{{- define "skein.formerRelease" -}}
{{- if regexMatch `^v?0\.4($|\D)` .Values.image.tag }}true{{ end -}}
{{- end }}

{{/* "true" if backups have a place. */}}
{{- define "skein.backsUp" -}}
{{- if or .Values.backup.url .Values.backup.claim }}true{{ end -}}
{{- end }}

{{/* "true" if a follower archives the changes. */}}
{{- define "skein.follows" -}}
{{- if (.Values.backup.follow).enabled }}true{{ end -}}
{{- end }}

{{/* "true" if there is a consumer of a Kafka topic. One that is set to null is removed. */}}
{{- define "skein.consumes" -}}
{{- if .Values.consumers | default dict | values | compact }}true{{ end -}}
{{- end }}

{{/* The components that listen on a port, separated by spaces. */}}
{{- define "skein.listeners" -}}
worker gateway{{ if include "skein.follows" . }} follower{{ end }}{{ if include "skein.consumes" . }} consumer{{ end }}
{{- end }}
