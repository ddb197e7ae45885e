package programs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

type dumpFormat string

const (
	plainDump   dumpFormat = "plain"
	customDump  dumpFormat = "custom"
	insertsDump dumpFormat = "inserts"
)

func (f dumpFormat) flag() string {
	if f == insertsDump {
		return "--inserts"
	}
	return "--format=" + string(f)
}

// loader returns the command that loads a dump. It continues after an error.
func (f dumpFormat) loader(programs, dump, url string) *exec.Cmd {
	if f == customDump {
		return exec.Command(filepath.Join(programs, "pg_restore"), "--dbname", url, dump)
	}
	return exec.Command(filepath.Join(programs, "psql"), "-Xq", "-f", dump, url)
}

// failure matches what identifies a failed statement: psql's line of the file, or pg_restore's table or command.
var failure = regexp.MustCompile(`(?m)^(psql:.*:\d+: ERROR:|pg_restore: error: COPY failed for table ".*?":|Command was: .*).*`)

// checkDump loads the release's pg_dump into the release and into this build, and compares the errors and the rows.
// It returns their data directories.
func (r release) checkDump(t *testing.T, origin *harness.DevServer, setup program, format dumpFormat) (releasedData, data string) {
	programs := os.Getenv("E2E_PG_BIN")
	if programs == "" {
		t.Skip("E2E_PG_BIN does not name the folder of pg_dump and psql; run make test-programs")
	}
	dump := filepath.Join(t.TempDir(), "dump")
	out, err := exec.Command(filepath.Join(programs, "pg_dump"), "--no-sync", format.flag(), "-f", dump, postgresURL(origin)).CombinedOutput()
	if err != nil && strings.Contains(string(out), "ERROR:") {
		t.Skipf("the release cannot dump this database: %s", out)
	} else if err != nil {
		t.Fatalf("pg_dump: %v\n%s", err, out)
	}
	p := reading(setup)
	load := func(binary, data string) (_ []outcome, log string) {
		server := start(t, binary, data)
		defer server.Stop()
		loader := format.loader(programs, dump, postgresURL(server))
		out, err := loader.CombinedOutput()
		if err != nil && !strings.Contains(string(out), "errors ignored on restore") {
			t.Fatalf("%s: %v\n%s", loader.Path, err, out)
		}
		return p.run(t, postgres.connect(t, server)), string(out)
	}
	releasedData, data = t.TempDir(), t.TempDir()
	released, releasedLog := load(r.binary, releasedData)
	now, log := load(harness.Binary, data)
	for _, m := range failure.FindAllStringSubmatch(log, -1) {
		if !strings.Contains(releasedLog, m[1]) {
			t.Errorf("only the release loads this part of its dump: %s", m[0])
		}
	}
	comparison{setup, p, released, now, func() []outcome { again, _ := load(r.binary, t.TempDir()); return again }}.check(t)
	return releasedData, data
}
