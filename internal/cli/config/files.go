package config

import (
	"time"

	"github.com/spf13/pflag"
)

// Files holds the settings of the files that SQL may read and write.
type Files struct {
	FileRoots     []string      `koanf:"file_roots"` // local folders and s3://bucket/prefix URLs
	S3Endpoint    string        `koanf:"s3_endpoint"`
	S3Region      string        `koanf:"s3_region"`
	S3URLStyle    string        `koanf:"s3_url_style"`
	S3Timeout     time.Duration `koanf:"s3_timeout"`
	S3Credentials string        `koanf:"s3_credentials"`
	S3AccessKeyID string        `koanf:"s3_access_key_id"`
	// The secrets have no flags, because other users of a machine can read a process's
	// arguments.
	S3SecretAccessKey string   `koanf:"s3_secret_access_key"`
	S3SessionToken    string   `koanf:"s3_session_token"`
	S3Roots           []S3Root `koanf:"s3_roots"`
	// ConfigFile is the YAML file that the settings came from, "" for none. It is no setting.
	ConfigFile string `koanf:"-"`
}

func fileFlags(fs *pflag.FlagSet) {
	fs.StringSlice("file-roots", nil, "folders, s3://bucket/prefix and gs://bucket/prefix URLs that SQL may read and write, where a bucket's name may have *; none by default")
	fs.String("s3-endpoint", "", "URL of an S3-compatible store, empty for AWS")
	fs.String("s3-region", "", "region of the buckets; with s3-endpoint, empty for us-east-1")
	fs.String("s3-url-style", "", "path or virtual; empty for path with s3-endpoint and virtual without")
	fs.Duration("s3-timeout", 0, "longest time that a connection to the store may make no progress, 0 for 30s")
	fs.String("s3-credentials", "", "static for the access key, or chain for AWS's variables, profiles, web identity and instance roles; empty for static")
	fs.String("s3-access-key-id", "", "id of the access key, empty for anonymous requests; set its secret as SKEIN_S3_SECRET_ACCESS_KEY")
}
