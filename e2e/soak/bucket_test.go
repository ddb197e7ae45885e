//go:build linux

package soak

import (
	"context"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/internal/files/s3test"
)

// objectName matches the key of an object of cold rows. The sweep's own keys have other forms.
var objectName = regexp.MustCompile(`/\d+/\d+/[^/]+$`)

// bucket is the S3 server that has the cold rows.
type bucket struct {
	server *s3test.Server
	seen   map[string]bool // all objects that watch has listed
}

// startBucket gives the server's endpoint and credentials to all processes that start afterwards.
func startBucket(t *testing.T) *bucket {
	server := s3test.Start(t)
	server.PageSize = 100
	for _, variable := range server.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return &bucket{server: server, seen: map[string]bool{}}
}

func (b *bucket) location() string { return "s3://" + s3test.Bucket + "/cold" }

func (b *bucket) objects() []string {
	return slices.DeleteFunc(b.server.Keys(), func(key string) bool { return !objectName.MatchString(key) })
}

// watch is a step that notes the objects before the sweep deletes them.
func (b *bucket) watch(context.Context, *session, *rand.Rand) error {
	b.server.Requests() // That empties the server's list of them.
	for _, key := range b.objects() {
		b.seen[key] = true
	}
	return nil
}

// sample also counts the sweep's own keys.
func (b *bucket) sample() sample {
	keys, size := b.server.Keys(), 0
	for _, key := range keys {
		size += len(b.server.Get(key))
	}
	return sample{bucketKeys: float64(len(keys)), bucketSize: float64(size) / mebibyte}
}
