package icebergrest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"skein/internal/base/errtext"
	"skein/internal/files/iceberg"
	"skein/sqlstate"
)

const (
	// attempts bounds the tries of a failing request, and throttledAttempts the tries of a throttled request.
	attempts, throttledAttempts = 3, 8
	// maxWait bounds the sum of the pauses between them.
	maxWait = 30 * time.Second
)

// request is a GET, or a POST if it has a body.
type request struct {
	address, token, contentType string
	body                        []byte
	answer                      any  // receives the JSON of status 200
	wantsKeys                   bool // asks the catalog to vend credentials
	// changes marks a request that is not idempotent. It is retried only if the catalog asks for that.
	changes bool
	// inDoubt is set once the catalog may have carried out an attempt.
	inDoubt bool
	// secrets are the credentials that the catalog may quote, beside those of its Config.
	secrets []string
	// reason is the catalog's message in its last answer, without credentials. It may be "".
	reason string
}

// do sends a request until it is answered or the attempts are used up. It returns the last status.
func (c *client) do(ctx context.Context, r *request) (int, error) {
	var waited time.Duration
	for attempt := 1; ; attempt++ {
		message, err := c.message(ctx, r)
		if err != nil {
			return 0, err
		}
		status, header, body, err := c.send(message)
		r.reason = ""
		if err == nil && status >= http.StatusBadRequest {
			r.reason = reasonIn(body, append(c.secrets(), r.secrets...))
		}
		failed := err != nil || status >= 500 || status == http.StatusRequestTimeout
		r.inDoubt = r.inDoubt || failed || status < 400
		pause, asked := retryAfter(header, time.Now())
		throttled := status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable && asked
		pause = max(pause, 50*time.Millisecond<<attempt)
		switch again := throttled && attempt < throttledAttempts || failed && !r.changes && attempt < attempts; {
		case ctx.Err() != nil:
			return 0, context.Cause(ctx)
		case again && pause <= maxWait-waited:
			waited += pause
			select {
			case <-c.after(pause):
				continue
			case <-ctx.Done():
				return 0, context.Cause(ctx)
			}
		case err != nil:
			return 0, c.unreachable(err)
		case len(body) > iceberg.MaxMetadataBytes:
			return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "an answer of the Iceberg catalog %q has more than %d bytes", c.Name, iceberg.MaxMetadataBytes)
		case status == http.StatusOK && json.Unmarshal(body, r.answer) != nil:
			return 0, sqlstate.New(sqlstate.IOError, "an answer of the Iceberg catalog %q is not the expected JSON", c.Name).
				WithHint("Check its uri in the gateway's setting iceberg_catalogs.")
		}
		return status, nil
	}
}

// retryAfter reads the header Retry-After, which has seconds or a date.
func retryAfter(h http.Header, now time.Time) (time.Duration, bool) {
	text := h.Get("Retry-After")
	if at, err := http.ParseTime(text); err == nil {
		return at.Sub(now), true
	}
	seconds, err := strconv.ParseUint(text, 10, 32)
	return time.Duration(seconds) * time.Second, err == nil
}

func (c *client) message(ctx context.Context, r *request) (*http.Request, error) {
	m, err := http.NewRequestWithContext(ctx, http.MethodGet, r.address, bytes.NewReader(r.body))
	if err != nil {
		return nil, c.unreachable(err)
	}
	if r.body != nil {
		m.Method = http.MethodPost
		m.Header.Set("Content-Type", r.contentType)
	}
	if r.token != "" {
		m.Header.Set("Authorization", "Bearer "+r.token)
		r.secrets = append(r.secrets, r.token)
	}
	if r.wantsKeys {
		m.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	}
	m.Header.Set("Accept", "application/json")
	if c.SigV4 != nil {
		err = c.sign(m, r)
	}
	return m, err
}

func (c *client) send(m *http.Request) (status int, _ http.Header, body []byte, err error) {
	response, err := c.http.Do(m)
	if err != nil {
		return 0, nil, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, iceberg.MaxMetadataBytes+1))
	return response.StatusCode, response.Header, body, err
}

// unreachable describes a request without an answer.
func (c *client) unreachable(err error) error {
	for errors.Unwrap(err) != nil { // The outer layers have the address.
		err = errors.Unwrap(err)
	}
	reason := errtext.WithoutResponse(err) // A malformed answer is quoted, and may echo credentials.
	return sqlstate.New(sqlstate.IOError, "cannot reach the Iceberg catalog %q: %s", c.Name, reason).
		WithHint("Check that it is running, and its entry in the gateway's setting iceberg_catalogs.")
}

// refusal describes a failed request.
func (c *client) refusal(what string, status int, r *request) *sqlstate.Error {
	err := sqlstate.New(sqlstate.IOError, "the Iceberg catalog %q answered the request for %s with status %d%s", c.Name, what, status, r.because())
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		err.Code = sqlstate.InsufficientPrivilege
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return err.WithHint("The catalog is busy or down. Try again later.")
	}
	return err.WithHint("Check the catalog's log, and its entry in the gateway's setting iceberg_catalogs.")
}

// because returns the end of an error message that gives the catalog's reason, or "".
func (r *request) because() string {
	if r.reason == "" {
		return ""
	}
	return ": " + r.reason
}
