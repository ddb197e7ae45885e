package store

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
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
		if stack.ID() == "PutObject" || stack.ID() == "UploadPart" {
			if err := c.chooseHashes(stack, bucket); err != nil {
				return err
			}
		}
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("skein", c.adjustInput), middleware.Before)
	}
}

// chooseHashes decides which hashes of its data an upload's request has.
func (c S3) chooseHashes(stack *middleware.Stack, bucket string) error {
	switch {
	case c.skipsHashes != nil && c.skipsHashes.Load():
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("SkipHashes", c.skipHashes), middleware.After)
	case strings.HasSuffix(bucket, "--x-s3"): // Only AWS's directory buckets refuse Content-MD5.
		return nil
	}
	return smithyhttp.AddContentChecksumMiddleware(stack) // A bucket with Object Lock needs a checksum.
}

func (c S3) skipHashes(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
	out, metadata, err := next.HandleInitialize(v4.SetPayloadHash(ctx, "UNSIGNED-PAYLOAD"), in)
	if statusOf(err) == http.StatusBadRequest {
		c.skipsHashes.Store(false)
	}
	return out, metadata, err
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
