package kubernetes

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

var programs = flag.String("kubernetes.programs", "", "the folder of helm, and for TestCluster also of kubectl, etcd and Kubernetes' servers")

var chart = filepath.Join(harness.Root, "deploy", "helm", "skein")

func TestMain(m *testing.M) {
	if os.Getenv("E2E_BINARY") == "" {
		os.Exit(m.Run()) // All tests skip, so none is built.
	}
	os.Exit(harness.Main(m))
}

func needPrograms(t *testing.T, target string) {
	t.Helper()
	if *programs == "" || harness.Binary == "" {
		t.Skipf("run it with `make %s`", target)
	}
}

// tool returns a command of helm or kubectl that knows only the kubeconfig in a folder, and none of the user's.
func tool(dir, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(*programs, program), args...)
	cmd.Env = []string{"HOME=" + dir, "KUBECONFIG=" + filepath.Join(dir, "kubeconfig")}
	return cmd
}
