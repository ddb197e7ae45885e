package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"skein/sqlstate"
)

// vendedCall is one call of the SDK, for which the vended credentials may have a key.
type vendedCall struct {
	bucket, region string
	key            *VendedKey // nil if there is none
	vended         bool       // The current attempt uses key.
}

// useVendedCredentials makes a bucket's client use the credentials in each call's context, so that new keys need no new client.
func useVendedCredentials(bucketURL, region string) func(*middleware.Stack) error {
	return func(stack *middleware.Stack) error {
		c := &vendedCall{bucket: bucketURL, region: region}
		return errors.Join(
			stack.Initialize.Add(middleware.InitializeMiddlewareFunc("FindVendedKey", c.findKey), middleware.Before),
			stack.Finalize.Add(middleware.FinalizeMiddlewareFunc("TryKeys", c.tryKeys), middleware.Before),
			c.replace(stack, "GetIdentity", func(context.Context, *http.Request) error { return nil }),
			c.replace(stack, "Signing", c.sign))
	}
}

func (c *vendedCall) findKey(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
	if creds := vendedCredentialsOf(ctx); creds != nil {
		c.key = creds.keyFor(ctx, c.bucket+aws.ToString(objectOf(in.Parameters)))
	}
	return next.HandleInitialize(ctx, in)
}

// objectOf returns the object or the prefix that a call is about.
func objectOf(input any) *string {
	switch p := input.(type) {
	case *s3.HeadObjectInput:
		return p.Key
	case *s3.GetObjectInput:
		return p.Key
	case *s3.ListObjectsV2Input:
		return p.Prefix
	case *s3.PutObjectInput:
		return p.Key
	case *s3.CopyObjectInput:
		return p.Key
	case *s3.DeleteObjectInput:
		return p.Key
	case *s3.CreateMultipartUploadInput:
		return p.Key
	case *s3.UploadPartInput:
		return p.Key
	case *s3.CompleteMultipartUploadInput:
		return p.Key
	case *s3.AbortMultipartUploadInput:
		return p.Key
	}
	return nil
}

// tryKeys sends a request with the vended key and with the root's own, until the store accepts one.
// A table may have files that its catalog's keys do not cover.
func (c *vendedCall) tryKeys(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (out middleware.FinalizeOutput, m middleware.Metadata, err error) {
	if c.key == nil {
		return next.HandleFinalize(ctx, in)
	}
	creds, request := vendedCredentialsOf(ctx), in.Request.(*smithyhttp.Request)
	reasons, ownFirst := map[bool]string{}, creds.ownFirst.Load()
	for _, c.vended = range []bool{!ownFirst, ownFirst} {
		in.Request = request.Clone()
		if out, m, err = next.HandleFinalize(ctx, in); err == nil {
			creds.ownFirst.Store(!c.vended)
		}
		reasons[c.vended] = refusal(err)
		if reasons[c.vended] == "" || request.RewindStream() != nil {
			return out, m, err
		}
	}
	if at := c.key.Expires; !at.IsZero() && time.Now().After(at) {
		return out, m, sqlstate.New(sqlstate.InsufficientPrivilege, "the credentials that the catalog vended for %s expired at %s", creds.table, at.UTC().Format(time.RFC3339)).
			WithHint("Run the statement again, or configure the catalog to vend credentials that outlast it.")
	}
	return out, m, sqlstate.New(sqlstate.InsufficientPrivilege, "the object store accepts neither the credentials that the catalog vended for %s (%s) nor the server's own (%s)", creds.table, reasons[true], reasons[false]).
		WithHint("Check Skein's rights in the catalog, and that the root has the endpoint and the region of the catalog's store.")
}

// refusal describes a failure that another key may avoid, and returns "" for any other.
func refusal(err error) string {
	if none, ok := errors.AsType[credentialsError](err); ok {
		return none.Error()
	}
	if answer, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		switch status := answer.HTTPStatusCode(); status {
		case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden: // An expired token gives 400.
			if api, ok := errors.AsType[smithy.APIError](err); ok && status == http.StatusBadRequest { // So do many other faults.
				return "status 400, " + api.ErrorCode()
			}
			return fmt.Sprintf("status %d", status)
		}
	}
	return ""
}

// replace runs instead in place of a step of the SDK, in the attempts with the vended key.
func (c *vendedCall) replace(stack *middleware.Stack, id string, instead func(context.Context, *http.Request) error) (err error) {
	var usual middleware.FinalizeMiddleware
	usual, err = stack.Finalize.Swap(id, middleware.FinalizeMiddlewareFunc(id, func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (middleware.FinalizeOutput, middleware.Metadata, error) {
		if !c.vended {
			return usual.HandleFinalize(ctx, in, next)
		}
		if err := instead(ctx, in.Request.(*smithyhttp.Request).Request); err != nil {
			return middleware.FinalizeOutput{}, middleware.Metadata{}, err
		}
		return next.HandleFinalize(ctx, in)
	}))
	return err
}

func (c *vendedCall) sign(ctx context.Context, r *http.Request) error {
	if c.key.ID == "" {
		authorizeForGoogle(r.Header, c.key.Token)
		return nil
	}
	// A signer caches a secret by its key's id, which a catalog may vend again with another secret.
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	key := aws.Credentials{AccessKeyID: c.key.ID, SecretAccessKey: c.key.Secret, SessionToken: c.key.Token}
	return signer.SignHTTP(ctx, key, r, v4.GetPayloadHash(ctx), "s3", c.region, time.Now())
}
