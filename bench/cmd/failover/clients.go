package main

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/bench/internal/skeinproc"
	"skein/internal/testing/compare"
)

const (
	rowsTable = `CREATE TABLE rows (writer BIGINT, id BIGINT, v BIGINT NOT NULL, PRIMARY KEY (writer, id))
		PARTITION BY HASH (id) WITH (tablets = %d, replicas = %d)`
	// pace is the pause between a client's statements, which keeps the machine mostly idle.
	pace = 5 * time.Millisecond
	// mostWaited is the timeout of a statement, including its retries.
	mostWaited = time.Minute
)

// clients write and read while workers are killed. Each retries the statements that fail with a retryable SQLSTATE.
type clients struct {
	writers []*writer
	readers []*pulse
	ingests []*ingester
	running sync.WaitGroup
	cancel  context.CancelFunc // ends the clients after their statements
	failed  chan error
}

// pulse keeps the longest time between two successes of a client.
type pulse struct {
	mu            sync.Mutex
	last          time.Time
	longest       time.Duration
	began, served time.Time // the last reset, and when a statement begun after it succeeded
}

func (p *pulse) success(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.longest = max(p.longest, now.Sub(p.last))
	p.last = now
	if p.served.IsZero() && began.After(p.began) {
		p.served = now
	}
}

func (p *pulse) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.longest, p.began, p.served = 0, time.Now(), time.Time{}
}

func (p *pulse) isServed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.served.IsZero()
}

// waited includes the time since the last success.
func (p *pulse) waited() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.longest, time.Since(p.last))
}

// writer inserts the rows 0, 1, ... of its own.
type writer struct {
	pulse
	id    int
	acked atomic.Int64 // rows that were acknowledged
}

// valueOf is what a row holds.
func valueOf(writer, id int64) int64 { return writer*1_000_003 + id*7 }

