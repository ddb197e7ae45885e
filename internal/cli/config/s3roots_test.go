package config

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestS3Roots(t *testing.T) {
	const list = `[{root: "s3://a/b,c", credentials: chain, timeout: 5s}, {"root": "s3://d", "external_id": "007"}]`
	want := []S3Root{{Root: "s3://a/b,c", Credentials: "chain", Timeout: 5 * time.Second}, {Root: "s3://d", ExternalID: "007"}}
	load := func(file, variable string) ([]S3Root, error) {
		c, _, err := LoadWorker(workerFlags(t, "--config", writeConfig(t, workerYAML+file)), []string{variable})
		return c.S3Roots, err
	}
	for file, variable := range map[string]string{"s3_roots: " + list: "A=", "s3_roots: [{root: other}]": "SKEIN_S3_ROOTS=" + list} {
		if got, err := load(file, variable); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v", file, got, err)
		}
	}
	for value, message := range map[string]string{
		"[{root: a, secret_key: hunter2}]": `unknown setting "secret_key"`, "[{timeout: hunter2}]": "must be a list", "hunter2": "must be a list",
	} {
		if _, err := load("", "SKEIN_S3_ROOTS="+value); err == nil || !strings.Contains(err.Error(), message) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v", value, err)
		}
	}
}
