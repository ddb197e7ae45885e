{{- $name := include "skein.name" . -}}
{{- $values := .Values.worker -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "skein.metadata" (list . "-worker" "worker") | nindent 2 }}
spec:
  clusterIP: None
  # A worker becomes ready only once it has reached the others.
  publishNotReadyAddresses: true
  selector:
    {{- include "skein.selector" (list . "worker") | nindent 4 }}
  ports:
    - {name: flight, port: 31401, targetPort: flight, appProtocol: tcp}
    - {name: raft, port: 31501, targetPort: raft, appProtocol: tcp}
    - {name: http, port: 31480, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "skein.metadata" (list . "-worker" "worker") | nindent 2 }}
  annotations:
    skein/storage: {{ toJson $values.storage | quote }}
spec:
  replicas: {{ int .Values.workers }}
  serviceName: {{ $name }}-worker
  # No worker is ready without a majority, so they start together. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "skein.selector" (list . "worker") | nindent 6 }}
  template:
    metadata:
      {{- include "skein.podMetadata" (list . "worker" $values (dict "skein/settings" (include "skein.workerSettings" .))) | nindent 6 }}
    spec:
      {{- include "skein.pod" (list . $values) | nindent 6 }}
      {{- include "skein.spread" (list . "worker") | nindent 6 }}
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ include "skein.readsNodeZone" . | default "false" }}
      terminationGracePeriodSeconds: {{ add $values.graceSeconds 10 }}
      containers:
        - name: worker
          {{- include "skein.container" (list . $values) | nindent 10 }}
          {{- include "skein.probes" "HTTP" | nindent 10 }}
          args: [worker, --config, /etc/skein/settings/skein.yaml]
          ports:
            - {name: flight, containerPort: 31401}
            - {name: raft, containerPort: 31501}
            - {name: http, containerPort: 31480}
          env:
            - name: SKEIN_ORDINAL
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: SKEIN_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- if include "skein.readsNodeZone" . }}
            - name: SKEIN_KUBERNETES_NODE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            {{- end }}
            {{- include "skein.membershipEnv" (list . "SKEIN_SET_SIZE" "workers") | nindent 12 }}
            {{- include "skein.membershipEnv" (list . "SKEIN_INIT_IF_EMPTY" "bootstrap") | nindent 12 }}
            {{- if not (include "skein.formerRelease" .) }}
            - {name: SKEIN_INIT_PRIVILEGES, value: {{ dig "initPrivileges" true .Values.auth | quote }}}
            {{- end }}
            {{- with ((.Values.bucket).s3).existingSecret }}
            - name: SKEIN_S3_ACCESS_KEY_ID
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: access-key-id}
            - name: SKEIN_S3_SECRET_ACCESS_KEY
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: secret-access-key}
            {{- end }}
            {{- include "skein.serverEnv" (list . $values) | nindent 12 }}
          volumeMounts:
            # The data directory is a folder of the volume, whose root belongs to root. It also holds the spill files.
            - {name: data, mountPath: /var/lib/skein}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/skein/settings, readOnly: true}
            - {name: auth, mountPath: /etc/skein/auth, readOnly: true}
            {{- if .Values.nodeTLS.enabled }}
            - {name: node, mountPath: /etc/skein/node, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "skein.settingsVolume" . | nindent 8 }}
        {{- $passwords := list "auth" (include "skein.authSecret" .) "password" }}
        {{- if include "skein.backsUp" . }}{{ $passwords = append $passwords "backup-password" }}{{ end }}
        {{- include "skein.secretVolume" $passwords | nindent 8 }}
        {{- if .Values.nodeTLS.enabled }}
        {{- include "skein.nodeVolume" (list . "worker") | nindent 8 }}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $values.storage.size }}
