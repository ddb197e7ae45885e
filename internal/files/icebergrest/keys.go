package icebergrest

import (
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// maxKeyBytes bounds the keys of a table, which each fragment of a plan carries.
const maxKeyBytes = 1 << 20

// loaded is the response to loading or creating a table.
type loaded struct {
	Metadata    json.RawMessage
	Config      properties
	Credentials []struct {
		Prefix string
		Config properties
	} `json:"storage-credentials"`
}

// properties should have only strings as values.
type properties map[string]any

func (p properties) text(name string) string {
	if n, ok := p[name].(float64); ok {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	text, _ := p[name].(string)
	return text
}

// expiry reads milliseconds since 1970. It returns the zero time for no expiry.
func (p properties) expiry(name string) time.Time {
	const bits = 48 // Later times stand for never.
	if ms, err := strconv.ParseInt(p.text(name), 10, bits); err == nil && ms > 0 {
		return time.UnixMilli(ms)
	}
	return time.Time{}
}

var hadoopScheme = regexp.MustCompile(`^s3[an]\b`)

// keys ignores the endpoint and the region among the properties, because those are the operator's choice.
func (p properties) keys(prefix string) (keys []store.VendedKey) {
	prefix = hadoopScheme.ReplaceAllString(prefix, "s3")
	if token := p.text("gcs.oauth2.token"); token != "" {
		keys = append(keys, store.VendedKey{Prefix: prefix, Token: token, Expires: p.expiry("gcs.oauth2.token-expires-at")})
	}
	if id, secret := p.text("s3.access-key-id"), p.text("s3.secret-access-key"); id != "" && secret != "" {
		keys = append(keys, store.VendedKey{Prefix: prefix, ID: id, Secret: secret, Token: p.text("s3.session-token"), Expires: p.expiry("s3.session-token-expires-at-ms")})
	}
	return keys
}

// Credentials implements iceberg.CatalogTable.
func (t *table) Credentials() *store.VendedCredentials { return t.creds }

// callForMetadata sends a request that loads or creates the table, and stores the vended credentials of the response.
func (t *table) callForMetadata(ctx context.Context, r *request) (answer loaded, status int, err error) {
	r.answer, r.wantsKeys, r.secrets = &answer, t.creds != nil, t.vendedSecrets()
	status, err = t.catalog.call(ctx, r)
	if r.wantsKeys && mayRefuseKeys(status) && !(r.changes && r.inDoubt) {
		r.wantsKeys = false
		status, err = t.catalog.call(ctx, r)
	}
	if status != http.StatusOK || t.creds == nil {
		return answer, status, err
	}
	var keys []store.VendedKey
	for _, c := range answer.Credentials {
		keys = append(keys, c.Config.keys(c.Prefix)...)
	}
	keys = append(keys, answer.Config.keys("")...)
	bytes := 0
	for _, k := range keys {
		bytes += len(k.Prefix) + len(k.ID) + len(k.Secret) + len(k.Token)
	}
	if bytes > maxKeyBytes {
		return answer, status, sqlstate.New(sqlstate.ProgramLimitExceeded, "the Iceberg catalog vends more than %d bytes of credentials for table %q", maxKeyBytes, t).
			WithHint("Add vended_credentials: false to its entry in the gateway's setting iceberg_catalogs.")
	}
	if len(keys) > 0 { // If the catalog vends no new keys, the earlier keys stay in use.
		t.creds.Set(keys)
		t.vended.Store(&keys)
	}
	return answer, status, nil
}

// vendedSecrets returns the secret parts of the keys that the catalog vended last.
func (t *table) vendedSecrets() (secrets []string) {
	if keys := t.vended.Load(); keys != nil {
		for _, k := range *keys {
			secrets = append(secrets, k.ID, k.Secret, k.Token)
		}
	}
	return secrets
}

// mayRefuseKeys reports whether a catalog may answer with a status only because it cannot or may not vend credentials.
func mayRefuseKeys(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusNotFound, http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		return false
	}
	return status >= http.StatusBadRequest && status <= http.StatusNotImplemented
}
