{{/* The spec of the pod of a "backup", a "follower" or a "restore". The argument is (list ROOT COMPONENT). */}}
{{- define "skein.backupPod" -}}
{{- $ := first . -}}
{{- $component := last . -}}
{{- $backup := $.Values.backup -}}
{{- $values := $.Values.jobs -}}
{{- $ownAuthority := and $.Values.tls.enabled (not $.Values.tls.publicAuthority) -}}
{{- $restores := eq $component "restore" -}}
{{- $follows := eq $component "follower" -}}
{{- $password := ternary "password" "backup-password" $restores -}}
{{- $identity := and $restores $backup.identitySecret -}}
{{ include "skein.pod" (list $ $values) }}
serviceAccountName: {{ $backup.serviceAccountName | default (include "skein.name" $) | quote }}
automountServiceAccountToken: false
{{- if $follows }}
# After SIGTERM, the follower archives the last changes for up to 20 s.
terminationGracePeriodSeconds: 40
{{- else }}
restartPolicy: Never
{{- end }}
containers:
  - name: {{ $component }}
    {{- include "skein.container" (list $ $values) | nindent 4 }}
    args:
      - {{ ternary "restore" "backup" $restores }}
      - {{ $backup.url | default "/backup/skein" | quote }}
      {{- if not $follows }}
      - --quiet
      {{- end }}
      {{- include "skein.addressFlags" $ | trim | nindent 6 }}
      {{- if $ownAuthority }}
      - --tls-ca=/etc/skein/tls/ca.crt
      {{- end }}
      - --user={{ ternary $.Values.auth.user $backup.user $restores }}
      - --password-file=/etc/skein/auth/{{ $password }}
      {{- include (ternary "skein.restoreFlags" "skein.backupFlags" $restores) $ | trim | nindent 6 }}
    {{- if $follows }}
    ports:
      - {name: http, containerPort: 8817}
    # No probe depends on the cluster or the store, whose outages the follower waits out.
    {{- include "skein.probes" "HTTP" | replace "/readyz" "/healthz" | nindent 4 }}
    {{- end }}
    env:
      {{- if $backup.url }}
      {{- range $setting, $value := omit $backup.s3 "existingSecret" }}
      - {name: SKEIN_S3_{{ upper $setting }}, value: {{ quote $value }}}
      {{- end }}
      {{- with $backup.s3.existingSecret }}
      - name: SKEIN_S3_ACCESS_KEY_ID
        valueFrom:
          secretKeyRef: {name: {{ quote . }}, key: access-key-id}
      - name: SKEIN_S3_SECRET_ACCESS_KEY
        valueFrom:
          secretKeyRef: {name: {{ quote . }}, key: secret-access-key}
      {{- end }}
      {{- end }}
      {{- with $backup.env }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      - {name: auth, mountPath: /etc/skein/auth, readOnly: true}
      {{- if $ownAuthority }}
      - {name: tls, mountPath: /etc/skein/tls, readOnly: true}
      {{- end }}
      {{- if $identity }}
      - {name: age, mountPath: /etc/skein/age, readOnly: true}
      {{- end }}
      {{- if $backup.claim }}
      - {name: backup, mountPath: /backup}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- include "skein.secretVolume" (list "auth" (include "skein.authSecret" $) $password) | nindent 2 }}
  {{- if $ownAuthority }}
  {{- include "skein.secretVolume" (list "tls" (include "skein.tlsSecret" $) "ca.crt") | nindent 2 }}
  {{- end }}
  {{- with $identity }}
  {{- include "skein.secretVolume" (list "age" . "identity") | nindent 2 }}
  {{- end }}
  {{- with $backup.claim }}
  - {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
  {{- end }}
{{- end }}

{{/* The flags of a scheduled backup or of the follower. --reuse-values leaves out the defaults of values.yaml that are new. */}}
{{- define "skein.backupFlags" -}}
{{- $backup := .Values.backup -}}
{{- if include "skein.follows" . }}
- --follow
- --metrics=:8817
- {{ print "--base-every=" (dig "baseEvery" "24 hours" $backup.follow) | quote }}
{{- with dig "keepFor" "14 days" $backup.follow }}
- {{ print "--keep-for=" . | quote }}
{{- end }}
{{- else }}
- --keep={{ int $backup.keep }}
{{- end }}
{{- range $backup.encryptTo }}
- {{ print "--encrypt-to=" . | quote }}
{{- end }}
{{- range $backup.args }}
- {{ quote . }}
{{- end }}
{{- end }}

{{- define "skein.restoreFlags" -}}
{{- $backup := .Values.backup -}}
{{- if not (include "skein.formerRelease" .) }}
# The backups must go on afterwards, in the same place and with the password in the Secret.
- --take-over
- --keep-user={{ $backup.user }}
{{- end }}
{{- if $backup.restoreTo }}
- {{ print "--to=" $backup.restoreTo | quote }}
{{- else if and (include "skein.follows" .) (not (regexMatch `"--(to|manifest|list|verify)[="]` (toJson $backup.restoreArgs))) }}
- --to=latest
{{- end }}
{{- if $backup.identitySecret }}
- --identity=/etc/skein/age/identity
{{- end }}
{{- range $backup.restoreArgs }}
- {{ quote . }}
{{- end }}
{{- end }}
