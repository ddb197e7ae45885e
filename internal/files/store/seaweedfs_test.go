package store_test

import (
	"flag"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

var weed = flag.String("weed", "", "the weed program of SeaweedFS; make test-seaweedfs sets it")

// TestSeaweedFS runs the store against a server that checks signatures and has its own
// paging, ETags and multipart uploads.
func TestSeaweedFS(t *testing.T) {
	if *weed == "" {
		t.Skip("run make test-seaweedfs")
	}
	c, client := s3test.StartSeaweedFS(t, *weed)
	s := must(store.New(store.Config{Roots: []string{s3Root}, S3: c}))
	defer s.Close()
	testBackend(t, s, s3Root)
	if left := must(client.ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: aws.String(s3test.Bucket)})).Uploads; len(left) > 0 {
		t.Errorf("%d multipart uploads are left", len(left))
	}
	t.Run("Pages", func(t *testing.T) {
		const n = 2100
		var group errgroup.Group
		group.SetLimit(8)
		for i := range n {
			group.Go(func() error { return write(t.Context(), s, fmt.Sprintf("many/%d/%d.csv", i%3, i), "x") })
		}
		check(group.Wait())
		if got := must(s.List(t.Context(), "many/*/*.csv", nil)); len(got) != n {
			t.Errorf("listed %d of %d files", len(got), n)
		}
	})
	t.Run("BrokenTransfers", func(t *testing.T) {
		c := c
		c.Endpoint = breakingProxy(t, strings.TrimPrefix(c.Endpoint, "http://"), 3<<20)
		proxied := must(store.New(store.Config{Roots: []string{s3Root}, S3: c}))
		defer proxied.Close()
		check(write(t.Context(), s, "large", large))
		if got, err := read(t.Context(), proxied, "large"); got != large {
			t.Errorf("read %d bytes, %v", len(got), err)
		}
	})
	t.Run("WrongSecret", func(t *testing.T) {
		c := c
		c.SecretAccessKey = "wrong"
		_, err := read(t.Context(), must(store.New(store.Config{Roots: []string{s3Root}, S3: c})), "l/a.csv")
		wantCode(t, err, sqlstate.InsufficientPrivilege, "s3_secret_access_key")
	})
}

// breakingProxy returns an endpoint whose connections close after so many bytes of answers.
func breakingProxy(t *testing.T, address string, limit int64) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	var wg sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out := must(net.Dial("tcp", address))
			wg.Go(func() { io.Copy(out, in); out.Close() })
			wg.Go(func() { io.CopyN(in, out, limit); in.Close() })
		}
	})
	return "http://" + l.Addr().String()
}
