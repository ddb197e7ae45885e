// Package adbc tests Skein through ADBC's Flight SQL driver, and runs ADBC's validation suite.
// It is a module of its own because the driver is a shared library from PyPI, and its manager
// needs a C++ compiler. `make test-adbc` runs it.
package adbc

import (
	"fmt"
	"os"
	"testing"

	"skein/e2e/adbc/internal/driver"
	"skein/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if _, err := driver.Library(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(harness.Main(m))
}
