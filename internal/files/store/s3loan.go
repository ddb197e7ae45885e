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

// borrowing is one call of the SDK, which a Loan may have a key for.
type borrowing struct {
	bucket, region string
	key            *LentKey // nil if there is none
	lent           bool     // The current attempt uses key.
}

// useLoans lets a bucket's client use the Loan of each call's context. So new keys need no new client.
func useLoans(bucketURL, region string) func(*middleware.Stack) error {
	return func(stack *middleware.Stack) error {
		b := &borrowing{bucket: bucketURL, region: region}
		return errors.Join(
			stack.Initialize.Add(middleware.InitializeMiddlewareFunc("FindLentKey", b.findKey), middleware.Before),
			stack.Finalize.Add(middleware.FinalizeMiddlewareFunc("TryKeys", b.tryKeys), middleware.Before),
			b.replace(stack, "GetIdentity", func(context.Context, *http.Request) error { return nil }),
			b.replace(stack, "Signing", b.sign))
	}
}

func (b *borrowing) findKey(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
	if loan := LoanOf(ctx); loan != nil {
		b.key = loan.keyFor(ctx, b.bucket+aws.ToString(objectOf(in.Parameters)))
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

// tryKeys sends a request with the lent key and with the root's own, until the store accepts one.
// A table may have files that its catalog's keys do not cover.
func (b *borrowing) tryKeys(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (out middleware.FinalizeOutput, m middleware.Metadata, err error) {
	if b.key == nil {
		return next.HandleFinalize(ctx, in)
	}
	loan, request := LoanOf(ctx), in.Request.(*smithyhttp.Request)
	if loan.withheld.Load() {
		if out, m, err = next.HandleFinalize(ctx, in); refusal(err) != "" {
			err = sqlstate.New(sqlstate.ObjectNotInState, "the server's own key has failed (%s), and the keys of a catalog are not used while the cluster's upgrade is not finalized", refusal(err)).
				WithHint("Run skein admin upgrade finalize.")
		}
		return out, m, err
	}
	reasons, ownFirst := map[bool]string{}, loan.ownFirst.Load()
	for _, b.lent = range []bool{!ownFirst, ownFirst} {
		in.Request = request.Clone()
		if out, m, err = next.HandleFinalize(ctx, in); err == nil {
			loan.ownFirst.Store(!b.lent)
		}
		if reasons[b.lent] = refusal(err); reasons[b.lent] == "" || request.RewindStream() != nil {
			return out, m, err
		}
	}
	if at := b.key.Expires; !at.IsZero() && time.Now().After(at) {
		return out, m, sqlstate.New(sqlstate.InsufficientPrivilege, "the key that the catalog has lent for %s expired at %s", loan.table, at.UTC().Format(time.RFC3339)).
			WithHint("Run the statement again, or let the catalog lend keys that outlast it.")
	}
	return out, m, sqlstate.New(sqlstate.InsufficientPrivilege, "the object store accepts neither the key that the catalog has lent for %s (%s) nor the server's own (%s)", loan.table, reasons[true], reasons[false]).
		WithHint("Check Skein's rights in the catalog, and that the root has the endpoint and the region of the catalog's store.")
}

// refusal describes a failure that another key may mend, and returns "" for any other.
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

// replace runs instead in place of a step of the SDK, in the attempts with the lent key.
func (b *borrowing) replace(stack *middleware.Stack, id string, instead func(context.Context, *http.Request) error) (err error) {
	var usual middleware.FinalizeMiddleware
	usual, err = stack.Finalize.Swap(id, middleware.FinalizeMiddlewareFunc(id, func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (middleware.FinalizeOutput, middleware.Metadata, error) {
		if !b.lent {
			return usual.HandleFinalize(ctx, in, next)
		}
		if err := instead(ctx, in.Request.(*smithyhttp.Request).Request); err != nil {
			return middleware.FinalizeOutput{}, middleware.Metadata{}, err
		}
		return next.HandleFinalize(ctx, in)
	}))
	return err
}

func (b *borrowing) sign(ctx context.Context, r *http.Request) error {
	if b.key.ID == "" {
		authorizeForGoogle(r.Header, b.key.Token)
		return nil
	}
	// A signer remembers a secret by its key's id, which a catalog may lend again with another secret.
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	key := aws.Credentials{AccessKeyID: b.key.ID, SecretAccessKey: b.key.Secret, SessionToken: b.key.Token}
	return signer.SignHTTP(ctx, key, r, v4.GetPayloadHash(ctx), "s3", b.region, time.Now())
}
