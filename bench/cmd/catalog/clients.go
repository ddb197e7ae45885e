package main

import (
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// postgresTarget bounds the time of a client's introspection, relative to PostgreSQL.
const postgresTarget = 3

//go:embed Walk.java
var walkSource []byte

func output(ctx context.Context, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", program, err)
	}
	return string(out), nil
}

// client runs one of PostgreSQL's programs, and checks that it shows the keys of enough tables.
func (r *run) client(ctx context.Context, tables int, program string, args ...string) error {
	out, err := output(ctx, filepath.Join(r.pgBin, program), args...)
	if keys := strings.Count(out, "PRIMARY KEY"); err == nil && keys < tables {
		return fmt.Errorf("%s shows %d primary keys, not %d", program, keys, tables)
	}
	return err
}

// describes names other tables in each turn, so that cached plans do not answer.
func (r *run) describes(ctx context.Context) error {
	const tables = 10
	described := map[*server]int{}
	turn := func(s *server) (cost, error) {
		args := []string{"--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname", s.url}
		for range tables {
			args = append(args, "--command", fmt.Sprint(`\d s0.t`, described[s]%schemaTables))
			described[s]++
		}
		return s.timed(tables, func() error { return r.client(ctx, tables, "psql", args...) })
	}
	if err := r.compare(`\d t`, r.small, growthTarget, r.turns, turn); err != nil {
		return err
	}
	return r.compare(`\d t`, r.postgres, postgresTarget, r.turns, turn)
}

func (r *run) dumps(ctx context.Context) error {
	return r.compare("pg_dump --schema-only", r.postgres, postgresTarget, min(r.turns, 3), func(s *server) (cost, error) {
		return s.timed(1, func() error { return r.client(ctx, r.tables, "pg_dump", "--schema-only", "--dbname", s.url) })
	})
}

// walks leaves out the start of the JVM, and takes another schema in each turn.
func (r *run) walks(ctx context.Context) error {
	source := filepath.Join(r.data, "Walk.java")
	if err := os.WriteFile(source, walkSource, 0o644); err != nil {
		return err
	}
	walked := map[*server]int{}
	return r.compare("JDBC walk of one schema", r.postgres, postgresTarget, min(r.turns, 3), func(s *server) (c cost, _ error) {
		u, err := url.Parse(s.url)
		if err != nil {
			return c, err
		}
		password, _ := u.User.Password()
		schema := fmt.Sprint("s", walked[s]%(r.tables/schemaTables))
		walked[s]++
		out, err := output(ctx, "java", "-cp", r.jdbc, source, "jdbc:postgresql://"+u.Host+u.Path, u.User.Username(), password, schema)
		if err != nil {
			return c, err
		}
		const want = schemaTables * (tableColumns + 2) // with a key and its index
		var rows int
		if _, err := fmt.Sscan(out, &rows, &c.elapsed); err != nil || rows != want {
			return c, fmt.Errorf("the walk on %s has printed %q, not %d rows and a time", s.name, out, want)
		}
		return c, nil
	})
}
