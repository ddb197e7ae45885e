# A pod reads these values when it starts. A change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "skein.metadata" (list . "-membership" "membership") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # It describes the volumes, which an uninstall keeps too.
data:
  workers: {{ int .Values.workers | quote }}
  seeds: {{ include "skein.seeds" (list . .Values.workers) | quote }}
  bootstrap: {{ quote .Values.bootstrap }}
  cluster: {{ quote .Values.cluster }}
  node-tls: {{ quote .Values.nodeTLS.enabled }}
