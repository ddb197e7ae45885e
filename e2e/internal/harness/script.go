package harness

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// shellStep matches commands, and the end of their output if the page shows it.
var shellStep = regexp.MustCompile("```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?")

// timingLine matches what `skein sql` prints beneath a table, which pages omit.
var timingLine = regexp.MustCompile(`(?m)^\d+ rows? \(.*s\)\n`)

// RunShellBlocks runs the sh blocks of a Markdown text in one shell, and compares the outputs that it shows.
// The programs in the folder bin are on the PATH, and skein is added to them.
func RunShellBlocks(t *testing.T, bin, page string) {
	TrackSources()
	steps := shellStep.FindAllStringSubmatch(page, -1)
	const separator = "END OF STEP\n"
	var script strings.Builder
	for _, step := range steps {
		script.WriteString(step[1] + "echo " + separator)
	}
	printed := timingLine.ReplaceAllString(runBash(t, bin, script.String()), "")
	outputs, compared := strings.Split(printed, separator), 0
	for i, step := range steps {
		if step[2] == "" {
			continue
		}
		if compared++; !strings.HasSuffix(outputs[i], step[2]) {
			t.Errorf("%sprints\n%sand the page shows\n%s", step[1], outputs[i], step[2])
		}
	}
	if compared == 0 || len(steps)+compared != strings.Count(page, "```")/2 {
		t.Errorf("%d steps and %d outputs are not all of the page's blocks", len(steps), compared)
	}
}

// runBash runs a script in an empty folder with skein on the PATH, and returns its output. Every command must succeed.
func runBash(t *testing.T, bin, script string) string {
	dir := t.TempDir()
	NoError(t, os.Symlink(Binary, filepath.Join(bin, "skein")))
	ctx, cancel := context.WithTimeout(t.Context(), 3*Timeout)
	defer cancel()
	// With a pipe as the output, a background process would keep Wait from returning.
	cmd := exec.CommandContext(ctx, "bash", "-euxo", "pipefail", "-c", "exec > stdout.log 2> stderr.log\n"+script)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(cmd.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "SKEIN_HISTORY_MIN_FREE=0", "SKEIN_DISK_RESERVE=none")
	NoError(t, cmd.Start())
	failure := cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // Only a failed script leaves processes in its group.
	read := func(path string) string {
		text, err := os.ReadFile(path)
		NoError(t, err)
		return string(text)
	}
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	NoError(t, err)
	for _, path := range logs {
		t.Logf("%s:\n%s", filepath.Base(path), read(path))
		CheckInvariants(t, read(path))
	}
	NoError(t, failure)
	return read(filepath.Join(dir, "stdout.log"))
}
