package store_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

var weed = flag.String("weed", "", "the weed program of SeaweedFS; make test-seaweedfs sets it")

// startSeaweedFS runs SeaweedFS on the loopback interface, with one bucket.
func startSeaweedFS(t *testing.T) (store.S3, *s3.Client) {
	dir := t.TempDir()
	put(dir+"/s3.json", fmt.Sprintf(`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
		s3test.AccessKeyID, s3test.SecretAccessKey))
	args := []string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=256", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=" + dir + "/filer",
		"-s3", "-s3.config=" + dir + "/s3.json", "-s3.port.iceberg=0", "-s3.localSocket=" + dir + "/s3",
	}
	c := store.S3{AccessKeyID: s3test.AccessKeyID, SecretAccessKey: s3test.SecretAccessKey}
	var held []net.Listener
	for _, name := range strings.Fields("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc s3.port") {
		l := must(net.Listen("tcp", "127.0.0.1:0"))
		held, c.Endpoint = append(held, l), "http://"+l.Addr().String()
		args = append(args, fmt.Sprintf("-%s=%d", name, l.Addr().(*net.TCPAddr).Port))
	}
	for _, l := range held {
		l.Close()
	}
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), must(filepath.Abs(must(exec.LookPath(*weed)))), args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{"HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"}, &log
	check(cmd.Start())
	t.Cleanup(func() {
		if cmd.Wait(); t.Failed() {
			t.Logf("the log of SeaweedFS ends with:\n%s", log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	client := s3.New(s3.Options{
		BaseEndpoint: &c.Endpoint, Region: "us-east-1", UsePathStyle: true, RetryMaxAttempts: 1,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey}, nil
		}),
	})
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(s3test.Bucket)})
		if err == nil {
			return c, client
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// TestSeaweedFS runs the store against a server that checks signatures and has its own
// paging, ETags and multipart uploads.
func TestSeaweedFS(t *testing.T) {
	if *weed == "" {
		t.Skip("run make test-seaweedfs")
	}
	c, client := startSeaweedFS(t)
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
