package backup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
)

const (
	// leaseRenewal is the pause between two renewals of a staging.Lease.
	leaseRenewal = 3 * time.Second
	// leaseMargin is by how much the lease outlasts Options.Retry.
	leaseMargin = 30 * time.Second
	// cleanupTimeout bounds a step that follows an interruption.
	cleanupTimeout = 30 * time.Second
)

// stagingArea is the staging schemas of one restore, with the lease that keeps the cluster from dropping them. Their
// names are deterministic, so a repeated restore replaces those of an interrupted one at once.
type stagingArea struct {
	options Options
	seed    []byte
	// prefixes begin the names of these schemas, and of those that release 0.5 makes for the same command.
	prefixes map[string]bool
	renewed  atomic.Int64 // when the last successful renewal began, in Unix seconds, which also count a suspension

	mu      sync.Mutex
	numbers map[string]int // by the schema that is restored
}

var stagedReference = regexp.MustCompile(`\('"?(skein_restore_[0-9a-f]+)"?\.`)

// stagingSchemasInUse lists the staging schemas with a sequence that a table outside them uses. A restore that moves its
// sequences after its commit may leave those behind.
func stagingSchemasInUse(c *metastore.MetaSnapshot) (schemas []string) {
	for reference := range findSequenceUsers(c.Tables) {
		if match := stagedReference.FindStringSubmatch(reference); match != nil && staging.IsSchema(match[1]) {
			schemas = append(schemas, match[1])
		}
	}
	slices.Sort(schemas)
	return slices.Compact(schemas)
}

// newStagingArea avoids the prefixes of the schemas in use, so that neither a removal nor the end of the lease drops those.
func newStagingArea(o Options, cluster string, schemas, inUse []string) *stagingArea {
	a := &stagingArea{options: o, seed: fmt.Appendln(nil, cluster, o.Tables, o.Into), numbers: map[string]int{}}
	for slices.ContainsFunc(inUse, func(schema string) bool { return staging.Prefix(schema) == staging.Prefix(a.leaseSchema()) }) {
		a.seed = append(a.seed, '+')
	}
	a.prefixes = map[string]bool{staging.Prefix(a.leaseSchema()): true}
	for _, schema := range schemas {
		a.prefixes[staging.Prefix(staging.Schema(fmt.Appendln(nil, cluster, o.Tables, o.Into, schema), 0))] = true
	}
	for _, schema := range inUse {
		delete(a.prefixes, staging.Prefix(schema))
	}
	return a
}

// schemaFor returns the name of the staging schema for a schema.
func (a *stagingArea) schemaFor(schema string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.numbers[schema] == 0 {
		a.numbers[schema] = len(a.numbers) + 1
	}
	return staging.Schema(a.seed, a.numbers[schema])
}

func (a *stagingArea) leaseSchema() string { return staging.Schema(a.seed, 0) }

func (a *stagingArea) leaseSeconds() int64 {
	return int64((max(a.options.Retry, 0) + leaseMargin) / time.Second)
}

// createLease returns one request, so that a kill leaves no schema without the lease.
func (a *stagingArea) createLease() string {
	return fmt.Sprintf("CREATE SCHEMA %s; CREATE SEQUENCE %[1]s.%s START WITH %d", a.leaseSchema(), staging.Lease, a.leaseSeconds())
}

// leased reports whether it is too early for the cluster to have dropped the schemas.
func (a *stagingArea) leased() bool { return time.Now().Unix()-a.renewed.Load() < a.leaseSeconds() }

// reset leaves only the lease, and an empty staging schema for each of some schemas.
func (a *stagingArea) reset(ctx context.Context, c *client.Client, schemas []string) error {
	s, err := a.removal(ctx, c)
	if err != nil {
		return err
	}
	s = append(s, a.createLease())
	for _, schema := range schemas {
		s.add("CREATE SCHEMA %s", a.schemaFor(schema))
	}
	a.renewed.Store(time.Now().Unix())
	return s.run(ctx, c)
}

// removal returns the statements that drop the existing schemas. That of the lease follows those that it covers.
func (a *stagingArea) removal(ctx context.Context, c *client.Client) (s script, _ error) {
	names, err := c.Ask(ctx, "SELECT coalesce(string_agg(nspname::text, ' ' ORDER BY nspname DESC), '') FROM pg_catalog.pg_namespace"+
		" WHERE nspname ~ '^skein_restore_[0-9a-f]+$'")
	for name := range strings.FieldsSeq(names) {
		if staging.IsSchema(name) && a.prefixes[staging.Prefix(name)] {
			s.add("DROP SCHEMA IF EXISTS %s CASCADE", name)
		}
	}
	return s, err
}

// discard drops the schemas after a failure, even if ctx has ended.
func (a *stagingArea) discard(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	err := a.options.inSession(ctx, func(c *client.Client) error {
		s, err := a.removal(ctx, c)
		if err != nil {
			return err
		}
		return s.run(ctx, c)
	})
	if err != nil {
		return fmt.Errorf("the schemas named skein_restore_... are left over, until the cluster or the same command removes them: %w", err)
	}
	return nil
}

// keep renews the lease until the returned function is called.
func (a *stagingArea) keep(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() {
		for sleep(ctx, leaseRenewal) {
			// The next session tries again. If the lease expires meanwhile, the restore's own statements fail.
			_ = a.options.inSession(ctx, func(c *client.Client) error { return a.renew(ctx, c) })
		}
	})
	return func() { cancel(); running.Wait() }
}

// renew advances the lease until that fails or ctx ends.
func (a *stagingArea) renew(ctx context.Context, c *client.Client) error {
	for {
		now := time.Now().Unix()
		trying, cancel := context.WithTimeout(ctx, leaseMargin)
		_, err := c.Exec(trying, fmt.Sprintf("SELECT setval('%s.%s', %d)", a.leaseSchema(), staging.Lease, now))
		if cancel(); err != nil {
			return err
		}
		if a.renewed.Store(now); !sleep(ctx, leaseRenewal) {
			return nil
		}
	}
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
