package adbc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestGoExample(t *testing.T) {
	t.Parallel()
	examples := filepath.Join(harness.Root, "examples")
	want, err := os.ReadFile(filepath.Join(examples, "expected.txt"))
	harness.NoError(t, err)
	var stderr strings.Builder
	example := exec.Command("go", "run", ".", "grpc://"+harness.StartDev(t, ":memory:").Flight, "../birds.csv")
	example.Dir, example.Stderr = filepath.Join(examples, "go_adbc"), &stderr
	if got, err := example.Output(); err != nil || string(got) != string(want) {
		t.Errorf("the example printed %q, want %q: %v\n%s", got, want, err, &stderr)
	}
}
