{{- if include "skein.follows" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "skein.metadata" (list . "-follower" "follower") | nindent 2 }}
spec:
  clusterIP: None
  selector:
    {{- include "skein.selector" (list . "follower") | nindent 4 }}
  ports:
    - {name: http, port: 8817, targetPort: http}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "skein.metadata" (list . "-follower" "follower") | nindent 2 }}
spec:
  replicas: {{ ternary 0 1 .Values.backup.suspend }}
  # A claim may be mounted on only one node, and a second follower would only stand by.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "skein.selector" (list . "follower") | nindent 6 }}
  template:
    metadata:
      {{- include "skein.podMetadata" (list . "follower" .Values.jobs dict) | nindent 6 }}
    spec:
      {{- include "skein.backupPod" (list . "follower") | nindent 6 }}
{{- end }}
