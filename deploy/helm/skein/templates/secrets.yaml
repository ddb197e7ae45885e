{{- /* Each Secret is generated once. An upgrade finds it with lookup, and an uninstall leaves it with the volumes. */ -}}
{{- $name := include "skein.name" . }}
{{- $days := 3650 }}

{{- /* The argument is (list ROOT SUFFIX DATA ANNOTATIONS). */ -}}
{{- define "skein.secret" }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "skein.metadata" (list (first .) (index . 1) "secret") | nindent 2 }}
  annotations:
    {{- set (last .) "helm.sh/resource-policy" "keep" | toYaml | nindent 4 }}
type: Opaque
data:
  {{- index . 2 | toYaml | nindent 2 }}
{{- end }}

{{- if not .Values.auth.existingSecret }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace (print $name "-auth")).data | default dict }}
{{- $data = merge $data (dict "password" (randAlphaNum 32 | b64enc) "backup-password" (randAlphaNum 32 | b64enc) "cluster-secret" (randAlphaNum 48 | b64enc)) }}
{{- include "skein.secret" (list . "-auth" $data dict) }}
{{- end }}

{{- /* The certificates by their Secrets' suffixes, for each authority. Helm can put a node's identity only into the common name. */ -}}
{{- $authorities := dict }}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $_ := set $authorities "-ca" (dict "-tls" (set (include "skein.hosts" . | fromJson) "subject" $name)) }}
{{- end }}
{{- if and .Values.nodeTLS.enabled (not .Values.nodeTLS.workerSecret) }}
{{- $identity := printf "skein://%s/" .Values.cluster }}
{{- $_ := set $authorities "-node-ca" (dict
  "-worker-tls" (dict "subject" (print $identity "worker") "names" list "ips" list)
  "-gateway-tls" (dict "subject" (print $identity "gateway") "names" list "ips" list)) }}
{{- end }}

{{- range $suffix, $certificates := $authorities }}
{{- $authority := (lookup "v1" "Secret" $.Release.Namespace (print $name $suffix)).data }}
{{- if not $authority }}
{{- $made := genCA (print $name $suffix) $days }}
{{- $authority = dict "ca.crt" (b64enc $made.Cert) "ca.key" (b64enc $made.Key) }}
{{- end }}
{{- include "skein.secret" (list $ $suffix $authority dict) }}

{{- range $suffix, $request := $certificates }}
{{- $issued := print (toJson $request) (get $authority "ca.crt") | sha256sum }}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace (print $name $suffix) }}
{{- $data := $existing.data }}
{{- if ne (dig "metadata" "annotations" "skein/issued-for" "" $existing) $issued }}
{{- $made := genSignedCert $request.subject $request.ips $request.names $days (buildCustomCert (get $authority "ca.crt") (get $authority "ca.key")) }}
{{- $data = dict "ca.crt" (get $authority "ca.crt") "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
{{- end }}
{{- include "skein.secret" (list $ $suffix $data (dict "skein/issued-for" $issued)) }}
{{- end }}
{{- end }}
