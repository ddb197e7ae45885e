package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"gocloud.dev/blob"

	"skein/sqlstate"
)

// An upload holds about 40 MiB. S3 allows 10,000 parts, so an object may have 78 GiB.
const (
	partBytes     = 8 << 20
	partsInFlight = 2
)

// bucket is the backend of an S3 root.
type bucket struct {
	blobs *blob.Bucket
	url   string // s3://name/ or gs://name/
	pause func(attempt int) time.Duration
}

func (b *bucket) key(url string) string { return url[len(b.url):] }

// version is an ETag without the quotes, which some stores omit in listings.
func version(etag string) string { return strings.Trim(etag, `"`) }

func (b *bucket) stat(ctx context.Context, url string) (Entry, bool, error) {
	a, err := b.blobs.Attributes(ctx, b.key(url))
	if err != nil {
		return Entry{}, false, s3Error(ctx, "read", url, err)
	}
	return objectEntry(url, a.Size, a.ETag, a.ModTime.UnixMilli()), false, nil
}

func (b *bucket) list(ctx context.Context, l *listing) error {
	options := blob.ListOptions{Prefix: b.key(l.folder) + l.prefix()}
	if l.flat() {
		options.Delimiter = "/"
	}
	for objects := b.blobs.List(&options); ; {
		next, err := objects.Next(ctx)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return s3Error(ctx, "list", b.url+options.Prefix, err)
		}
		var o types.Object // has the key as it is stored, and the ETag
		if next.IsDir || !next.As(&o) {
			continue
		}
		// A key that ends in a slash is a console's placeholder for a folder.
		url := b.url + aws.ToString(o.Key)
		name, ok := strings.CutPrefix(url, l.folder)
		if l.observe(name); ok && !strings.HasSuffix(url, "/") && l.selects(name) {
			if err := l.add(objectEntry(url, next.Size, aws.ToString(o.ETag), next.ModTime.UnixMilli())); err != nil {
				return err
			}
		}
	}
}

func (b *bucket) open(ctx context.Context, e Entry, offset, length int64) (io.ReadCloser, error) {
	d := &download{ctx: ctx, bucket: b, entry: e, offset: offset, end: offset + length}
	if length > 0 {
		if err := d.request(); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// download reads a range of an object. It resumes a transfer that breaks off or stalls.
type download struct {
	ctx         context.Context
	bucket      *bucket
	entry       Entry
	offset, end int64
	body        *blob.Reader // nil after a failure
	failures    int          // since the last byte arrived
	err         error
}

// request asks for the rest of the range. It checks the answer itself instead of sending
// If-Match, which not every store honours.
func (d *download) request() error {
	url := d.entry.URL
	body, err := d.bucket.blobs.NewRangeReader(d.ctx, d.bucket.key(url), d.offset, d.end-d.offset, nil)
	if err != nil {
		return s3Error(d.ctx, "read", url, err)
	}
	var out s3.GetObjectOutput
	body.As(&out)
	whole := out.ContentRange == nil && d.offset == 0
	switch {
	case d.entry.Version != "" && version(aws.ToString(out.ETag)) != d.entry.Version, body.Size() != d.entry.Size:
		err = changed(url)
	case !whole && !strings.HasPrefix(aws.ToString(out.ContentRange), fmt.Sprintf("bytes %d-", d.offset)):
		err = sqlstate.New(sqlstate.IOError, "cannot read %s: the object store does not return the requested range", url)
	default:
		d.body = body
		return nil
	}
	body.Close()
	return err
}

func (d *download) Read(p []byte) (int, error) {
	if d.offset == d.end {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), d.end-d.offset)]
	for d.err == nil {
		n, err := d.body.Read(p)
		if n > 0 || err == nil { // an error recurs in the next call
			d.offset += int64(n)
			d.failures = 0
			return n, nil
		}
		d.err = d.resume(err)
	}
	return 0, d.err
}

func (d *download) resume(cause error) error {
	d.Close()
	d.failures++
	if d.failures == attempts {
		return s3Error(d.ctx, "read", d.entry.URL, fmt.Errorf("the transfer broke off %d times at byte %d: %v", attempts, d.offset, rootCause(cause)))
	}
	select {
	case <-time.After(d.bucket.pause(d.failures - 1)):
		return d.request()
	case <-d.ctx.Done():
		return context.Cause(d.ctx)
	}
}

func (d *download) Close() error {
	if d.body != nil {
		d.body.Close()
	}
	d.body, d.err = nil, io.ErrClosedPipe
	return nil
}

func (b *bucket) create(ctx context.Context, url string) (Upload, error) {
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w, err := b.blobs.NewWriter(inner, b.key(url), &blob.WriterOptions{
		ContentType: "application/octet-stream", BufferSize: partBytes, MaxConcurrency: partsInFlight,
	})
	if err != nil {
		cancel()
		return nil, s3Error(ctx, "write", url, err)
	}
	return &s3Upload{ctx: ctx, cancel: cancel, detach: context.AfterFunc(ctx, cancel), url: url, writer: w}, nil
}

