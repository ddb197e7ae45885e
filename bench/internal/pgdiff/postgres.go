package pgdiff

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// Postgres is a scratch server on the loopback interface.
type Postgres struct {
	// URL is the connection string.
	URL string

	bin, dir string
	owner    *syscall.Credential // nil unless the caller is root, which PostgreSQL refuses to run as
}

// FindPrograms returns bin or, if that is empty, the folder of the newest Debian package's programs.
func FindPrograms(bin string) (string, error) {
	if bin == "" {
		found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is well formed
		if len(found) == 0 {
			return "", errors.New("PostgreSQL is not installed: run `apt-get install postgresql`, or name its bin directory with --pg-bin")
		}
		bin = filepath.Dir(found[len(found)-1])
	}
	return bin, nil
}

// StartPostgres starts the PostgreSQL whose programs are in bin. If bin is empty, it
// uses the newest Debian package that is installed. Each setting has the form name=value.
func StartPostgres(ctx context.Context, bin string, settings ...string) (_ *Postgres, err error) {
	if bin, err = FindPrograms(bin); err != nil {
		return nil, err
	}
	p := &Postgres{bin: bin}
	if p.dir, err = os.MkdirTemp("", "skein-pgdiff-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(p.dir))
		}
	}()
	if os.Geteuid() == 0 {
		if err := p.dropPrivileges(); err != nil {
			return nil, err
		}
	}
	password := rand.Text()
	if err := os.WriteFile(filepath.Join(p.dir, "password"), []byte(password), 0o644); err != nil { // the directory is private
		return nil, err
	}
	if err := p.run(ctx, "initdb", "-U", "postgres", "-A", "scram-sha-256", "--pwfile=password", "--locale=C.UTF-8", "--no-sync", "data"); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p.URL = fmt.Sprintf("postgres://postgres:%s@%s/postgres", password, l.Addr())
	options := fmt.Sprintf("-h 127.0.0.1 -p %d -k '' -c log_min_messages=fatal", l.Addr().(*net.TCPAddr).Port)
	for _, setting := range settings {
		options += " -c " + setting
	}
	if err := l.Close(); err != nil {
		return nil, err
	}
	// Canceling pg_ctl would leave the server running.
	return p, p.run(context.WithoutCancel(ctx), "pg_ctl", "-D", "data", "-l", "log", "-o", options, "start")
}

func (p *Postgres) dropPrivileges() error {
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return err
	}
	uid, uidErr := strconv.Atoi(nobody.Uid)
	gid, gidErr := strconv.Atoi(nobody.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return err
	}
	p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return os.Chown(p.dir, uid, gid)
}

// Program returns the path of one of PostgreSQL's programs.
func (p *Postgres) Program(name string) string { return filepath.Join(p.bin, name) }

// Stop ends the server and removes its data.
func (p *Postgres) Stop() error {
	return errors.Join(p.run(context.Background(), "pg_ctl", "-D", "data", "-m", "immediate", "stop"), os.RemoveAll(p.dir))
}

func (p *Postgres) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, p.Program(program), args...)
	cmd.Dir, cmd.SysProcAttr = p.dir, &syscall.SysProcAttr{Credential: p.owner}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", program, err, out)
	}
	return nil
}
