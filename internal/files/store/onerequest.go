package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"skein/sqlstate"
)

// ErrShortObject says that an object ends before the requested range does.
var ErrShortObject = errors.New("the object is shorter than expected")

// object returns what a call of the SDK needs to address an object.
func (s *Store) object(name string) (client *s3.Client, bucketName, key *string, _ error) {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return nil, nil, nil, err
	}
	b, ok := r.backend.(*bucket)
	if !ok || !b.blobs.As(&client) {
		return nil, nil, nil, sqlstate.New(sqlstate.InternalError, "%s is not in an object store", url)
	}
	return client, new(b.url[len(s3Scheme) : len(b.url)-1]), new(b.key(url)), nil
}

// ReadObjectAt fills p from an object that never changes. It sends one request, and leaves retries to the caller.
// The error wraps ErrNoSuchKey or ErrShortObject only if the store has said so.
func (s *Store) ReadObjectAt(ctx context.Context, url string, p []byte, offset int64) error {
	client, bucketName, key, err := s.object(url)
	if err != nil || len(p) == 0 {
		return err
	}
	last := offset + int64(len(p)) - 1
	out, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucketName, Key: key, Range: new(fmt.Sprintf("bytes=%d-%d", offset, last))},
		func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	short := func() error {
		return sqlstate.New(sqlstate.IOError, "cannot read %s up to byte %d: %w", url, last, ErrShortObject)
	}
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		return short()
	} else if err != nil {
		return s3Error(ctx, "read", url, err)
	}
	defer out.Body.Close()
	switch from, to, size := sentRange(out); {
	case size >= 0 && size <= last:
		return short()
	case from != offset || to != last:
		return sqlstate.New(sqlstate.IOError, "cannot read %s: the object store does not return the requested range", url).
			WithHint("Check that the store, and each proxy before it, obeys the header Range.")
	}
	if n, err := io.ReadFull(out.Body, p); err != nil {
		return s3Error(ctx, "read", url, fmt.Errorf("the transfer broke off after %d of %d bytes: %v", n, len(p), rootCause(err)))
	}
	_, _ = out.Body.Read(make([]byte, 1)) // A connection is reused only after the end of its answer, which may come in chunks.
	return nil
}

// sentRange returns the first and the last byte of an answer, and the object's size. Each is -1 if it is unknown.
func sentRange(out *s3.GetObjectOutput) (from, to, size int64) {
	from, to, size = -1, -1, -1
	switch {
	case out.ContentRange != nil:
		_, _ = fmt.Sscanf(*out.ContentRange, "bytes %d-%d/%d", &from, &to, &size) // The size may be "*".
	case out.ContentLength != nil && out.ETag != nil: // The whole object. An answer without an ETag may be a proxy's own page.
		return 0, *out.ContentLength - 1, *out.ContentLength
	}
	return from, to, size
}

// DeleteObject is Remove for an object. It needs one request in place of two, and fails if the bucket is missing.
func (s *Store) DeleteObject(ctx context.Context, url string) error {
	client, bucketName, key, err := s.object(url)
	if err != nil {
		return err
	}
	_, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucketName, Key: key})
	if err = s3Error(ctx, "remove", url, err); errors.Is(err, ErrNoSuchKey) { // S3 answers 204, but Google does not.
		return nil
	}
	return err
}

// statusOf returns the HTTP status of a failed request, or 0.
func statusOf(err error) int {
	var response interface{ HTTPStatusCode() int }
	if !errors.As(err, &response) {
		return 0
	}
	return response.HTTPStatusCode()
}
