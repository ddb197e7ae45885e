package telegraf

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// agent is a running Telegraf with one output.
type agent struct {
	t       *testing.T
	input   io.Writer
	flushes int
	log     harness.LockedBuffer
}

// startAgent takes the settings of the output in TOML.
func startAgent(t *testing.T, url, settings string) *agent {
	config := filepath.Join(t.TempDir(), "telegraf.conf")
	harness.NoError(t, os.WriteFile(config, fmt.Appendf(nil, "[[outputs.postgresql]]\nconnection = %q\n%s\n", url, settings), 0o600))
	a := &agent{t: t}
	cmd := exec.CommandContext(t.Context(), agentProgram, config)
	cmd.Stderr = &a.log
	var err error
	a.input, err = cmd.StdinPipe()
	harness.NoError(t, err)
	harness.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // The end of the test's context has killed it.
		if t.Failed() {
			t.Logf("log of Telegraf for %s:\n%.4000s", url, a.log.String())
		}
	})
	return a
}

// flush hands metrics to Telegraf, and does not wait for their write.
func (a *agent) flush(lines string) {
	a.t.Helper()
	a.flushes++
	_, err := io.WriteString(a.input, lines+"\n")
	harness.NoError(a.t, err)
}

// awaitFlushed waits until Telegraf's buffer is empty.
func (a *agent) awaitFlushed() {
	a.t.Helper()
	harness.Eventually(a.t, "Telegraf's writes", func(context.Context) error {
		if n := strings.Count(a.log.String(), "I! flushed"); n != a.flushes {
			return fmt.Errorf("%d of %d flushes are done", n, a.flushes)
		}
		return nil
	})
}

// flushInVain is flush while the server is down. It waits until Telegraf has kept the batch for another attempt.
func (a *agent) flushInVain(lines string) {
	a.t.Helper()
	earlier := len(a.log.String())
	a.flush(lines)
	harness.Eventually(a.t, "a failed write", func(context.Context) error {
		return harness.ContainsAll(a.log.String()[earlier:], "will be repeated")
	})
}

var lossReport = regexp.MustCompile(`(?i)permanent|is missing|writing to tag table`)

// losses counts the times that Telegraf has discarded metrics, tags or fields.
func (a *agent) losses() int { return len(lossReport.FindAllString(a.log.String(), -1)) }
