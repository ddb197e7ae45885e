package config

import (
	"fmt"

	"github.com/spf13/pflag"
)

// ColdRows holds a worker's settings about the bucket of cold rows. Files has those of its object store.
type ColdRows struct {
	Bucket      string    `koanf:"bucket"` // s3://bucket/prefix or a folder, "" for none
	BucketCache CacheSize `koanf:"bucket_cache"`
}

// CacheSize is a Size, 0 for the default, or the word "none".
type CacheSize Size

const (
	noCache            = -1
	defaultBucketCache = 10 << 30
)

// UnmarshalText reads the text form.
func (s *CacheSize) UnmarshalText(text []byte) error {
	if string(text) == "none" {
		*s = noCache
		return nil
	}
	if err := (*Size)(s).UnmarshalText(text); err != nil {
		return fmt.Errorf("%w; the word none turns the cache off", err)
	}
	return nil
}

// BucketCacheBytes returns the size of the disk cache, or 0 for none. volume is the size of the data volume, or 0 if that is unknown.
func (c *ColdRows) BucketCacheBytes(volume int64) int64 {
	switch {
	case c.BucketCache != 0:
		return max(int64(c.BucketCache), 0)
	case volume > 0:
		return min(defaultBucketCache, volume/10)
	}
	return defaultBucketCache
}

func bucketFlags(fs *pflag.FlagSet) {
	fs.String("bucket", "", "s3://bucket/prefix or folder for the rows of tables with cold_after, the same on all workers; empty for none")
	fs.String("bucket-cache", "0", "disk space for cold rows that were read, for example 100GiB, or none; 0 for 10GiB, at most a tenth of the volume")
}