// s3Upload is one PUT, or a multipart upload from 16 MiB on.
type s3Upload struct {
	ctx    context.Context
	cancel context.CancelFunc
	detach func() bool // keeps the end of ctx from calling cancel
	url    string
	writer *blob.Writer
	err    error // of the first failed write
	done   bool
}

func (u *s3Upload) Write(p []byte) (n int, err error) {
	if u.err == nil {
		u.err = context.Cause(u.ctx)
	}
	if u.err == nil {
		n, err = u.writer.Write(p)
		u.err = s3Error(u.ctx, "write", u.url, err)
	}
	return n, u.err
}

// commitGrace is how long an upload's last request continues after a cancellation. The store could otherwise apply it
// after the caller has removed the file.
const commitGrace = 2 * time.Second

func (u *s3Upload) Commit() error {
	defer u.Abort()
	u.detach()
	if err := cmp.Or(u.err, context.Cause(u.ctx)); err != nil {
		return err
	}
	defer context.AfterFunc(u.ctx, func() { time.AfterFunc(commitGrace, u.cancel) })()
	u.done = true
	return s3Error(u.ctx, "write", u.url, u.writer.Close())
}

func (u *s3Upload) Abort() {
	u.detach()
	u.cancel()
	if !u.done {
		u.done = true
		u.writer.Close() // fails, and waits until the parts are discarded
	}
}

func (b *bucket) move(ctx context.Context, from, to string) error {
	if err := b.blobs.Copy(ctx, b.key(to), b.key(from), nil); err != nil {
		return s3Error(ctx, "write", to, err)
	}
	return ignoreMissing(b.remove(ctx, from))
}

func (b *bucket) remove(ctx context.Context, url string) error {
	return s3Error(ctx, "remove", url, b.blobs.Delete(ctx, b.key(url)))
}

// ErrCold says that an object exists, but is in a storage class such as Glacier, which serves no reads.
var ErrCold = errors.New("the object is in cold storage")

// ErrNoSuchKey says that the store has the bucket, but not the object. A status 404 alone may also come from a proxy.
var ErrNoSuchKey = errors.New("does not exist on the server")

// s3Error describes a failed request. It omits the endpoint and the store's own message,
// which may quote credentials.
func s3Error(ctx context.Context, verb, url string, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		return sqlstate.New(cause.Code, "cannot %s %s: %s", verb, url, cause.Message).WithHint("%s", cause.Hint)
	}
	if refused, ok := errors.AsType[credentialsError](err); ok {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot %s %s: %v", verb, url, refused).
			WithHint("Check the AWS variables, profile and role of the process.")
	}
	if statusOf(err) == 0 {
		return sqlstate.New(sqlstate.IOError, "cannot %s %s: %v", verb, url, rootCause(err)).
			WithHint("Check that the object store is running, and the server's setting s3_endpoint.")
	}
	status, code, reason := statusOf(err), "", rootCause(err).Error()
	var api smithy.APIError
	if errors.As(err, &api) {
		code = api.ErrorCode()
		reason = code
	}
	failure := sqlstate.New(sqlstate.IOError, "cannot %s %s: the object store answered with status %d (%s)", verb, url, status, reason)
	switch {
	case code == "InvalidObjectState":
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot %s %s: %w (%s)", verb, url, ErrCold, code).
			WithHint("Retrieve it first, for example with aws s3api restore-object.")
	case code == "NoSuchBucket":
		return failure.WithHint("Create the bucket, or correct the server's setting file_roots.")
	case status == http.StatusNotFound && verb != "write" && verb != "list":
		if code == "NoSuchKey" {
			return sqlstate.New(sqlstate.UndefinedFile, "%s %w", url, ErrNoSuchKey)
		}
		return missing(url)
	case status == http.StatusRequestedRangeNotSatisfiable:
		return changed(url)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		failure.Code = sqlstate.InsufficientPrivilege
		return failure.WithHint("Check the server's settings s3_access_key_id, s3_secret_access_key and s3_credentials, or the root's entry in s3_roots, and the bucket's policy.")
	case status == http.StatusTooManyRequests:
		return failure.WithHint("The store limits the rate of requests. Try again later, or run fewer statements at once.")
	case status/100 == 3 || status == http.StatusBadRequest:
		return failure.WithHint("Check the server's settings s3_region, s3_endpoint and s3_url_style.")
	}
	return failure
}

// rootCause strips the layers that name requests and addresses from an error.
func rootCause(err error) error {
	for {
		if dns, ok := err.(*net.DNSError); ok {
			return errors.New(dns.Err)
		}
		inner := errors.Unwrap(err)
		if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
			inner = joined.Unwrap()[0] // Package blob adds its error code after the cause.
		}
		if inner == nil {
			return err
		}
		err = inner
	}
}
