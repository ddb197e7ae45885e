// Package registry reads Avro schemas from a schema registry with Confluent's REST API.
package registry

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	lru "github.com/hashicorp/golang-lru/v2"

	"skein/internal/files/avroread"
	"skein/sqlstate"
)

// CachedSchemas is how many schemas a client remembers.
const CachedSchemas = 256

const (
	requestTimeout = 15 * time.Second
	maxSchemaBytes = 8 << 20 // of a schema with its references
	maxReferences  = 1000
)

const guidsPath = "/schemas/guids/"

// The registry's error codes for a missing subject, version and schema.
const firstNotFound, lastNotFound = 40401, 40403

// unknownRoute has the answers of registries that know no GUIDs.
var unknownRoute = []int{http.StatusBadRequest, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}

// Config says how to reach a registry.
type Config struct {
	URL            string
	User, Password string        // for basic authentication
	Token          string        // a bearer token
	TLS            *tls.Config   // nil for the system's defaults
	Lag            time.Duration // how long a replica may lack a new schema; 0 for the default
}

// Error is a failure of the registry or of the way to it. It says nothing about a record.
type Error struct {
	Temporary bool // the same request may succeed later
	cause     error
}

func (e *Error) Error() string { return "schema registry: " + e.cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.cause }

// Client is safe for concurrent use.
type Client struct {
	config  Config
	http    *http.Client
	schemas *lru.Cache[any, *avroread.Schema] // by id or GUID
	misses  *misses
}

// New returns a client. It sends no request.
func New(c Config) (*Client, error) {
	switch u, err := url.Parse(c.URL); {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Host == "", strings.ContainsAny(c.URL, "?#"):
		return nil, errors.New("the schema registry's URL must have the form http[s]://HOST[:PORT][/PATH]")
	case u.User != nil:
		return nil, errors.New("the schema registry's URL must not contain a user or a password, because other processes can see it")
	case c.Token != "" && c.User != "":
		return nil, errors.New("the schema registry takes either a token, or a user and a password")
	}
	c.URL = strings.TrimRight(c.URL, "/")
	schemas, err := lru.New[any, *avroread.Schema](CachedSchemas)
	if err != nil {
		return nil, err
	}
	misses, err := newMisses(cmp.Or(c.Lag, defaultLag))
	return &Client{config: c, schemas: schemas, misses: misses, http: &http.Client{
		Timeout: requestTimeout,
		// Requests are rare, so no connection stays open.
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: c.TLS, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, err
}

// Schema returns the schema with an id. An error other than *Error means that the id has no usable Avro schema.
// It waits a while for a schema that the registry lacks.
func (c *Client) Schema(ctx context.Context, id uint32) (*avroread.Schema, error) {
	return c.await(ctx, id, fmt.Sprintf("/schemas/ids/%d", id))
}

// SchemaByGUID is Schema for the identifier that is the same in all registries.
func (c *Client) SchemaByGUID(ctx context.Context, guid uuid.UUID) (*avroread.Schema, error) {
	return c.await(ctx, guid, guidsPath+guid.String())
}

func (c *Client) await(ctx context.Context, id any, path string) (*avroread.Schema, error) {
	if s, ok := c.schemas.Get(id); ok {
		return s, nil
	}
	deadline, err := c.misses.check(id, time.Now())
	if err != nil {
		return nil, err
	}
	for {
		asked := time.Now()
		s, err := c.fetch(ctx, id, path)
		if err == nil || sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
			return s, err
		}
		if !asked.Before(deadline) {
			c.misses.add(id, err, time.Now())
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, &Error{Temporary: true, cause: ctx.Err()}
		case <-time.After(min(pollInterval, time.Until(deadline))):
		}
	}
}

func (c *Client) fetch(ctx context.Context, id any, path string) (*avroread.Schema, error) {
	r := &resolution{client: c, seen: map[string]bool{}}
	if err := r.add(ctx, path); err != nil {
		return nil, err
	}
	s, err := avroread.ParseSchema(r.texts...)
	if err != nil {
		return nil, fmt.Errorf("a message with the schema id %v cannot be read: %w", id, err)
	}
	c.schemas.Add(id, s)
	return s, nil
}

// resolution collects the text of a schema, after the texts of those that it refers to.
type resolution struct {
	client *Client
	seen   map[string]bool
	texts  []string
	bytes  int
}

func (r *resolution) add(ctx context.Context, path string) error {
	if r.seen[path] {
		return nil
	}
	r.seen[path] = true
	a, err := r.client.get(ctx, path)
	if err != nil {
		return err
	}
	if a.SchemaType != "" && a.SchemaType != "AVRO" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "the registry's %s has the type %.20q, and not Avro", path, a.SchemaType)
	}
	r.bytes += len(a.Schema)
	if r.bytes > maxSchemaBytes || len(r.seen) > maxReferences {
		return errTooLarge
	}
	for _, ref := range a.References {
		// Old records may need a version that was soft-deleted.
		if err := r.add(ctx, fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(ref.Subject), ref.Version)); err != nil {
			return err
		}
	}
	r.texts = append(r.texts, a.Schema)
	return nil
}

var errTooLarge = sqlstate.New(sqlstate.ProgramLimitExceeded, "the Avro schema has more than %d MiB or %d references", maxSchemaBytes>>20, maxReferences)

// answer is the body of a response.
type answer struct {
	Schema, SchemaType string
	References         []struct {
		Subject string
		Version int
	}
	ErrorCode int `json:"error_code"`
}

func (c *Client) get(ctx context.Context, path string) (*answer, error) {
	status, body, err := c.request(ctx, path)
	if err != nil {
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return nil, &Error{Temporary: !untrusted && !errors.Is(err, http.ErrSchemeMismatch), cause: err}
	}
	var a answer
	valid := json.Unmarshal(body, &a) == nil
	failure, advice := &Error{}, "check that the URL is that of a schema registry"
	switch {
	case status == http.StatusOK && valid && a.Schema != "":
		return &a, nil
	case status == http.StatusNotFound && a.ErrorCode >= firstNotFound && a.ErrorCode <= lastNotFound:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "the schema registry has no %s", path).WithHint("Check that the producer uses this registry.")
	case strings.HasPrefix(path, guidsPath) && slices.Contains(unknownRoute, status): // Any bad record can start like a GUID.
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the schema registry does not serve %s", path).WithHint("Check that the producer uses this registry.")
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		advice = "check the credentials, and their right to read schemas"
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout:
		failure.Temporary, advice = true, "it is unavailable"
	case len(body) > maxSchemaBytes:
		advice = fmt.Sprintf("the answer has more than %d MiB", maxSchemaBytes>>20)
	}
	failure.cause = fmt.Errorf("%s%s returned no schema (%d %s): %s", c.config.URL, path, status, http.StatusText(status), advice)
	return nil, failure
}

func (c *Client) request(ctx context.Context, path string) (status int, body []byte, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.config.URL+path, nil)
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	if c.config.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.config.Token)
	} else if c.config.User != "" {
		request.SetBasicAuth(c.config.User, c.config.Password)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, nil, err
	}
	body, err = io.ReadAll(io.LimitReader(response.Body, maxSchemaBytes+1))
	return response.StatusCode, body, errors.Join(err, response.Body.Close())
}
