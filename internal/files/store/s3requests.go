package store

import (
	"context"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// adjustRequests makes the SDK's requests to a bucket suit all stores.
func (c S3) adjustRequests(bucket string) func(*middleware.Stack) error {
	return func(stack *middleware.Stack) error {
		// Google Cloud Storage changes Accept-Encoding before it checks the signature. The header is therefore set last.
		if setEncoding, err := stack.Finalize.Remove("DisableAcceptEncodingGzip"); err == nil {
			if err := stack.Finalize.Add(setEncoding, middleware.After); err != nil {
				return err
			}
		}
		// A bucket with Object Lock needs a checksum. Only AWS's directory buckets refuse Content-MD5.
		if (stack.ID() == "PutObject" || stack.ID() == "UploadPart") && !strings.HasSuffix(bucket, "--x-s3") {
			if err := smithyhttp.AddContentChecksumMiddleware(stack); err != nil {
				return err
			}
		}
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("skein", c.adjustInput), middleware.Before)
	}
}

// adjustInput works around three behaviours of the client libraries. The uploader asks for trailing checksums, which
// many S3-compatible stores reject. It aborts a cancelled multipart upload with the cancelled context, which would
// leave the parts in the bucket. The source of a copy is encoded as a query, whose + some stores do not read as a
// space.
func (c S3) adjustInput(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
	detach := false
	switch p := in.Parameters.(type) {
	case *s3.PutObjectInput:
		p.ChecksumAlgorithm = ""
	case *s3.UploadPartInput:
		p.ChecksumAlgorithm = ""
	case *s3.CreateMultipartUploadInput:
		p.ChecksumAlgorithm, detach = "", true // an abort needs the upload id in the response
	case *s3.AbortMultipartUploadInput:
		detach = true
	case *s3.CopyObjectInput:
		*p.CopySource = queryToPath.Replace(*p.CopySource)
	}
	if detach {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), c.timeout())
		defer cancel()
	}
	return next.HandleInitialize(ctx, in)
}

var queryToPath = strings.NewReplacer("+", url.PathEscape(" "), "%2F", "/")
