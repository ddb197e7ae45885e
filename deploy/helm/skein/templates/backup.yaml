{{- $backup := .Values.backup }}
{{- $values := .Values.jobs }}
{{- if include "skein.backsUp" . }}
{{- /* The follower takes its own backups. */}}
{{- range $command := ternary (list "backup" "restore") (list "restore") (empty (include "skein.follows" .)) }}
{{- $restores := eq $command "restore" }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "skein.metadata" (list $ (print "-" $command) $command) | nindent 2 }}
spec:
  {{- if $restores }}
  # It never runs by itself. It is the template for `kubectl create job --from`.
  schedule: "0 0 31 2 *"
  suspend: true
  {{- else }}
  schedule: {{ quote $backup.schedule }}
  timeZone: {{ quote $backup.timeZone }}
  suspend: {{ $backup.suspend }}
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: {{ ternary 0 2 $restores }}
      template:
        metadata:
          {{- include "skein.podMetadata" (list $ $command $values dict) | nindent 10 }}
        spec:
          {{- include "skein.backupPod" (list $ $command) | nindent 10 }}
{{- end }}
{{- end }}
