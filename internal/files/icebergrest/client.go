package icebergrest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// client talks to one catalog. Config.URI ends in /v1/.
type client struct {
	Config
	http     *http.Client
	identity aws.CredentialsProvider // nil without SigV4
	after    func(time.Duration) <-chan time.Time
	// Concurrent statements may each fetch these. The last result wins.
	token    atomic.Pointer[accessToken]
	settings atomic.Pointer[settings]
}

type accessToken struct {
	text    string
	renewAt time.Time
}

// settings are the response of the config endpoint.
type settings struct {
	Defaults, Overrides map[string]string
	namespaces          string // the address of that endpoint
}

func (s *settings) get(name string) string { return cmp.Or(s.Overrides[name], s.Defaults[name]) }

// join encodes the levels of a namespace for a path or a query.
func (s *settings) join(namespace []string) string {
	var levels []string
	for _, level := range namespace {
		levels = append(levels, escape(level))
	}
	return strings.Join(levels, cmp.Or(s.get("namespace-separator"), "%1F"))
}

// tables returns the address of a namespace's tables.
func (s *settings) tables(namespace []string) string {
	return s.namespaces + "/" + s.join(namespace) + "/tables"
}

// configuration returns the catalog's settings, and fetches them if they are not known.
func (c *client) configuration(ctx context.Context) (*settings, error) {
	if s := c.settings.Load(); s != nil {
		return s, nil
	}
	s, address := new(settings), c.URI+"config"
	if c.Warehouse != "" {
		address += "?warehouse=" + url.QueryEscape(c.Warehouse)
	}
	r := &request{address: address, answer: s}
	if status, err := c.call(ctx, r); err != nil || status != http.StatusOK {
		return nil, cmp.Or[error](err, c.refusal("its configuration", status, r))
	}
	s.namespaces = c.URI + strings.TrimPrefix(strings.Trim(s.get("prefix"), "/")+"/namespaces", "/")
	c.settings.Store(s)
	return s, nil
}

// escape encodes a name for servers that decode a path like a form, and for those that do not.
func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// call sends a request with credentials. If the catalog rejects an access token, it asks for another once.
func (c *client) call(ctx context.Context, r *request) (status int, err error) {
	for range 2 {
		r.token, err = c.bearer(ctx)
		if err != nil {
			return 0, err
		}
		if status, err = c.do(ctx, r); err != nil {
			return 0, err
		}
		const tokenExpired = 419
		if c.ClientSecret == "" || status != http.StatusUnauthorized && status != tokenExpired {
			break
		}
		c.token.Store(nil)
	}
	return status, nil
}

// bearer returns the token for a request, or "".
func (c *client) bearer(ctx context.Context) (string, error) {
	if c.ClientSecret == "" {
		return c.Token, nil
	}
	if t := c.token.Load(); t != nil && time.Now().Before(t.renewAt) {
		return t.text, nil
	}
	var answer struct {
		Token   string      `json:"access_token"`
		Seconds json.Number `json:"expires_in"`
	}
	form := url.Values{"grant_type": {"client_credentials"}, "client_secret": {c.ClientSecret}, "scope": {c.Scope}}
	if c.ClientID != "" {
		form.Set("client_id", c.ClientID)
	}
	r := &request{address: c.OAuth2URI, contentType: "application/x-www-form-urlencoded", body: []byte(form.Encode()), answer: &answer}
	status, err := c.do(ctx, r)
	if err != nil || answer.Token == "" {
		return "", cmp.Or[error](err, c.refusal("an access token", status, r))
	}
	life := time.Hour
	if seconds, err := answer.Seconds.Int64(); err == nil && seconds < int64(life/time.Second) {
		life = time.Duration(seconds) * time.Second
	}
	c.token.Store(&accessToken{answer.Token, time.Now().Add(life * 9 / 10)})
	return answer.Token, nil
}
