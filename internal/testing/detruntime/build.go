package detruntime

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// build links the tests of the package in the working directory with the edited runtime, into
// dir. Only the runtime is compiled again: all other packages come from the build cache.
func build(dir string) (binary string, err error) {
	edited, err := compileRuntime(dir)
	if err != nil {
		return "", err
	}
	listed, err := goCommand(nil, "list", "-trimpath", "-test", "-deps", "-export", "-f", "{{.ImportPath}}\t{{.Export}}")
	if err != nil {
		return "", err
	}
	// A later line overrides an earlier one, and the variant "p [p.test]" is listed after p.
	var config strings.Builder
	for line := range strings.Lines(listed + "\nruntime\t" + edited) {
		name, archive, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if archive != "" {
			fmt.Fprintf(&config, "packagefile %s=%s\n", strings.Fields(name)[0], archive)
		}
	}
	configFile, binary := filepath.Join(dir, "importcfg"), filepath.Join(dir, "relinked.test")
	if err := os.WriteFile(configFile, []byte(config.String()), 0o600); err != nil {
		return "", err
	}
	_, err = goCommand(nil, "test", "-c", "-trimpath", "-vet=off", "-ldflags=-w -importcfg '"+configFile+"'", "-o", binary)
	return binary, err
}

// compileRuntime returns the archive of the edited runtime.
func compileRuntime(dir string) (string, error) {
	goroot, err := goCommand(nil, "env", "GOROOT")
	if err != nil {
		return "", err
	}
	// The go command refuses to overlay files in the module cache, where it keeps the toolchains
	// that it has downloaded. It accepts them under another name.
	alias := filepath.Join(dir, "go")
	if err := os.Symlink(goroot, alias); err != nil {
		return "", err
	}
	overlay, err := writeOverlay(alias, dir)
	if err != nil {
		return "", err
	}
	return goCommand([]string{"GOROOT=" + alias}, "list", "-trimpath", "-overlay", overlay, "-export", "-f", "{{.Export}}", "runtime")
}

// goCommand runs the go command that go test has put first in PATH, and returns its output.
func goCommand(env []string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
