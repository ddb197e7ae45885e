package s3test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"skein/internal/files/store"
)

// StartSeaweedFS runs the program weed on the loopback interface until the test ends, with the same bucket and credentials.
func StartSeaweedFS(t testing.TB, weed string) (store.S3, *s3.Client) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	weed, err := exec.LookPath(weed)
	check(err)
	weed, err = filepath.Abs(weed)
	check(err)
	dir := t.TempDir()
	check(os.WriteFile(dir+"/s3.json", fmt.Appendf(nil, `{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
		AccessKeyID, SecretAccessKey), 0o600))
	args := []string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=256", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=" + dir + "/filer",
		"-s3", "-s3.config=" + dir + "/s3.json", "-s3.port.iceberg=0", "-s3.localSocket=" + dir + "/s3",
	}
	c := store.S3{AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey}
	var held []net.Listener
	for _, name := range strings.Fields("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc s3.port") {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		held, c.Endpoint = append(held, l), "http://"+l.Addr().String()
		args = append(args, fmt.Sprintf("-%s=%d", name, l.Addr().(*net.TCPAddr).Port))
	}
	for _, l := range held {
		l.Close()
	}
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), weed, args...)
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
		_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(Bucket)})
		if err == nil {
			return c, client
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}
