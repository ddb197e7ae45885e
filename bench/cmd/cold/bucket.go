package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"golang.org/x/sync/errgroup"
)

const (
	bucketName = "bucket"
	// A worker has up to parallelReads requests in flight, of up to readBytes.
	parallelReads, readBytes = 128, 4 << 20
)

// bucket is an S3 mock in memory, which delays each request and records the reads.
type bucket struct {
	server  *httptest.Server
	backend *s3mem.Backend

	mu    sync.Mutex
	reads []read
}

// read is a ranged request. It ends with its delay, which is before the client can have seen the answer.
type read struct {
	began, ended time.Time
	bytes        int64
}

func startBucket(delay time.Duration) (*bucket, error) {
	b := &bucket{backend: s3mem.New()}
	if err := b.backend.CreateBucket(bucketName); err != nil {
		return nil, err
	}
	s3 := gofakes3.New(b.backend).Server()
	b.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		time.Sleep(delay)
		var first, last int64
		if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last); err == nil {
			b.mu.Lock()
			b.reads = append(b.reads, read{began, time.Now(), last - first + 1})
			b.mu.Unlock()
		}
		s3.ServeHTTP(w, r)
	}))
	return b, nil
}

// env returns the settings of a worker that uses the bucket.
func (b *bucket) env() []string {
	return []string{
		"SKEIN_BUCKET=s3://" + bucketName + "/cold", "SKEIN_S3_ENDPOINT=" + b.server.URL,
		"SKEIN_S3_ACCESS_KEY_ID=bench", "SKEIN_S3_SECRET_ACCESS_KEY=bench", "AWS_EC2_METADATA_DISABLED=true",
	}
}

// takeReads returns the reads since the last call.
func (b *bucket) takeReads() []read {
	b.mu.Lock()
	defer b.mu.Unlock()
	reads := b.reads
	b.reads = nil
	return reads
}

// objects lists the bucket, including garbage that awaits the sweep.
func (b *bucket) objects() (objects []*gofakes3.Content, bytes int64, _ error) {
	list, err := b.backend.ListBucket(bucketName, nil, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, 0, err
	}
	for _, object := range list.Contents {
		bytes += object.Size
	}
	return list.Contents, bytes, nil
}

// rate downloads all objects with a worker's bounds, and returns the bytes a second.
func (b *bucket) rate(ctx context.Context) (float64, error) {
	objects, bytes, err := b.objects()
	if err != nil {
		return 0, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	began := time.Now()
	for _, object := range objects {
		for at := int64(0); at < object.Size; at += readBytes {
			ranges := fmt.Sprintf("bytes=%d-%d", at, min(at+readBytes, object.Size)-1)
			group.Go(func() error {
				return get(ctx, b.server.URL+"/"+bucketName+"/"+object.Key, http.Header{"Range": {ranges}})
			})
		}
	}
	err = group.Wait()
	return float64(bytes) / time.Since(began).Seconds(), err
}

// get makes a request, and drops the answer's body.
func get(ctx context.Context, url string, header http.Header) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("GET %s: %s", url, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// longestChain returns the most reads of which each began after the one before had ended. It bounds the number of reads that
// waited for each other.
func longestChain(reads []read) (n int) {
	var end time.Time
	for _, r := range slices.SortedFunc(slices.Values(reads), func(a, b read) int { return a.ended.Compare(b.ended) }) {
		if !r.began.Before(end) {
			n, end = n+1, r.ended
		}
	}
	return n
}
