package store

import (
	"context"
	"io"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// OpenWhole returns the content and the size of a file's current version. For an object, it saves the request of Stat.
func (s *Store) OpenWhole(ctx context.Context, name string) (_ io.ReadCloser, size int64, _ error) {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return nil, 0, err
	}
	if b, ok := r.backend.(*bucket); ok {
		body, err := b.blobs.NewReader(ctx, b.key(url), nil)
		if err != nil {
			return nil, 0, s3Error(ctx, "read", url, err)
		}
		var out s3.GetObjectOutput
		if body.As(&out) && out.ContentLength != nil {
			e := Entry{URL: url, Size: body.Size(), Version: version(aws.ToString(out.ETag))}
			return &download{ctx: ctx, bucket: b, entry: e, end: e.Size, body: body}, e.Size, nil
		}
		body.Close() // A proxy has removed the length.
	}
	e, err := s.Stat(ctx, url)
	if err != nil {
		return nil, 0, err
	}
	content, err := r.open(ctx, e, 0, e.Size)
	return content, e.Size, err
}
