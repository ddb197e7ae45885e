package pgsource

import (
	"strings"
	"testing"
)

func TestErrorsOfURLsHideThePassword(t *testing.T) {
	for _, url := range []string{
		"postgres://ann:hunter2@127.0.0.1:port/db", "postgres://ann:hunter2/x@127.0.0.1/db", "postgres://ann:12#hunter2@127.0.0.1/db",
		"postgres://ann:hunter2%zz@127.0.0.1/db", "postgres://127.0.0.1/db?password=hunter2&sslmode=bad", "password=hunter2", "mysql://ann:hunter2@127.0.0.1/db",
		"postgres://ann:hunter2@127.0.0.1/db?sslmode=verify-full&sslrootcert=" + t.TempDir() + "/missing",
	} {
		if _, err := ParseURL(url); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
}
