package config

import (
	"reflect"
	"time"
)

// S3Root has the settings of one root in file_roots. It inherits none of the shared s3_ settings,
// so that no key reaches another store's endpoint.
type S3Root struct {
	Root            string        `yaml:"root"`
	Endpoint        string        `yaml:"endpoint"`
	Region          string        `yaml:"region"`
	URLStyle        string        `yaml:"url_style"`
	Timeout         time.Duration `yaml:"timeout"`
	Credentials     string        `yaml:"credentials"`
	Profile         string        `yaml:"profile"`
	RoleARN         string        `yaml:"role_arn"`
	ExternalID      string        `yaml:"external_id"`
	AccessKeyID     string        `yaml:"access_key_id"`
	SecretAccessKey string        `yaml:"secret_access_key"`
	SessionToken    string        `yaml:"session_token"`
}

func s3RootsHook(_, to reflect.Type, data any) (any, error) {
	if to != reflect.TypeFor[[]S3Root]() {
		return data, nil
	}
	return parseList[S3Root](data, "[{root: 's3://lake/raw', region: eu-west-1, credentials: chain, timeout: 30s}]")
}
