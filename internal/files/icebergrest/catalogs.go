// Package icebergrest finds, lists and commits to Iceberg tables in the REST catalogs that an operator has configured.
//
// A catalog supplies a table's metadata, and may vend credentials for its files. Files are read through the server's own store,
// so that its roots and endpoints apply.
package icebergrest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"skein/internal/files/iceberg"
	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// Config describes a catalog.
type Config struct {
	// Name is the first part of the names of its tables.
	Name      string `yaml:"name"`
	URI       string `yaml:"uri"`
	Warehouse string `yaml:"warehouse"`
	SigV4     *SigV4 `yaml:"sigv4"`
	// Location is the folder beneath which new tables are placed, or "" to leave that to the catalog.
	Location string `yaml:"location"`
	// StageCreate is false for a catalog that cannot create a table with its first commit.
	StageCreate *bool `yaml:"stage_create"`
	// VendedCredentials is false if the catalog's storage keys are neither asked for nor used.
	VendedCredentials *bool `yaml:"vended_credentials"`
	// Token is a bearer token. The other fields below are for OAuth2's client credentials.
	Token        string `yaml:"token"`
	ClientID     string `yaml:"client_id"`
	ClientSecret string `yaml:"client_secret"`
	OAuth2URI    string `yaml:"oauth2_uri"` // "" for the catalog's own endpoint
	Scope        string `yaml:"scope"`      // "" for "catalog"
}

const (
	scheme = "iceberg://"
	// timeout bounds a request with its answer.
	timeout = 30 * time.Second
)

var catalogName = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)

var locationForm = regexp.MustCompile(`^(/|file:/|(s3[an]?|gs)://[\w.-]+(/|$))`)

// validate quotes no value, because a misplaced one may be a secret.
func (c *Config) validate() error {
	valid := func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && !strings.ContainsAny(text, "?#")
	}
	switch {
	case !catalogName.MatchString(c.Name):
		return errors.New("name must consist of lower-case letters, digits and underscores")
	case c.Name == "skein":
		return errors.New("the name skein belongs to the database")
	case !valid(c.URI) || c.OAuth2URI != "" && !valid(c.OAuth2URI):
		return errors.New("uri and oauth2_uri must have the form https://host[:port][/path], without credentials or query")
	case c.Location != "" && !locationForm.MatchString(c.Location):
		return errors.New("location must be an absolute path or a URL such as s3://bucket/prefix, without credentials")
	case c.ClientSecret == "" && c.ClientID+c.OAuth2URI+c.Scope != "":
		return errors.New("client_id, oauth2_uri and scope need client_secret")
	case c.Token != "" && c.ClientSecret != "" || c.SigV4 != nil && c.Token+c.ClientSecret != "":
		return errors.New("give only one of token, client_secret and sigv4")
	case c.SigV4 != nil:
		return c.SigV4.validate()
	}
	return nil
}

// Catalogs are the catalogs of a server. They are safe for concurrent use. Open and Target accept nil for none.
type Catalogs struct {
	byName map[string]*client
	http   *http.Client
}

// New checks the configuration. It contacts no catalog.
func New(configs []Config) (*Catalogs, error) {
	c := &Catalogs{byName: map[string]*client{}, http: &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: timeout, MaxIdleConnsPerHost: parallelRequests},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	for i, config := range configs {
		err := config.validate()
		if err == nil && c.byName[config.Name] != nil {
			err = errors.New("an earlier entry has the same name")
		}
		if err != nil {
			return nil, fmt.Errorf("iceberg_catalogs: entry %d: %w", i+1, err)
		}
		config.URI = strings.TrimSuffix(config.URI, "/") + "/v1/"
		config.OAuth2URI, config.Scope = cmp.Or(config.OAuth2URI, config.URI+"oauth/tokens"), cmp.Or(config.Scope, "catalog")
		c.byName[config.Name] = &client{Config: config, http: c.http, after: time.After}
		if config.SigV4 != nil {
			c.byName[config.Name].identity = config.SigV4.identity()
		}
	}
	return c, nil
}

// Close closes the idle connections.
func (c *Catalogs) Close() { c.http.CloseIdleConnections() }

// Open is the lake.Opener for iceberg://catalog/namespace/table. It leaves other paths to
// iceberg.Open. It fails with InvalidCatalogName if no catalog has the name.
func (c *Catalogs) Open(ctx context.Context, s *store.Store, r lake.Request) (*lake.Table, error) {
	if !strings.HasPrefix(r.Path, scheme) {
		return iceberg.Open(ctx, s, r)
	}
	t, err := c.table(r.Path)
	if err != nil {
		return nil, err
	}
	metadata, err := t.Load(ctx)
	if err != nil {
		return nil, err
	}
	found, err := iceberg.FromMetadata(ctx, s, t.String(), metadata, r)
	if err != nil {
		return nil, err
	}
	found.Credentials = t.creds
	return found, nil
}

// Target returns the table that COPY TO writes for a path, which ends in a slash.
func (c *Catalogs) Target(path string) (iceberg.Target, error) {
	if !strings.HasPrefix(path, scheme) {
		return iceberg.Target{Folder: path}, nil
	}
	t, err := c.table(strings.TrimSuffix(path, "/"))
	return iceberg.Target{Catalog: t}, err
}

func (c *Catalogs) table(path string) (*table, error) {
	parts := strings.Split(strings.TrimPrefix(path, scheme), "/")
	if c == nil || c.byName[parts[0]] == nil {
		return nil, sqlstate.New(sqlstate.InvalidCatalogName, "the Iceberg catalog %q does not exist", parts[0]).
			WithHint("The gateway's setting iceberg_catalogs lists the catalogs.")
	}
	for i, part := range parts {
		name, err := url.PathUnescape(part)
		parts[i] = name
		if err != nil || len(parts) < 3 || !validName(name) {
			return nil, sqlstate.New(sqlstate.InvalidName, "%s does not name a table of an Iceberg catalog", path).
				WithHint("Write iceberg://catalog/namespace/table. No name may be empty or have a slash.")
		}
	}
	t := &table{catalog: c.byName[parts[0]], namespace: parts[1 : len(parts)-1], name: parts[len(parts)-1]}
	if wanted := t.catalog.VendedCredentials; wanted == nil || *wanted {
		t.creds = store.NewVendedCredentials(scheme+strings.Join(parts, "/"), func(ctx context.Context) {
			_, _ = t.Load(ctx) // The old keys are used until they expire, which the store then reports.
		})
	}
	return t, nil
}

// validName refuses a name that a server or a proxy could take for another endpoint.
func validName(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.ContainsAny(name, "/\\\x1f")
}
