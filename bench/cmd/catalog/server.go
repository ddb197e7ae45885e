package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/skeinproc"
)

const startTimeout = 2 * time.Minute

// server is a database that speaks PostgreSQL's protocol. Only Skein's have commands.
type server struct {
	name, url string
	commands  [][]string // the workers, then the gateway if there is one
	running   []*exec.Cmd
}

func newSkein(o *options, name, dir string, workers int) (*server, error) {
	ports, err := keptPorts(dir, 3+3*workers)
	if err != nil {
		return nil, err
	}
	s := &server{name: name, url: "postgresql://skein@" + ports[0] + "/skein?sslmode=disable"}
	add := func(args ...string) {
		s.commands = append(s.commands, slices.Concat([]string{o.skein}, args, []string{"--log-level", "error"}, strings.Fields(o.flags)))
	}
	if workers == 1 {
		add("dev", "--data", filepath.Join(dir, "1"), "--postgres", ports[0], "--flight", ports[1], "--http", ports[2])
		return s, nil
	}
	var members, seeds []string
	for i := 1; i <= workers; i++ {
		members, seeds = append(members, fmt.Sprintf("%d=%s/%s", i, ports[3*i], ports[3*i+1])), append(seeds, ports[3*i+1])
	}
	for i := 1; i <= workers; i++ {
		id := fmt.Sprint(i)
		add("worker", "--node-id", id, "--data", filepath.Join(dir, id), "--members", strings.Join(members, ","), "--init-if-empty", "--http", ports[3*i+2])
	}
	add("gateway", "--workers", strings.Join(seeds, ","), "--postgres", ports[0], "--flight", ports[1], "--http", ports[2])
	return s, nil
}

// keptPorts returns the same addresses each time that a directory is used, because workers record theirs.
func keptPorts(dir string, n int) ([]string, error) {
	file := filepath.Join(dir, "addresses")
	if kept, err := os.ReadFile(file); !errors.Is(err, fs.ErrNotExist) {
		return strings.Fields(string(kept)), err
	}
	ports, err := skeinproc.FreePorts(n)
	if err != nil {
		return nil, err
	}
	return ports, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, []byte(strings.Join(ports, "\n")), 0o644))
}

// start runs all processes, and waits until a query returns a row.
func (s *server) start(ctx context.Context, query string) error {
	for _, args := range s.commands {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Stderr = os.Stderr
		if err := cmd.Start(); err != nil {
			return err
		}
		s.running = append(s.running, cmd)
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := s.session(ctx, func(c *pgx.Conn) error { return c.QueryRow(ctx, query).Scan(new(int64)) })
		if err == nil {
			return nil
		}
		if sleep(ctx, 5*time.Millisecond) != nil {
			return fmt.Errorf("the server with %s does not answer: %w", s.name, err)
		}
	}
}

func (s *server) stop() (err error) {
	for _, cmd := range slices.Backward(s.running) {
		err = errors.Join(err, cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, cmd := range s.running {
		err = errors.Join(err, cmd.Wait())
	}
	s.running = nil
	return err
}

func (s *server) usage() (all []skeinproc.WorkerUsage) {
	for _, cmd := range s.running {
		all = append(all, skeinproc.UsageOf(cmd.Process.Pid))
	}
	return all
}

func (s *server) processorTime() (total time.Duration) {
	for _, u := range s.usage() {
		total += u.Processor
	}
	return total
}

func (s *server) session(ctx context.Context, use func(*pgx.Conn) error) error {
	c, err := pgx.Connect(ctx, s.url)
	if err != nil {
		return err
	}
	return errors.Join(use(c), c.Close(ctx))
}

// execute sends statements one by one in a new session.
func (s *server) execute(ctx context.Context, statements ...string) error {
	return s.session(ctx, func(c *pgx.Conn) error {
		for _, sql := range statements {
			if _, err := c.Exec(ctx, sql); err != nil {
				return fmt.Errorf("%s: %.60s: %w", s.name, sql, err)
			}
		}
		return nil
	})
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
