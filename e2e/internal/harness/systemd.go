package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// InstallUnitFile copies a file of deploy/systemd to a folder, with the paths and addresses of a test. It returns the copy's text.
func InstallUnitFile(t *testing.T, etc, name string, here *strings.Replacer) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Root, "deploy", "systemd", name))
	NoError(t, err)
	local := here.Replace(string(text))
	NoError(t, os.WriteFile(filepath.Join(etc, name), []byte(local), 0o644))
	return local
}

// StartUnit runs the command in the text of a systemd unit, with the unit's environment file.
func StartUnit(t *testing.T, unit string) *Process {
	t.Helper()
	value := func(key string) string { return regexp.MustCompile(key + "=(.*)").FindStringSubmatch(unit)[1] }
	// systemd splits $NAME into words, as a shell does, but not ${NAME}.
	command := strings.NewReplacer("${", `"${`, "}", `}"`).Replace(value("ExecStart"))
	return StartProgram(t, "sh", "-ac", ". "+value("EnvironmentFile")+"; exec "+command)
}

// VerifyUnit checks a unit in a folder with systemd-analyze, if that is installed.
func VerifyUnit(t *testing.T, etc, name string) {
	t.Helper()
	if analyze, err := exec.LookPath("systemd-analyze"); err == nil {
		if out, err := exec.Command(analyze, "verify", filepath.Join(etc, name)).CombinedOutput(); err != nil || strings.Contains(string(out), name) {
			t.Errorf("systemd-analyze verify %s: %v\n%s", name, err, out)
		}
	}
}
