package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	"gocloud.dev/blob/s3blob"
)

// S3 says how to reach an object store. Unless Credentials chooses the chain, the client reads no
// AWS variables or profiles, and never asks an instance metadata service.
type S3 struct {
	Endpoint string // "" for AWS
	Region   string // "" for us-east-1 if there is an endpoint
	// URLStyle is "path" or "virtual". "" is path with an endpoint and virtual without.
	URLStyle string
	// Credentials is "static" or "" for the access key, or "chain" for the AWS SDK's default credential chain.
	Credentials string
	// The chain starts at Profile, and its identity assumes the role RoleARN. Each may be "".
	Profile, RoleARN, ExternalID string
	// Without an access key or the chain, requests are anonymous.
	AccessKeyID, SecretAccessKey, SessionToken string
	// Timeout is how long a connection may make no progress, 0 for 30 seconds.
	Timeout time.Duration

	noMetadata bool // keeps the chain from an instance metadata service
	// skipsHashes, if not nil, is true while uploads go without hashes of their data.
	skipsHashes *atomic.Bool
}

// WithoutPayloadHashes returns settings for uploads whose data has checksums of its own, and is read back. MD5 and
// SHA-256 would take most of their CPU time. A store that demands the hashes refuses one upload, and gets them from then on.
func (c S3) WithoutPayloadHashes() S3 {
	c.skipsHashes = new(atomic.Bool)
	c.skipsHashes.Store(true)
	return c
}

const (
	s3Scheme      = "s3://"
	defaultRegion = "us-east-1"
	// attempts bounds the tries of a request, and of a download that makes no progress.
	attempts = 4
)

var bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

func (c S3) timeout() time.Duration { return cmp.Or(c.Timeout, 30*time.Second) }

// validate quotes no value, because a misplaced one may be a secret.
func (c S3) validate() error {
	u, err := url.Parse(c.Endpoint)
	switch {
	case c.Endpoint != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != ""):
		return errors.New("s3_endpoint must have the form https://host[:port] or http://host[:port]")
	case c.URLStyle != "" && c.URLStyle != "path" && c.URLStyle != "virtual":
		return errors.New("s3_url_style must be path or virtual")
	case (c.AccessKeyID == "") != (c.SecretAccessKey == "") || c.SessionToken != "" && c.AccessKeyID == "":
		return errors.New("s3_access_key_id and s3_secret_access_key must be given together, and s3_session_token needs both")
	case c.Credentials != "" && c.Credentials != staticCredentials && c.Credentials != chainCredentials:
		return errors.New("s3_credentials must be static or chain")
	case c.Credentials == chainCredentials && c.AccessKeyID != "":
		return errors.New("s3_access_key_id cannot be given if s3_credentials is chain; remove one of them")
	case c.Credentials != chainCredentials && c.Profile+c.RoleARN != "":
		return errors.New("profile and role_arn need credentials: chain")
	case c.ExternalID != "" && c.RoleARN == "":
		return errors.New("external_id needs role_arn")
	case c.Timeout < 0:
		return errors.New("s3_timeout is negative; give a time such as 30s")
	}
	return nil
}

// root opens the bucket of a root.
func (c S3) root(text string, client *http.Client) (root, error) {
	if err := checkRoot(text); err != nil {
		return root{}, err
	}
	open, err := c.opener(client)
	if err != nil {
		return root{}, err
	}
	return open(text)
}

// opener returns a function that opens the buckets of valid roots. They share their credentials.
func (c S3) opener(client *http.Client) (func(text string) (root, error), error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	identity, region, err := c.identity()
	if err != nil {
		return nil, err
	}
	if region = cmp.Or(c.Region, region); region == "" && c.Endpoint == "" {
		return nil, errors.New("an s3:// root needs s3_region for AWS, or s3_endpoint for another store")
	}
	return func(text string) (root, error) { return c.open(text, client, identity, cmp.Or(region, defaultRegion)) }, nil
}

func (c S3) open(text string, client *http.Client, identity aws.CredentialsProvider, region string) (root, error) {
	_, name, _ := strings.Cut(bucketOf(text), "://")
	bucketURL := bucketOf(text) + "/"
	options := s3.Options{
		Region:                     region,
		UsePathStyle:               c.URLStyle == "path" || c.URLStyle == "" && c.Endpoint != "",
		Credentials:                identity,
		HTTPClient:                 client,
		Retryer:                    c.retryer(),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		APIOptions:                 []func(*middleware.Stack) error{c.adjustRequests(name), useVendedCredentials(bucketURL, region)},
	}
	if c.Endpoint != "" {
		options.BaseEndpoint = &c.Endpoint
	}
	b, err := s3blob.OpenBucket(context.Background(), s3.New(options), name, nil)
	if err != nil {
		return root{}, fmt.Errorf("%s: %w", text, err)
	}
	return root{asFolder(text), &bucket{b, bucketURL, c.pause}}, nil
}

// httpClient returns a client that follows no redirect, and times out if the peer makes no progress.
func (c S3) httpClient() *http.Client {
	dialer := net.Dialer{Timeout: c.timeout()}
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment,
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dialer.DialContext(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return &deadlineConn{conn, c.timeout()}, nil
			},
			DisableCompression:  true, // ranges count stored bytes
			MaxIdleConnsPerHost: 128,  // as many as the reads of cold rows use
			IdleConnTimeout:     c.timeout() / 2,
		},
	}
}

// deadlineConn fails when neither a read nor a write has started for the timeout.
type deadlineConn struct {
	net.Conn
	timeout time.Duration
}

func (c *deadlineConn) Read(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c *deadlineConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
