package manual

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

// drillStep matches commands, and the end of their output if the page shows it.
var drillStep = regexp.MustCompile("```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?")

// TestDrill runs the commands of the recovery drill in one shell. Only the ports differ from the page.
func TestDrill(t *testing.T) {
	t.Parallel()
	harness.TrackSources()
	text, err := os.ReadFile(filepath.Join(harness.Root, "docs", "operations", "point-in-time.md"))
	harness.NoError(t, err)
	ports := harness.FreePorts(t, 2)
	_, drill, _ := strings.Cut(strings.NewReplacer("127.0.0.1:18815", ports[0], "127.0.0.1:18816", ports[1]).Replace(string(text)), "\n## Drill\n")
	steps := drillStep.FindAllStringSubmatch(drill, -1)

	const separator = "END OF STEP\n"
	var script strings.Builder
	for _, step := range steps {
		script.WriteString(step[1] + "echo " + separator)
	}
	outputs, compared := strings.Split(runBash(t, script.String()), separator), 0
	for i, step := range steps {
		if step[2] == "" {
			continue
		}
		if compared++; !strings.HasSuffix(outputs[i], step[2]) {
			t.Errorf("%sprints\n%sand the page shows\n%s", step[1], outputs[i], step[2])
		}
	}
	if compared == 0 || len(steps)+compared != strings.Count(drill, "```")/2 {
		t.Errorf("%d steps and %d outputs are not all of the drill's blocks", len(steps), compared)
	}
}

// runBash runs a script in an empty folder with skein on the PATH, and returns its output. Every command must succeed.
func runBash(t *testing.T, script string) string {
	bin, dir := t.TempDir(), t.TempDir()
	harness.NoError(t, os.Symlink(harness.Binary, filepath.Join(bin, "skein")))
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
	defer cancel()
	// With a pipe as the output, a background process would keep Wait from returning.
	cmd := exec.CommandContext(ctx, "bash", "-euxo", "pipefail", "-c", "exec > stdout.log 2> stderr.log\n"+script)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(cmd.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "SKEIN_HISTORY_MIN_FREE=0", "SKEIN_DISK_RESERVE=none")
	harness.NoError(t, cmd.Start())
	failure := cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // Only a failed script leaves processes in its group.
	read := func(path string) string {
		text, err := os.ReadFile(path)
		harness.NoError(t, err)
		return string(text)
	}
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	harness.NoError(t, err)
	for _, path := range logs {
		t.Logf("%s:\n%s", filepath.Base(path), read(path))
	}
	harness.NoError(t, failure)
	return read(filepath.Join(dir, "stdout.log"))
}
