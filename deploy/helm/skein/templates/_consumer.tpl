{{/* The spec of a consumer's pod. The argument is (list ROOT VALUES CONSUMER). */}}
{{- define "skein.consumerPod" -}}
{{- $ := first . -}}
{{- $consumer := last . -}}
{{- $files := include "skein.consumerFiles" (list $ $consumer) | fromYaml -}}
{{ include "skein.pod" (initial .) }}
serviceAccountName: {{ include "skein.name" $ | quote }}
automountServiceAccountToken: false
containers:
  - name: consumer
    {{- include "skein.container" (initial .) | nindent 4 }}
    args:
      - consume
      - --metrics=:8818
      {{- include "skein.addressFlags" $ | trim | nindent 6 }}
      {{- range $flag, $value := include "skein.consumerFlags" $consumer | fromYaml }}
      {{- if $value }}
      {{- /* Kubernetes reads $$ as $, and $(NAME) as a variable. */}}
      - {{ print "--" $flag "=" $value | replace "$" "$$" | quote }}
      {{- end }}
      {{- end }}
      {{- range $flag, $file := $files }}
      - --{{ $flag }}=/etc/skein/{{ $flag }}/{{ last $file }}
      {{- end }}
      {{- range $consumer.args }}
      - {{ quote . }}
      {{- end }}
    ports:
      - {name: http, containerPort: 8818}
    # No probe depends on the cluster or on Kafka, whose outages the consumer waits out.
    {{- include "skein.probes" "HTTP" | replace "/readyz" "/healthz" | nindent 4 }}
    {{- with $consumer.env }}
    env:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    volumeMounts:
      {{- range $flag, $_ := $files }}
      - {name: {{ $flag }}, mountPath: /etc/skein/{{ $flag }}, readOnly: true}
      {{- end }}
volumes:
  {{- range $flag, $file := $files }}
  {{- include "skein.secretVolume" (prepend $file $flag) | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The value of each flag that a consumer's values may set, as YAML. */}}
{{- define "skein.consumerFlags" -}}
brokers: {{ join "," .brokers | toJson }}
topic: {{ toJson .topic }}
table: {{ toJson .table }}
user: {{ toJson .user }}
{{- with .kafka }}
kafka-tls: {{ toJson .tls }}
kafka-sasl: {{ toJson .sasl }}
kafka-user: {{ toJson .user }}
{{- end }}
{{- with .registry }}
format: avro
schema-registry: {{ toJson .url }}
registry-user: {{ toJson .user }}
{{- end }}
{{- end }}

{{/* The Secret and its key for each flag that names a file, as YAML. The argument is (list ROOT CONSUMER). */}}
{{- define "skein.consumerFiles" -}}
{{- $ := first . -}}
{{- $consumer := last . -}}
password-file: [{{ quote $consumer.existingSecret }}, password]
{{- if and $.Values.tls.enabled (not $.Values.tls.publicAuthority) }}
tls-ca: [{{ include "skein.tlsSecret" $ | quote }}, ca.crt]
{{- end }}
{{- range $server, $access := pick $consumer "kafka" "registry" }}
{{- if $access.user }}
{{ $server }}-password-file: [{{ quote $consumer.existingSecret }}, {{ $server }}-password]
{{- end }}
{{- with $access.caSecret }}
{{ $server }}-ca: [{{ quote . }}, ca.crt]
{{- end }}
{{- end }}
{{- with ($consumer.kafka).certSecret }}
kafka-cert: [{{ quote . }}, tls.crt]
kafka-key: [{{ quote . }}, tls.key]
{{- end }}
{{- end }}
