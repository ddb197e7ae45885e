package programs

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

// TestSuites runs each SQL suite of a release on an empty database of that release, and on one of this build.
func TestSuites(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		r.forEachSuite(t, func(t *testing.T, over protocol, suite program) {
			onRelease := func() []outcome { return suite.run(t, over.connect(t, start(t, r.binary, t.TempDir()))) }
			released := r.cached(t, fmt.Sprint(over, suite), onRelease)
			now := suite.keepingFailures(released).run(t, over.connect(t, start(t, harness.Binary, t.TempDir())))
			comparison{program: suite, released: released, now: now, rerun: onRelease}.check(t)
		})
	})
}

// outcomeFormat is part of the cache's keys. Raise it when a session describes its outcomes differently.
const outcomeFormat = 1

// cached keeps the outcomes of a run beside the release's binary, which halves the time of later tests.
func (r release) cached(t *testing.T, key string, run func() []outcome) (outcomes []outcome) {
	path := filepath.Join(r.binary+"-outcomes", fmt.Sprintf("%d-%.16x.json", outcomeFormat, sha256.Sum256([]byte(key))))
	if stored, err := os.ReadFile(path); err == nil && json.Unmarshal(stored, &outcomes) == nil { // A partial file is no valid JSON.
		return outcomes
	}
	outcomes = run()
	encoded, err := json.Marshal(outcomes)
	harness.NoError(t, err)
	harness.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	harness.NoError(t, os.WriteFile(path, encoded, 0o644))
	return outcomes
}
