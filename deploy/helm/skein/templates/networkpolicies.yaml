{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- range $component := include "skein.listeners" . | splitList " " }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "skein.metadata" (list $ (print "-" $component) $component) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "skein.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- if eq $component "worker" }}
    - ports: [{port: 31401}]
      from:
        {{- include "skein.peers" (list $ "worker" "gateway" "scale") | nindent 8 }}
    - ports: [{port: 31501}]
      from:
        {{- include "skein.peers" (list $ "worker") | nindent 8 }}
    {{- else if eq $component "gateway" }}
    - ports: [{port: 8815}, {port: 5433}{{ if $.Values.gateway.console }}, {port: 8816}{{ end }}]
      {{- with $policy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
    - ports: [{port: 8815}]
      from:
        {{- include "skein.peers" (list $ (ternary "backup" "follower" (empty (include "skein.follows" $))) "restore") | nindent 8 }}
        {{- if include "skein.consumes" $ }}
        {{- include "skein.peers" (list $ "consumer") | nindent 8 }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- with $policy.monitoring }}
    - ports: [{port: {{ get (dict "worker" 31480 "gateway" 8816 "follower" 8817 "consumer" 8818) $component }}}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- end }}
