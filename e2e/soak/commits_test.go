//go:build linux

package soak

import (
	"context"
	"fmt"
	"strconv"
)

// commitCounter finds lost and repeated commits of one writer. Each transaction increments the writer's row in the table commits.
type commitCounter struct {
	writer string
	// The row's value lies between these. They differ while the outcome of a COMMIT is unknown.
	least, most int
}

func newCommitCounter(c *cluster, writer string) *commitCounter {
	c.exec("CREATE TABLE IF NOT EXISTS commits (writer text PRIMARY KEY, n int NOT NULL)", "INSERT INTO commits VALUES ('"+writer+"', 0)")
	return &commitCounter{writer: writer}
}

// transact runs body in a counted transaction. After an error, the caller must close the session.
func (c *commitCounter) transact(ctx context.Context, s *session, isolation string, body func() error) error {
	if err := s.exec(ctx, "BEGIN ISOLATION LEVEL "+isolation); err != nil {
		return err
	}
	rows, err := s.query(ctx, "UPDATE commits SET n = n + 1 WHERE writer = '"+c.writer+"' RETURNING n - 1")
	if err != nil {
		return err
	}
	n, err := c.verify(rows)
	if err != nil {
		return err
	}
	if err := body(); err != nil {
		return err
	}
	c.most = max(c.most, n+1)
	if err := s.exec(ctx, "COMMIT"); err != nil {
		return err
	}
	c.least = n + 1
	return nil
}

// verify returns the stored count, or an error if the writer's commits cannot have left it.
func (c *commitCounter) verify(rows []string) (int, error) {
	if len(rows) != 1 {
		return 0, fmt.Errorf("%s has the counts %q", c.writer, rows)
	}
	n, err := strconv.Atoi(rows[0])
	if err == nil && (n < c.least || n > c.most) {
		err = fmt.Errorf("%s has %d commits, want %d to %d", c.writer, n, c.least, c.most)
	}
	return n, err
}

// settle verifies the count after an acknowledged commit. No earlier commit can follow that one, so the count is then known.
func (c *commitCounter) settle(ctx context.Context, s *session) error {
	rows, err := s.query(ctx, c.query())
	if err != nil {
		return err
	}
	n, err := c.verify(rows)
	if err == nil {
		c.least, c.most = n, n
	}
	return err
}

func (c *commitCounter) query() string {
	return "SELECT n FROM commits WHERE writer = '" + c.writer + "'"
}

// check verifies the count after the writer has stopped.
func (c *commitCounter) check(cluster *cluster) {
	if _, err := c.verify(cluster.rows(c.query())); err != nil {
		cluster.t.Error(err)
	}
}
