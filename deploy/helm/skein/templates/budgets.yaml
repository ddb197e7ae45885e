{{- /* One at a time, because a tablet has three replicas by default, however many workers there are. */ -}}
{{- if .Values.disruptionBudgets }}
{{- range $role := list "worker" "gateway" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "skein.metadata" (list $ (print "-" $role) $role) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "skein.selector" (list $ $role) | nindent 6 }}
{{- end }}
{{- end }}
