package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
)

// The values of S3.Credentials.
const (
	staticCredentials = "static"
	chainCredentials  = "chain"
)

const (
	// renewAhead is how long before their expiry credentials are renewed.
	renewAhead = time.Minute
	// rereadAfter is how long a key without an expiry is used. A tool may replace it in its file.
	rereadAfter = 5 * time.Minute
)

// credentialsError says that the chain has given no credentials. It omits the layers of the
// SDK's error, which may quote a secret.
type credentialsError struct{ reason string }

func (e credentialsError) Error() string { return "no credentials were obtained: " + e.reason }

func reasonOf(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return "their provider answered " + api.ErrorCode()
	}
	return rootCause(err).Error()
}

// identity returns the credentials provider, and the SDK's configured region if the chain is chosen. It makes no
// request.
func (c S3) identity() (_ aws.CredentialsProvider, region string, err error) {
	switch {
	case c.Credentials == chainCredentials:
		loaded, err := c.loadChain(context.Background())
		if err != nil {
			return nil, "", fmt.Errorf("the AWS configuration cannot be used: %s", reasonOf(err))
		}
		return aws.NewCredentialsCache(aws.CredentialsProviderFunc(c.retrieveFromChain), func(o *aws.CredentialsCacheOptions) {
			o.ExpiryWindow = renewAhead
		}), loaded.Region, nil
	case c.AccessKeyID != "":
		return credentials.NewStaticCredentialsProvider(c.AccessKeyID, c.SecretAccessKey, c.SessionToken), "", nil
	}
	return aws.AnonymousCredentials{}, "", nil
}

// loadChain reads the SDK's variables and files.
func (c S3) loadChain(ctx context.Context) (aws.Config, error) {
	client := awshttp.NewBuildableClient().WithTimeout(c.timeout()).
		WithTransportOptions(func(t *http.Transport) { t.DisableKeepAlives = true })
	options := []func(*config.LoadOptions) error{config.WithHTTPClient(client), config.WithRegion(c.Region), config.WithSharedConfigProfile(c.Profile)}
	if c.Endpoint != "" {
		options = append(options, config.WithDefaultRegion(defaultRegion))
	}
	if c.noMetadata {
		options = append(options, config.WithEC2IMDSClientEnableState(imds.ClientDisabled), config.WithDefaultsMode(aws.DefaultsModeLegacy))
	}
	return config.LoadDefaultConfig(ctx, options...)
}

func (c S3) retrieveFromChain(ctx context.Context) (got aws.Credentials, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout()) // The cache has removed the caller's deadline.
	defer cancel()
	loaded, err := c.loadChain(ctx)
	if err == nil {
		provider := loaded.Credentials
		if c.RoleARN != "" {
			provider = stscreds.NewAssumeRoleProvider(sts.NewFromConfig(loaded), c.RoleARN, func(o *stscreds.AssumeRoleOptions) {
				o.RoleSessionName = "skein"
				if c.ExternalID != "" {
					o.ExternalID = &c.ExternalID
				}
			})
		}
		got, err = provider.Retrieve(ctx)
	}
	if err != nil {
		return got, credentialsError{reasonOf(err)}
	}
	if !got.CanExpire {
		got.CanExpire, got.Expires = true, time.Now().Add(rereadAfter+renewAhead)
	}
	return got, nil
}

// SecretFiles returns the files and folders in which the chain looks for secrets, if it is chosen.
func (c S3) SecretFiles() []string {
	if c.Credentials != chainCredentials {
		return nil
	}
	files := []string{filepath.Dir(config.DefaultSharedCredentialsFilename())}
	for _, name := range []string{"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		files = append(files, os.Getenv(name))
	}
	loaded, _ := c.loadChain(context.Background()) // identity reports the error.
	for _, source := range loaded.ConfigSources {
		if shared, ok := source.(config.SharedConfig); ok {
			for profile := &shared; profile != nil; profile = profile.Source {
				files = append(files, profile.WebIdentityTokenFile)
			}
		}
	}
	return files
}
