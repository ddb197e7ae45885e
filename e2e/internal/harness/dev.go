package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/internal/base/certfiles"
	"skein/internal/base/certfiles/certtest"
)

// DevServer is a running `skein dev`.
type DevServer struct {
	*Process
	Flight, HTTP string
	Postgres     string   // "" without --postgres
	Output       []string // lines up to the last connection string
}

// StartDev starts `skein dev` on free ports, and waits until it is ready.
func StartDev(t *testing.T, data string, args ...string) *DevServer {
	t.Helper()
	return StartDevProgram(t, Binary, data, args...)
}

// StartDevProgram is StartDev with another build of the program.
func StartDevProgram(t *testing.T, program, data string, args ...string) *DevServer {
	t.Helper()
	args = append([]string{"dev", "--data", data, "--flight", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-level", "warn"}, args...)
	s := &DevServer{Process: StartProgram(t, program, args...)}
	deadline := time.After(Timeout)
	for {
		select {
		case line, ok := <-s.Lines:
			if !ok {
				t.Fatalf("skein dev ended before it was ready:\n%s", s.Stderr.String())
			}
			s.Output = append(s.Output, line)
			if _, address, ok := strings.Cut(line, "grpc://"); ok {
				s.Flight = address
			}
			if rest, ok := strings.CutPrefix(line, "  health      http://"); ok {
				s.HTTP = strings.TrimSuffix(rest, "/readyz")
			}
			if _, rest, ok := strings.Cut(line, "postgresql://"); ok {
				s.Postgres, _, _ = strings.Cut(rest, "/")
			}
			if strings.HasPrefix(line, "  data ") {
				return s
			}
		case <-deadline:
			t.Fatalf("skein dev was not ready in time:\n%s", s.Stderr.String())
		}
	}
}

// PasswordFile writes a password to a file as a command takes it.
func PasswordFile(t *testing.T, password string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte(password+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// PublicFiles makes an authority and a certificate for a gateway.
func PublicFiles(t *testing.T) (*certtest.CA, certfiles.Files) {
	t.Helper()
	ca, err := certtest.NewCA(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Make("gate")
	if err != nil {
		t.Fatal(err)
	}
	return ca, files
}

// StartSecuredDev starts a database with the superuser ann, whose clients need TLS.
func StartSecuredDev(t *testing.T, files certfiles.Files, args ...string) *DevServer {
	t.Helper()
	data := t.TempDir()
	open := StartDev(t, data)
	if text := strings.Join(open.Output, "\n"); !strings.Contains(text, "everybody on this machine") || !strings.Contains(text, "loopback") {
		t.Errorf("it says %s", text)
	}
	if _, stderr, code := Command(t, "", "admin", "user", "add", "ann", "--superuser", "--addr", open.Flight,
		"--new-password-file", PasswordFile(t, "ann's: secret")); code != 0 {
		t.Fatal(stderr)
	}
	open.Stop()
	s := StartDev(t, data, append([]string{"--auth", "users", "--tls-cert", files.Cert, "--tls-key", files.Key}, args...)...)
	for _, line := range s.Output {
		if _, address, ok := strings.Cut(line, "Flight SQL  grpc+tls://"); ok {
			s.Flight = address
		}
	}
	return s
}
