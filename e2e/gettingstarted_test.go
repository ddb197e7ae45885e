package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

// TestGettingStarted runs the sh blocks of the page in one shell. A text block
// must appear in the output of the sh block before it. Only the ports differ
// from what a reader runs.
func TestGettingStarted(t *testing.T) {
	t.Parallel()
	harness.TrackSources()
	dir := t.TempDir()
	addresses := map[string]string{}
	withFreePorts := func(text string) string {
		return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(text, func(address string) string {
			if addresses[address] == "" {
				addresses[address] = harness.FreePorts(t, 1)[0]
			}
			return addresses[address]
		})
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("..", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(withFreePorts(text)), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"birds.csv", "cluster/gateway.yaml", "cluster/worker-1.yaml", "cluster/worker-2.yaml", "cluster/worker-3.yaml"} {
		write("examples/"+name, read("examples/"+name))
	}
	// The wrapper spells out the default addresses, so that they are replaced too.
	write("bin/skein", `#!/bin/sh
case $1 in
dev) defaults="--flight 127.0.0.1:8815 --http 127.0.0.1:8816" ;;
health) defaults="--http 127.0.0.1:8816" ;;
sql | load) defaults="--addr 127.0.0.1:8815" ;;
esac
command=$1
shift
exec "$BINARY" "$command" $defaults "$@"
`)
	blocks := regexp.MustCompile("(?s)```(sh|python|text)\n(.*?)```").FindAllStringSubmatch(read("docs/getting-started.md"), -1)
	script, want := "", map[string]string{}
	for i, block := range blocks {
		if block[1] == "sh" {
			script += fmt.Sprintf("exec >%d.log 2>&1\n%s", i, block[2])
		} else if block[1] == "text" && blocks[i-1][1] == "sh" { // The notebook suite runs the Python example.
			want[fmt.Sprintf("%d.log", i-1)] = block[2]
		}
	}
	if len(want) == 0 {
		t.Fatal("the page shows no output")
	}
	write("script", script)

	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-eu", "script")
	shell.Dir, shell.Env = dir, append(os.Environ(), "TMPDIR="+dir, "BINARY="+harness.Binary)
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	if err := shell.Wait(); err != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // the servers that the script left, if any
		logs, _ := exec.Command("find", dir, "-maxdepth", "2", "-name", "*.log", "-exec", "tail", "{}", "+").Output()
		t.Fatalf("the commands failed: %v\n%s", err, logs)
	}
	for name, text := range want {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(got), text) {
			t.Errorf("the page shows\n%s\nbut the output is\n%s\nerror: %v", text, got, err)
		}
	}
}
