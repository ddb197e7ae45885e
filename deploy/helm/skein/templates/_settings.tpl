{{/* The configuration file of the workers. */}}
{{- define "skein.workerSettings" -}}
{{- $host := include "skein.workerHost" . -}}
{{- $own := dict "cluster" .Values.cluster "data" "/var/lib/skein/data"
  "flight" ":31401" "raft_listen" "0.0.0.0:31501" "http" ":31480" "advertise" (print $host ":31401") "raft" (print $host ":31501")
  "first_user" .Values.auth.user "first_password_file" "/etc/skein/auth/password" -}}
{{- if include "skein.backsUp" . -}}
{{- $own = merge $own (dict "backup_user" .Values.backup.user "backup_password_file" "/etc/skein/auth/backup-password") -}}
{{- end -}}
{{- if (.Values.bucket).url -}}
{{- $_ := set $own "bucket" .Values.bucket.url -}}
{{- with .Values.bucket.cache }}{{ $_ := set $own "bucket_cache" . }}{{ end -}}
{{- range $setting, $value := omit (.Values.bucket.s3 | default dict) "existingSecret" -}}
{{- with $value }}{{ $_ := set $own (print "s3_" $setting) . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- include "skein.settings" (list . "worker" $own) -}}
{{- end }}

{{/* The configuration file of the gateways. */}}
{{- define "skein.gatewaySettings" -}}
{{- $own := dict "flight" ":8815" "postgres" ":5433" "http" ":8816" "auth" "users"
  "insecure" (not .Values.tls.enabled) "console" .Values.gateway.console -}}
{{- if .Values.tls.enabled -}}
{{- $own = merge $own (dict "tls_cert" "/etc/skein/tls/tls.crt" "tls_key" "/etc/skein/tls/tls.key") -}}
{{- end -}}
{{- if include "skein.https" . -}}
{{- $own = merge $own (dict "http_tls_cert" $own.tls_cert "http_tls_key" $own.tls_key) -}}
{{- end -}}
{{- if .Values.gateway.console -}}
{{- $names := list -}}
{{- range (include "skein.hosts" . | fromJson).names }}{{ if not (hasPrefix "*" .) }}{{ $names = append $names . }}{{ end }}{{ end -}}
{{- $_ := set $own "console_hosts" $names -}}
{{- end -}}
{{- range $value, $setting := dict "issuer" "issuer" "clientID" "client_id" "audience" "audience" "scopes" "scopes" "userClaim" "user_claim"
  "groupsClaim" "groups_claim" "roles" "roles" "superuserGroups" "superuser_groups" "createUsers" "create_users"
  "deviceClientID" "device_client_id" "allowedClients" "allowed_clients" -}}
{{- with get $.Values.oidc $value }}{{ $_ := set $own (print "oidc_" $setting) . }}{{ end -}}
{{- end -}}
{{- if .Values.oidc.caSecret }}{{ $_ := set $own "oidc_ca" "/etc/skein/oidc/ca.crt" }}{{ end -}}
{{- include "skein.settings" (list . "gateway" $own) -}}
{{- end }}

{{/* Checks the user's settings, and joins them with the chart's. The argument is (list ROOT ROLE SETTINGS). */}}
{{- define "skein.settings" -}}
{{- $ := first . -}}
{{- $role := get $.Values (index . 1) -}}
{{- $all := set (last .) "grace" (printf "%ds" (int $role.graceSeconds)) -}}
{{- $reserved := concat (keys $all) (list "workers" "members" "node_id" "ordinal" "set_size" "init_if_empty" "init_privileges" "zone" "kubernetes_node" "memory_total"
  "backup_user" "backup_password_file" "node_plaintext" "node_tls_ca" "node_tls_cert" "node_tls_key" "tls_cert" "tls_key" "http_tls_cert" "http_tls_key") -}}
{{- range $settings := list $.Values.settings $role.settings -}}
{{- range $name, $value := $settings -}}
{{- $secret := "(cluster_secret|secret_access_key|session_token|client_secret|token)" -}}
{{- if or (regexMatch (printf "^(s3_|oidc_|oidc_device_)?%s$" $secret) $name) (regexMatch (printf `\b%s\\?["']?\s*:` $secret) (toJson $value)) -}}
{{- fail (printf "The setting %s holds a secret, which everybody who may list pods could read. Put it into a Secret, and give it in `env` as SKEIN_%s with a secretKeyRef." $name (upper $name)) -}}
{{- else if has $name $reserved -}}
{{- fail (printf "The chart sets %s itself. Remove it from the settings, and use the chart's values." $name) -}}
{{- end -}}
{{- $_ := set $all $name $value -}}
{{- end -}}
{{- end -}}
{{- toYaml $all -}}
{{- end }}
