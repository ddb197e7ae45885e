package store

import (
	"net/http"
	"testing"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

func TestRetryAfter(t *testing.T) {
	const usual, longest = 200 * time.Millisecond, 30 * time.Second
	for header, want := range map[string]time.Duration{
		"": usual, "0": usual, "-1": usual, "soon": usual, "7": 7 * time.Second, "86400": longest,
		"Mon, 01 Jan 2001 00:00:00 GMT": usual, "Thu, 01 Jan 2201 00:00:00 GMT": longest,
	} {
		response := &smithyhttp.Response{Response: &http.Response{Header: http.Header{"Retry-After": {header}}}}
		got, err := S3{}.retryer().RetryDelay(1, &awshttp.ResponseError{ResponseError: &smithyhttp.ResponseError{Response: response}})
		if got != want || err != nil {
			t.Errorf("%q: got %v and %v, want %v", header, got, err, want)
		}
	}
}