func startClients(ctx context.Context, o *options, address string) (*clients, error) {
	working, cancel := context.WithCancel(ctx)
	c := &clients{cancel: cancel, failed: make(chan error, o.writers+o.readers+o.ingest)}
	start := func(work func(context.Context, *skeinproc.Client) error) error {
		client, err := skeinproc.Dial(address)
		if err != nil {
			return err
		}
		c.running.Go(func() {
			if err := errors.Join(work(working, client), client.Close()); err != nil {
				c.failed <- err
			}
		})
		return nil
	}
	for i := range o.writers {
		w := &writer{id: i, pulse: pulse{last: time.Now()}}
		c.writers = append(c.writers, w)
		if err := start(w.run); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	for range o.readers {
		p := &pulse{last: time.Now()}
		c.readers = append(c.readers, p)
		if err := start(func(ctx context.Context, client *skeinproc.Client) error { return c.read(ctx, client, p) }); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	for i := range o.ingest {
		g := &ingester{id: int64(i), pulse: pulse{last: time.Now()}}
		c.ingests = append(c.ingests, g)
		if err := start(g.run); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	return c, nil
}

// stop ends the clients after their current statements, and returns their failures.
func (c *clients) stop() error {
	c.cancel()
	c.running.Wait()
	close(c.failed)
	var errs []error
	for err := range c.failed {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// wait lets the clients work for a while.
func (c *clients) wait(ctx context.Context, d time.Duration) error {
	if len(c.failed) > 0 {
		return errors.New("a client has failed")
	}
	return pause(ctx, d)
}

func (c *clients) reset() {
	for _, p := range c.pulses() {
		p.reset()
	}
	for _, g := range c.ingests {
		g.reset()
	}
}

func (c *clients) pulses() []*pulse {
	all := slices.Clone(c.readers)
	for _, w := range c.writers {
		all = append(all, &w.pulse)
	}
	return all
}

// served waits until each client has completed a statement that began after the last reset.
func (c *clients) served(ctx context.Context) error {
	for slices.ContainsFunc(c.pulses(), func(p *pulse) bool { return !p.isServed() }) {
		if err := c.wait(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// waits are the longest ones of all clients.
type waits struct{ reads, writes, ingests time.Duration }

func (c *clients) longest() (most waits) {
	for _, p := range c.readers {
		most.reads = max(most.reads, p.waited())
	}
	for _, w := range c.writers {
		most.writes = max(most.writes, w.waited())
	}
	for _, g := range c.ingests {
		most.ingests = max(most.ingests, g.waited())
	}
	return most
}

func (c *clients) written() (n int64) {
	for _, w := range c.writers {
		n += w.acked.Load()
	}
	return n
}

// statePattern finds the SQLSTATE in an error's text.
var statePattern = regexp.MustCompile(`SQLSTATE ([0-9A-Z]{5})`)

func stateOf(err error) string {
	if found := statePattern.FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// retryable SQLSTATEs are those of lost connections and workers, and of
// transactions that were aborted or whose outcome is not known.
var retryable = []string{"08006", "57P03", "40001", "40003"}

// persist retries a statement until it succeeds or fails permanently. An unacknowledged attempt may have taken effect,
// so again tells the statement whether this is a retry.
func persist(ctx context.Context, statement func(ctx context.Context, again bool) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), mostWaited)
	defer cancel()
	for again := false; ; again = true {
		err := statement(ctx, again)
		if err == nil || !slices.Contains(retryable, stateOf(err)) || ctx.Err() != nil {
			return err
		}
		if err := pause(ctx, pace); err != nil {
			return err
		}
	}
}

func (w *writer) run(ctx context.Context, client *skeinproc.Client) error {
	for ctx.Err() == nil {
		id, began := w.acked.Load(), time.Now()
		text := fmt.Sprintf("INSERT INTO rows VALUES (%d, %d, %d)", w.id, id, valueOf(int64(w.id), id))
		err := persist(ctx, func(ctx context.Context, again bool) error {
			began = time.Now()
			err := client.Exec(ctx, text)
			if again && err != nil && stateOf(err) == "23505" {
				return nil // stored by the attempt before
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
		w.acked.Store(id + 1)
		w.success(began)
		_ = pause(ctx, pace) // the loop's condition looks at ctx
	}
	return nil
}

// read asks for rows that were acknowledged before, the newest ones mostly.
func (c *clients) read(ctx context.Context, client *skeinproc.Client, p *pulse) error {
	for ctx.Err() == nil {
		w := c.writers[rand.IntN(len(c.writers))]
		acked := w.acked.Load()
		if acked == 0 {
			_ = pause(ctx, pace)
			continue
		}
		id, began := max(acked-1-rand.Int64N(5), 0), time.Now()
		text := fmt.Sprintf("SELECT v FROM rows WHERE writer = %d AND id = %d", w.id, id)
		var rows compare.Rows
		err := persist(ctx, func(ctx context.Context, _ bool) (err error) {
			began = time.Now()
			rows, _, err = client.Query(ctx, text)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
		if len(rows) != 1 || number(rows[0][0]) != fmt.Sprint(valueOf(int64(w.id), id)) {
			return fmt.Errorf("%s: %v, the row was acknowledged with %d", text, rows, valueOf(int64(w.id), id))
		}
		p.success(began)
		_ = pause(ctx, pace)
	}
	return nil
}

// check compares the table with the acknowledged writes. There must be no other rows, because every write was retried
// until it was acknowledged.
func (c *clients) check(ctx context.Context, client *skeinproc.Client) error {
	for _, w := range c.writers {
		rows, _, err := client.Query(ctx, fmt.Sprintf("SELECT id, v FROM rows WHERE writer = %d ORDER BY id", w.id))
		if err != nil {
			return err
		}
		if int64(len(rows)) != w.acked.Load() {
			return fmt.Errorf("writer %d has %d rows, %d were acknowledged", w.id, len(rows), w.acked.Load())
		}
		for i, row := range rows {
			if got, want := number(row[0])+" "+number(row[1]), fmt.Sprint(i, " ", valueOf(int64(w.id), int64(i))); got != want {
				return fmt.Errorf("row %d of writer %d is %s, not %s", i, w.id, got, want)
			}
		}
	}
	return checkIngests(ctx, client, c.ingests)
}

// number prints an integer of a result.
func number(v compare.Value) string {
	if r, ok := v.(*big.Rat); ok {
		return r.RatString()
	}
	return fmt.Sprint(v)
}
