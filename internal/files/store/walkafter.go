package store

import (
	"context"
	"io"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"gocloud.dev/blob"
)

// WalkAfter is Walk for the files directly in a folder. It may leave out those whose names do
// not sort after a name, which saves an object store the requests for them.
func (s *Store) WalkAfter(ctx context.Context, folder, after string, visit func(Entry) error) error {
	url, r, err := s.resolve(folder)
	if err != nil {
		return err
	}
	b, ok := r.backend.(*bucket)
	if !ok || after == "" {
		return s.Walk(ctx, folder, "*", visit)
	}
	prefix := b.key(asFolder(url))
	objects := b.blobs.List(&blob.ListOptions{Prefix: prefix, Delimiter: "/", BeforeList: func(as func(any) bool) error {
		var in *s3.ListObjectsV2Input
		if as(&in) && in.ContinuationToken == nil {
			in.StartAfter = aws.String(prefix + after)
		}
		return nil
	}})
	for {
		next, err := objects.Next(ctx)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return s3Error(ctx, "list", url, err)
		}
		var o types.Object
		if next.IsDir || !next.As(&o) {
			continue
		}
		if name, ok := strings.CutPrefix(aws.ToString(o.Key), prefix); ok && name != "" && !strings.Contains(name, "/") {
			if err := visit(objectEntry(b.url+prefix+name, next.Size, aws.ToString(o.ETag), next.ModTime.UnixMilli())); err != nil {
				return err
			}
		}
	}
}
