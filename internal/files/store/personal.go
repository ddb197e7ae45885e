package store

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/config"

	"skein/internal/base/lru"
	"skein/sqlstate"
)

// From returns the store as seen by a client whose current directory is dir, or "" if that is not known.
// Only a store with Config.Personal uses it.
func (s *Store) From(dir string) *Store {
	if s == nil || !s.personal || dir == "" {
		return s
	}
	from := *s
	from.directory = asFolder(path.Clean(dir))
	return &from
}

// absolute completes a relative path as the user's shell would.
func (s *Store) absolute(name string) (string, error) {
	if name == "~" || strings.HasPrefix(name, "~/") {
		if s.home == "" {
			return "", sqlstate.New(sqlstate.InvalidParameter, "the path %s starts with ~, but the variable HOME is not set", name)
		}
		return s.home + name[1:], nil
	}
	if s.directory == "" {
		return "", sqlstate.New(sqlstate.InvalidParameter, "the path %s is relative, but the client has not sent its current directory", name).
			WithHint("Use an absolute path, or change to a directory that exists.")
	}
	return s.directory + name, nil
}

// clean is path.Clean. Where every file is within reach, ".." after a symbolic link leads to the
// parent of the link's target, as it does for other programs.
func (s *Store) clean(name string) string {
	if at := strings.LastIndex(name+"/", "/../"); at >= 0 && s.buckets != nil {
		end := at + len("/..")
		if real, err := filepath.EvalSymlinks(name[:end]); err == nil { // A folder may be yet to be made.
			return path.Join(real, name[end:])
		}
	}
	return path.Clean(name)
}

// plainPrefix returns the length of the part of a resolved path in which glob characters are plain text.
// That is its root, and the folders that it shares with the client's current or home directory.
func (s *Store) plainPrefix(url string, r root) int {
	plain := len(r.prefix)
	for _, dir := range []string{s.directory, s.home} {
		for i := 0; i < min(len(url), len(dir)) && url[i] == dir[i]; i++ {
			if url[i] == '/' {
				plain = max(plain, i+1)
			}
		}
	}
	return plain
}

// nearest splits an absolute path at the deepest existing folder in it, whose links it resolves.
// Unlike a descent from the root, it needs no permission to list the folders on the way.
func (f *fileSystem) nearest(name string) (folder, rest string, _ error) {
	above := path.Clean(name)
	if info, err := os.Stat(above); err != nil || !info.IsDir() {
		above = path.Dir(above)
	}
	for {
		real, err := filepath.EvalSymlinks(above)
		if errors.Is(err, fs.ErrNotExist) && above != "/" {
			above = path.Dir(above)
			continue
		}
		if err != nil {
			return "", "", err
		}
		for at := real; at != "/"; at = path.Dir(at) {
			info, err := os.Stat(at)
			if err != nil {
				return "", "", err
			}
			if _, err := os.Lstat(path.Join(at, f.marker)); f.marker != "" && err == nil || f.isPrivate(info) {
				return "", "", errPrivate
			}
		}
		return asFolder(real), strings.TrimPrefix(name, asFolder(above)), nil
	}
}

const maxBuckets = 64

// anyBucket opens buckets on first use. It is safe for concurrent use.
type anyBucket struct {
	client   *http.Client
	settings func() S3
	roots    *lru.Cache[string, root]
}

func newAnyBucket(c S3) *anyBucket {
	return &anyBucket{client: c.httpClient(), settings: sync.OnceValue(c.withUserDefaults), roots: lru.New[string, root](maxBuckets, maxBuckets)}
}

func (a *anyBucket) root(bucket string) (root, error) {
	if r, ok := a.roots.Get(bucket); ok {
		return r, nil
	}
	settings := a.settings()
	if strings.HasPrefix(bucket, googleScheme) && !settings.servesGoogle() { // The user's key is for another store.
		settings = S3{Endpoint: googleEndpoint, Timeout: settings.Timeout}
	}
	r, err := settings.root(bucket, a.client)
	if err != nil {
		return root{}, sqlstate.New(sqlstate.InvalidParameter, "cannot use the bucket %q: %w", bucket, err)
	}
	a.roots.Put(bucket, r, 1)
	return r, nil
}

// withUserDefaults completes the settings with the user's AWS variables and profile. Requests are anonymous
// if those name no credentials. Only the explicit choice of the chain asks an instance metadata service.
func (c S3) withUserDefaults() S3 {
	c.noMetadata = c.Credentials != chainCredentials
	loaded, err := c.loadChain(context.Background()) // identity reports the error.
	if c.Credentials == "" && c.AccessKeyID == "" && (err != nil || slices.ContainsFunc(loaded.ConfigSources, namesCredentials)) {
		c.Credentials = chainCredentials
	}
	c.Endpoint = cmp.Or(c.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"))
	if c.Endpoint == "" && loaded.BaseEndpoint != nil {
		c.Endpoint = *loaded.BaseEndpoint
	}
	c.Region = cmp.Or(c.Region, loaded.Region, defaultRegion)
	return c
}

func namesCredentials(source any) bool {
	switch s := source.(type) {
	case config.EnvConfig:
		return s.Credentials.HasKeys() || s.WebIdentityTokenFilePath+s.ContainerCredentialsEndpoint+s.ContainerCredentialsRelativePath != ""
	case config.SharedConfig:
		return s.Credentials.HasKeys() || s.RoleARN+s.CredentialProcess+s.SSOAccountID != ""
	}
	return false
}
