{{- if include "skein.consumes" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "skein.metadata" (list . "-consumer" "consumer") | nindent 2 }}
spec:
  clusterIP: None
  selector:
    {{- include "skein.selector" (list . "consumer") | nindent 4 }}
  ports:
    - {name: http, port: 8818, targetPort: http}
{{- end }}
{{- range $name, $consumer := .Values.consumers }}
{{- if $consumer }}
{{- $values := merge (dict "podLabels" (dict "skein/consumer" $name)) (pick $consumer "resources" | deepCopy) (deepCopy $.Values.jobs) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "skein.metadata" (list $ (print "-consumer-" $name) "consumer") | nindent 2 }}
spec:
  replicas: {{ dig "replicas" 1 $consumer | int }}
  selector:
    matchLabels:
      {{- include "skein.selector" (list $ "consumer") | nindent 6 }}
      skein/consumer: {{ quote $name }}
  template:
    metadata:
      {{- include "skein.podMetadata" (list $ "consumer" $values dict) | nindent 6 }}
    spec:
      {{- include "skein.consumerPod" (list $ $values $consumer) | nindent 6 }}
{{- end }}
{{- end }}
