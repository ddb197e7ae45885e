package config

import (
	"path/filepath"
	"testing"
)

func TestBucketCache(t *testing.T) {
	for _, c := range []struct {
		text         string
		volume, want int64
	}{{"0", 0, 10 << 30}, {"0", 1 << 40, 10 << 30}, {"0", 10 << 30, 1 << 30}, {"5GiB", 10 << 30, 5 << 30}, {"none", 1 << 40, 0}} {
		d, _, err := LoadEmbedded("data", []string{"SKEIN_BUCKET_CACHE=" + c.text})
		if got := d.BucketCacheBytes(c.volume); err != nil || got != c.want {
			t.Errorf("%+v: got %d bytes, %v", c, got, err)
		}
	}
	if _, _, err := LoadEmbedded("data", []string{"SKEIN_BUCKET_CACHE=lots"}); err == nil {
		t.Error("a word is accepted as a size")
	}
}

// An embedded server leaves the directory of the client that has started it.
func TestEmbeddedBucketIsAbsolute(t *testing.T) {
	folder, _ := filepath.Abs("cold")
	for given, want := range map[string]string{"cold": folder, "s3://bucket/cold": "s3://bucket/cold"} {
		if d, _, err := LoadEmbedded("data", []string{"SKEIN_BUCKET=" + given}); err != nil || d.Bucket != want {
			t.Errorf("%s becomes %s, %v", given, d.Bucket, err)
		}
	}
}
