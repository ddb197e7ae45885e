package store

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// retryer decides which requests are repeated, and when. The SDK ends a wait with its context.
func (c S3) retryer() aws.Retryer {
	return retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts, o.RateLimiter = attempts, ratelimit.None
		o.Retryables = append(o.Retryables,
			retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusTooManyRequests: {}}},
			retry.IsErrorRetryableFunc(func(err error) aws.Ternary {
				if errors.Is(err, io.ErrUnexpectedEOF) { // a page of a listing broke off
					return aws.TrueTernary
				}
				return aws.UnknownTernary
			}))
		o.Backoff = retry.BackoffDelayerFunc(func(attempt int, err error) (time.Duration, error) {
			return max(c.pause(attempt), min(retryAfter(err), c.timeout())), nil
		})
	})
}

// pause is the wait after a failed attempt. By default it is 0.2, 0.8 and 3.2 seconds.
func (c S3) pause(attempt int) time.Duration {
	return min(c.timeout(), 30*time.Second) / 600 << (2 * attempt)
}

// retryAfter returns the wait that the answer to a failed request asks for, or 0.
func retryAfter(err error) time.Duration {
	failure, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok {
		return 0
	}
	text := failure.Response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return time.Until(at)
	}
	return 0
}
