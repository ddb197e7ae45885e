package sso

import (
	"encoding/json"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

// stored returns the path and the fields of the machine's one login.
func (m machine) stored() (path string, fields map[string]any) {
	m.t.Helper()
	harness.NoError(m.t, filepath.WalkDir(m.home, func(name string, _ fs.DirEntry, err error) error {
		if filepath.Base(filepath.Dir(name)) == "logins" && filepath.Ext(name) == ".json" {
			path = name
		}
		return err
	}))
	text, err := os.ReadFile(path)
	harness.NoError(m.t, err)
	harness.NoError(m.t, json.Unmarshal(text, &fields))
	return path, fields
}

// age makes the client take its stored token for expired.
func (m machine) age() {
	m.t.Helper()
	path, fields := m.stored()
	fields["stale"], fields["expires"] = time.Time{}, time.Time{}
	text, err := json.Marshal(fields)
	harness.NoError(m.t, err)
	harness.NoError(m.t, os.WriteFile(path, text, 0o600))
}

func TestLoginCommand(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p, m := s.provider, s.machine(t)
	query := []string{"sql", "-c", "SELECT 1"}
	m.run(m.skein(query...), harness.ExitFailure, "28000", "Run skein login")
	m.run(m.skein("token"), 5, "run skein login")

	_, page, end := m.beginLogin()
	p.visit(page, "deny", "1")
	end(harness.ExitFailure, "denied", "not today")
	cmd, _, end := m.beginLogin()
	harness.NoError(t, cmd.Process.Signal(os.Interrupt))
	end(harness.ExitInterrupted)
	harness.MustExec(t, s.boss, "REVOKE CONNECT ON DATABASE skein FROM PUBLIC; GRANT CONNECT ON DATABASE skein TO analysts")
	_, page, end = m.beginLogin()
	p.visit(page, "login", bob)
	end(harness.ExitFailure, "28000", "CONNECT")
	m.run(m.skein("token"), 5)
	harness.MustExec(t, s.boss, "GRANT CONNECT ON DATABASE skein TO PUBLIC")

	p.set(state{"groups": state{ann: []string{"admins"}}})
	m.login(ann)
	path, before := m.stored()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the login's file: %v, %v", info, err)
	}
	m.is(ann)
	m.run(m.skein("sql", "-c", "SET application_name = 'kept'; SHOW application_name"), 0, "kept")
	rows := filepath.Join(m.home, "rows.csv")
	harness.NoError(t, os.WriteFile(rows, []byte("id\n2\n3\n"), 0o600))
	m.run(m.skein("load", rows, "--table", "geese"), 0)
	harness.ExpectRows(t, s.boss, "SELECT count(*) FROM geese", "3")
	m.run(m.skein("backup", filepath.Join(m.home, "backup")), 0)
	m.run(m.skein("admin", "user", "list"), 0, ann)

	// Given credentials win, and another address gets no token.
	ofBob := p.idToken(bob)
	m.with("SKEIN_USER=boss", "SKEIN_PASSWORD="+password).is("boss")
	m.with("SKEIN_TOKEN=" + ofBob).is(bob)
	m.with("SKEIN_TOKEN_FILE=" + harness.PasswordFile(t, ofBob)).is(bob)
	m.with("SKEIN_USER=boss").is(bob, "--token-file", harness.PasswordFile(t, ofBob))
	m.with("SKEIN_TOKEN="+ofBob, "SKEIN_PASSWORD="+password).is("boss", "--user", "boss")
	m.run(m.with("SKEIN_USER=boss", "SKEIN_TOKEN="+ofBob).skein(query...), harness.ExitFailure, "only one")
	m.run(m.with("SKEIN_TOKEN=Bearer "+ofBob).skein(query...), harness.ExitFailure, "does not hold a token")
	m.run(m.skein(append(query, "--token-file", ofBob)...), harness.ExitFailure, "token's file")
	m.run(m.with("SKEIN_ADDR="+strings.Replace(s.Flight, "127.0.0.1", "localhost", 1)).skein(query...), harness.ExitFailure, "28000")

	// The provider would end the login if two processes used the same refresh token.
	m.age()
	var processes sync.WaitGroup
	for range 4 {
		processes.Go(func() { m.is(ann) })
	}
	processes.Wait()
	if _, after := m.stored(); after["refresh_token"] == before["refresh_token"] {
		t.Error("the refresh token is the old one")
	}

	p.set(state{"up": false})
	m.is(ann)
	m.age()
	m.run(m.skein(query...), harness.ExitFailure, "cannot be refreshed", "not available")
	m.run(s.machine(t).skein("login"), harness.ExitFailure, "not available")
	p.set(state{"up": true})
	m.is(ann)

	m.age()
	_, last := m.stored()
	kept, err := os.ReadFile(path)
	harness.NoError(t, err)
	m.run(m.skein("logout"), 0, "Logged out")
	m.run(m.skein(query...), harness.ExitFailure, "28000")
	m.run(m.skein("logout"), 0, "no login")
	response, err := http.PostForm(p.issuer+"/token", url.Values{"grant_type": {"refresh_token"}, "client_id": {"skein"}, "refresh_token": {last["refresh_token"].(string)}})
	harness.NoError(t, err)
	if _ = response.Body.Close(); response.StatusCode != http.StatusBadRequest {
		t.Errorf("the refresh token was not revoked: %s", response.Status)
	}
	harness.NoError(t, os.WriteFile(path, kept, 0o600))
	m.run(m.skein(query...), harness.ExitFailure, "has ended; run skein login")
}

// A login remembers TLS and the CA. A server that takes the address later gets no token.
func TestLoginBelongsToItsGateway(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := newSite(t, "--tls-cert", files.Cert, "--tls-key", files.Key, "--flight", harness.FreePorts(t, 1)[0])
	m := s.machine(t)
	m.login(ann, "--tls-ca", files.CA)
	m.is(ann)
	m.is(ann, "--addr", "grpc+tls://"+s.Flight)
	m.run(m.skein("token", "--addr", "grpc://"+s.Flight), 5, "another scheme")
	if python := os.Getenv("E2E_PYTHON"); python != "" {
		m.run(m.with(pythonPath).command(python, "-c", "import skein; print(skein.connect().execute('SELECT current_user').fetchall())"), 0, ann)
	}

	s.Stop()
	m.run(m.skein("sql", "-c", "SELECT 1"), harness.ExitUnreachable)
	s.flags = append(s.flags, "--oidc-client-id", "other")
	s.start(t)
	m.run(m.skein("sql", "-c", "SELECT 1"), harness.ExitFailure, "another provider")
	s.Stop()
	harness.StartDev(t, ":memory:", "--tls-cert", files.Cert, "--tls-key", files.Key, "--flight", s.Flight)
	m.is("anonymous")
	m.run(m.skein("login"), harness.ExitFailure, "no single sign-on")
}
