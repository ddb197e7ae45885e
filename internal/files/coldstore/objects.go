package coldstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"skein/internal/files/store"
)

// objects is the backend of an object store. Uploads have their own connections, so they take none from reads.
type objects struct{ files, uploads *store.Store }

func openObjects(c Config) (*Bucket, error) {
	_, rest, _ := strings.Cut(c.Location, "://")
	if strings.ContainsAny(rest, "*@:?") || strings.Contains(rest, "//") { // The text may hold a password.
		return nil, errors.New("bucket may have only the name of a bucket and a prefix, as in s3://bucket/prefix; credentials and the endpoint come from the s3_ settings")
	}
	prefix := strings.TrimSuffix(c.Location, "/") + "/"
	open := func(settings store.S3) (*store.Store, error) {
		config := store.Config{S3: settings, Personal: c.Personal}
		if !c.Personal {
			config.Roots = []string{prefix}
		}
		s, err := store.New(config)
		if refused, ok := errors.AsType[*store.RootError](err); ok {
			err = refused.Err
		} else if err == nil {
			_, err = s.Resolve(prefix) // A personal store checks its settings at the first use.
		}
		if err != nil {
			return nil, fmt.Errorf("bucket: %w", err)
		}
		return s, nil
	}
	files, err := open(c.S3)
	if err != nil {
		return nil, err
	}
	uploads, err := open(c.S3.WithoutPayloadHashes())
	if err != nil {
		return nil, err
	}
	return &Bucket{prefix: prefix, files: files, backend: objects{files, uploads}}, nil
}

func (o objects) check() error { return nil } // Each request says so itself.

func (o objects) close() { o.uploads.Close() }

func (o objects) readAt(ctx context.Context, url string, p []byte, offset int64) error {
	switch err := o.files.ReadObjectAt(ctx, url, p, offset); {
	case errors.Is(err, store.ErrNoSuchKey):
		return missing(url)
	case errors.Is(err, store.ErrShortObject):
		return tooShort(url, offset+int64(len(p)))
	default:
		return outage(err)
	}
}

func (o objects) read(ctx context.Context, url string) ([]byte, error) {
	content, _, err := o.files.OpenWhole(ctx, url)
	if errors.Is(err, store.ErrNoSuchKey) {
		return nil, missing(url)
	} else if err != nil {
		return nil, outage(err)
	}
	defer content.Close()
	data, err := io.ReadAll(content)
	return data, outage(err)
}

func (o objects) create(ctx context.Context, url string) (Upload, error) {
	upload, err := o.uploads.Create(ctx, url)
	if err != nil {
		return nil, outage(err)
	}
	return objectUpload{upload}, nil
}

type objectUpload struct{ store.Upload }

func (u objectUpload) Write(p []byte) (int, error) {
	n, err := u.Upload.Write(p)
	return n, outage(err)
}

func (u objectUpload) Commit() error { return outage(u.Upload.Commit()) }

func (o objects) remove(ctx context.Context, url string) error {
	return outage(o.files.DeleteObject(ctx, url))
}
