//go:build unix

package cold

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

var weed = flag.String("weed", "", "the weed program of SeaweedFS; make test-seaweedfs sets it")

// SeaweedFS checks signatures, and has its own ranged reads and listings.
func TestColdRowsInSeaweedFS(t *testing.T) {
	if *weed == "" {
		t.Skip("run make test-seaweedfs")
	}
	store, api := s3test.StartSeaweedFS(t, *weed)
	c := startCluster(t, 3, store.Endpoint, func() (keys []string) {
		for pages := s3.NewListObjectsV2Paginator(api, &s3.ListObjectsV2Input{Bucket: aws.String(s3test.Bucket)}); pages.HasMorePages(); {
			page, err := pages.NextPage(t.Context())
			harness.NoError(t, err)
			for _, object := range page.Contents {
				keys = append(keys, *object.Key)
			}
		}
		slices.Sort(keys)
		return keys
	})
	tables := c.createTables(*seed)
	c.coolAll(tables, true)
	first := c.expectNoGarbage()

	// A restart empties the caches.
	for worker := range c.Workers {
		c.kill(worker)
		harness.NoError(t, os.RemoveAll(filepath.Join(c.Data[worker], "bucket-cache")))
	}
	c.proxy.down.Store(true)
	c.StartAll()
	c.awaitWorkers()
	harness.Eventually(t, "a read in the outage", func(ctx context.Context) error {
		if rows, err := harness.Query(ctx, c.admin, "SELECT max(text) FROM keyless"); harness.SQLState(err) != "58030" {
			return fmt.Errorf("%v, %v, want SQLSTATE 58030", rows, err)
		}
		return nil
	})
	c.awaitHealth("bucket", "critical: ")
	for _, table := range tables {
		harness.NoError(t, table.insert(harness.Context(t), 100))
	}

	c.proxy.down.Store(false)
	c.expectRows(tables)
	if len(c.proxy.takeReads()) < len(tables) {
		t.Error("the rows have not come from the bucket")
	}
	for _, table := range tables {
		for range 10 {
			harness.NoError(t, table.step(t.Context()))
		}
	}
	c.coolAll(tables, true)
	c.expectRows(tables)
	if now := c.expectNoGarbage(); slices.Equal(now, first) {
		t.Errorf("the bucket still has just %v", first)
	}
	c.coolAll(tables, false)
	c.expectRows(tables)
	if left := c.expectNoGarbage(); len(left) > 0 {
		t.Errorf("%v remain", left)
	}
}
