{{- if .Values.serviceMonitor.enabled }}
{{- range $role := include "skein.listeners" . | splitList " " }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "skein.metadata" (list $ (print "-" $role) $role) | nindent 2 }}
    {{- with $.Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "skein.selector" (list $ $role) | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ $.Values.serviceMonitor.interval }}
      # Skein's alert rules expect these names of the jobs.
      relabelings:
        - {action: replace, targetLabel: job, replacement: skein-{{ $role }}}
      {{- if and (eq $role "gateway") (include "skein.https" $) }}
      scheme: https
      tlsConfig:
        serverName: {{ include "skein.serverName" $ | quote }}
        {{- if not $.Values.tls.publicAuthority }}
        ca:
          secret: {name: {{ include "skein.tlsSecret" $ | quote }}, key: ca.crt}
        {{- end }}
      {{- end }}
{{- end }}
{{- end }}
