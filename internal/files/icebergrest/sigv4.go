package icebergrest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"skein/sqlstate"
)

// SigV4 says how to sign the requests to a catalog of AWS.
type SigV4 struct {
	Service string `yaml:"service"`
	Region  string `yaml:"region"`
	// Credentials is "static" or "" for the access key, or "chain" for the AWS SDK's default credential chain.
	Credentials     string `yaml:"credentials"`
	AccessKeyID     string `yaml:"access_key_id"`
	SecretAccessKey string `yaml:"secret_access_key"`
	SessionToken    string `yaml:"session_token"`
}

func (s *SigV4) validate() error {
	static := cmp.Or(s.Credentials, "static") == "static" && s.AccessKeyID != "" && s.SecretAccessKey != ""
	chain := s.Credentials == "chain" && s.AccessKeyID+s.SecretAccessKey+s.SessionToken == ""
	if s.Service == "" || s.Region == "" || !static && !chain {
		return errors.New("sigv4 needs service, region, and either access_key_id with secret_access_key or credentials: chain")
	}
	return nil
}

// identity returns the source of the keys. It makes no request.
func (s *SigV4) identity() aws.CredentialsProvider {
	if s.AccessKeyID != "" {
		return credentials.NewStaticCredentialsProvider(s.AccessKeyID, s.SecretAccessKey, s.SessionToken)
	}
	return aws.NewCredentialsCache(aws.CredentialsProviderFunc(s.retrieveFromChain), func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = time.Minute })
}

func (s *SigV4) retrieveFromChain(ctx context.Context) (aws.Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout) // The cache has removed the caller's deadline.
	defer cancel()
	loaded, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.Region))
	if err != nil {
		return aws.Credentials{}, err
	}
	keys, err := loaded.Credentials.Retrieve(ctx)
	if !keys.CanExpire { // A tool may replace the key in its file.
		keys.CanExpire, keys.Expires = true, time.Now().Add(5*time.Minute)
	}
	return keys, err
}

func (c *client) sign(m *http.Request, r *request) error {
	keys, err := c.identity.Retrieve(m.Context())
	if err != nil { // The SDK's error may quote a secret.
		return cmp.Or[error](context.Cause(m.Context()), sqlstate.New(sqlstate.InsufficientPrivilege, "no AWS credentials were obtained for the Iceberg catalog %q", c.Name).
			WithHint("Check the gateway's AWS variables, profile or role."))
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(r.body))
	m.Header.Set("X-Amz-Content-Sha256", hash)
	err = v4.NewSigner().SignHTTP(m.Context(), keys, m, hash, c.SigV4.Service, c.SigV4.Region, time.Now())
	_, signature, _ := strings.Cut(m.Header.Get("Authorization"), "Signature=")
	r.secrets = append(r.secrets, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, signature)
	return err
}
