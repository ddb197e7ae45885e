package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
)

// restore is one run of Restore.
type restore struct {
	Options
	*selection
	origin
	client *client.Client
	target *metastore.MetaSnapshot // before the restore
	old    []*catalog.Table        // that are replaced
	// oldObjects are the functions and types that are replaced.
	oldObjects []*catalog.Object
	// creates overrides whether an object is restored, or substituted by the target's.
	creates map[catalog.ObjectID]bool
	// adopts is set if the backup's cluster-wide state, such as settings, replaces the target's.
	adopts bool
	// superseded are the target's renamed views and functions that are dropped, and displaced are its functions and types
	// that get another name instead of being dropped.
	superseded, displaced map[catalog.TableID]bool
	clearing              *clearing

	// shift is added to the origins of the tables. See catalog.Table.OriginIn.
	shift int64

	area *stagingArea
	// toStaged points a default to the staged sequences.
	toStaged *strings.Replacer
	// grants give the staged objects their owners and privileges. They wait for the swap, which creates the roles.
	grants script

	excluded map[catalog.TableID]bool
	mu       sync.Mutex                 // guards skipped while several tables are worked on
	skipped  map[catalog.TableID]string // with the reasons
	// skippedKeys describes the foreign keys that have failed.
	skippedKeys []string

	sourceOwners sequenceOwners
	// outsideUsers has the target's tables that are not replaced.
	outsideUsers sequenceUsers
}

// unchanged introduces the error of a restore that has not committed.
const unchanged = "no table was restored, and nothing else has changed"

// Restore restores a backup or a moment, whole or in part. It builds the tables and views in staging schemas,
// and makes all other changes in one transaction. A failure before its commit changes nothing.
func Restore(ctx context.Context, o Options) (err error) {
	defer holdBallast()()
	r := &restore{Options: o, shift: rand.Int64(), skipped: map[catalog.TableID]string{}, creates: map[catalog.ObjectID]bool{}}
	r.superseded, r.displaced = map[catalog.TableID]bool{}, map[catalog.TableID]bool{}
	r.origin, err = openOrigin(ctx, o)
	if err != nil {
		return err
	}
	defer closeOrigin(r.origin)
	warning := archiveWarning(ctx, o, r.origin)
	_, _ = fmt.Fprint(o.Status, warning) // It comes in time to interrupt, and again beside the result.
	if o.Keys.CanDecrypt() && r.manifest.encrypted == nil {
		r.note("this backup is not encrypted, so the private key is not used")
	}
	r.excluded, err = excluded(r.manifest.Catalog, o.Exclude, "backup", r.note)
	if err != nil {
		return err
	}
	if o.WithoutTTL {
		for _, t := range r.manifest.Catalog.Tables {
			t.TTL = nil
		}
	}
	r.client, err = o.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { r.client.Close() }()
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if err := r.apply(ctx); err != nil {
		return err
	}
	if err := r.refreshViews(ctx); err != nil {
		return errors.Join(err, r.skippedError())
	}
	if o.TakeOver && len(o.Tables) == 0 {
		if err := r.from.setSuccessor(ctx, r.target.ClusterID, r.manifest, len(r.excluded)+len(r.skipped) == 0); err != nil { // The tables are restored all the same.
			r.note("this cluster cannot add its backups to %s: %s", r.from.root, brief(err))
		}
	}
	if expiring := slices.DeleteFunc(slices.Clone(r.tables), func(t *catalog.Table) bool { return t.TTL == nil }); len(expiring) > 0 {
		r.note("the ttl of %s removes the rows that have expired by now; --without-ttl keeps them", nameList(expiring))
	}
	_, _ = fmt.Fprint(o.Status, warning)
	what, summary := describeOrigin(r.origin, r.rows())
	if len(o.Tables) > 0 {
		what = nameList(slices.Concat(r.tables, r.views)) + " from " + what
	} else if len(r.excluded)+len(r.skipped) > 0 {
		what = "a part of " + what
	}
	_, err = fmt.Fprintf(o.Out, "restored %s: %s\n", what, summary)
	return errors.Join(err, r.skippedError())
}

// prepare plans the restore and checks its files. It changes nothing.
func (r *restore) prepare(ctx context.Context) (err error) {
	r.target, err = dumpCatalog(ctx, r.client)
	if err != nil {
		return err
	}
	if err := checkGatedSQL(r.manifest.Catalog, r.target.Compatibility); err != nil {
		return err
	}
	r.manifest = withNumerics(r.manifest, r.target.Compatibility)
	r.manifest = withFormerFiles(r.manifest, r.changedSinceBase(), r.target.Compatibility)
	useCurrentRowTypes(r.target)
	useCurrentRowTypes(r.manifest.Catalog)
	metastore.Index(r.target, nil)
	metastore.Index(r.manifest.Catalog, nil)
	r.sourceOwners = findSequenceOwners(r.manifest.Catalog)
	if err := r.requireSuperuser(ctx); err != nil {
		return err
	}
	r.adopts = len(r.Tables) == 0 && (r.Replace || len(r.target.Tables)+len(r.target.Views) == 0)
	held := dropHeldTTLs(r)
	noBucket, wereCold := dropColdAfter(r.manifest.Catalog, r.target)
	if err := r.plan(); err != nil {
		return err
	}
	if err := checkTargetVersion(slices.Concat(r.tables, r.views), r.objects, r.target.Compatibility); err != nil {
		return err
	}
	if copies := slices.DeleteFunc(slices.Clone(r.tables), func(t *catalog.Table) bool { return !held[t.ID] }); len(copies) > 0 {
		r.note("the copy of %s has no ttl, because its expiry waited for a rollup", nameList(copies))
	}
	if local := slices.DeleteFunc(slices.Clone(r.tables), func(t *catalog.Table) bool { return !wereCold[t.ID] }); len(local) > 0 {
		r.note("%s will have no cold_after, and will need disk space for all rows: %s", nameList(local), noBucket)
	}
	switch m := r.manifest; {
	case len(r.Tables) > 0:
		for _, o := range r.oldObjects {
			if o.Function == nil {
				r.note("%s is replaced by its definition in the backup", o)
			}
		}
	case r.moment != nil && len(m.Patterns) > 0:
		r.note("the archive was taken without %s", firstNames(m.Patterns))
	case len(m.Excluded) > 0:
		r.note("the backup was taken without %s", firstNames(m.Excluded))
	}
	damaged, lost, err := checkOrigin(ctx, r.Options, r.origin, r.rows())
	if err != nil {
		return err
	}
	return r.skipDamaged(damaged, lost)
}

// rows returns the manifest's entries for the selection.
func (r *restore) rows() []*rows {
	return slices.DeleteFunc(slices.Clone(r.manifest.Tables), func(t *rows) bool { return r.placed[t.ID] == nil })
}

func (r *restore) note(format string, args ...any) { printNote(r.Options, format, args...) }

// staging returns the name of the staging schema for a schema.
func (r *restore) staging(schema string) string { return r.area.schemaFor(schema) }

// schemas lists the schemas that receive relations, objects or sequences.
func (r *restore) schemas() (names []string) {
	for _, t := range slices.Concat(r.tables, r.views) {
		names = append(names, t.Schema)
	}
	for _, q := range r.sequences {
		names = append(names, r.sequenceSchema(q))
	}
	for _, o := range r.objects {
		names = append(names, cmp.Or(r.Into, o.Schema))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// script is a list of statements.
type script []string

func (s *script) add(format string, args ...any) { *s = append(*s, fmt.Sprintf(format, args...)) }

// run runs statements up to the first that fails.
func (r *restore) run(ctx context.Context, statements ...string) error {
	return script(statements).run(ctx, r.client)
}

func (s script) run(ctx context.Context, c *client.Client) error {
	for _, statement := range s {
		if _, err := c.Exec(ctx, statement); err != nil {
			shown, _, _ := strings.Cut(statement, " PASSWORD '")
			return fmt.Errorf("%s: %w", shown, err)
		}
	}
	return nil
}

// steps runs statements up to the first that fails, and collects that one and the later ones.
type steps struct {
	client *client.Client
	err    error
	left   script
}

func (p *steps) run(ctx context.Context, statements ...string) {
	for _, statement := range statements {
		if p.err == nil {
			p.err = script{statement}.run(ctx, p.client)
		}
		if p.err != nil {
			p.left = append(p.left, statement)
		}
	}
}

// sessions is how many tables are defined at a time. A new table mostly waits for an election.
const sessions = 16

// reconnect replaces the main session, which may have timed out during a long step.
func (r *restore) reconnect(ctx context.Context) error {
	c, err := r.connect(ctx)
	if err == nil {
		r.client.Close()
		r.client = c
	}
	return err
}

// inSessions calls f for each table, in several sessions. A failure lets the running
// statements end, so that no table appears after the staging schemas are dropped.
func (r *restore) inSessions(ctx context.Context, tables []*catalog.Table, f func(*client.Client, *catalog.Table) error) error {
	group, failed := errgroup.WithContext(ctx)
	for first := range min(sessions, len(tables)) {
		group.Go(func() error {
			c, err := r.connect(ctx)
			if err != nil {
				return err
			}
			defer c.Close()
			for i := first; i < len(tables) && err == nil; i += sessions {
				if err = failed.Err(); err == nil {
					err = f(c, tables[i])
				}
			}
			return err
		})
	}
	return group.Wait()
}

// apply stages the selection, and swaps it in.
func (r *restore) apply(ctx context.Context) error {
	if err := r.reconnect(ctx); err != nil {
		return err
	}
	swap, err := planSwap(ctx, r)
	if err != nil {
		return fmt.Errorf("%s: %w", unchanged, err)
	}
	r.clearing.announceDrops()
	inUse := stagingSchemasInUse(r.target)
	for _, schema := range inUse {
		r.note("schema %s of an earlier restore stays, because a default uses a sequence in it", schema)
	}
	r.area = newStagingArea(r.Options, r.source.ClusterID, r.schemas(), inUse)
	defer r.area.keep(ctx)()
	if err := r.build(ctx); err != nil {
		if blamed := (*relationError)(nil); errors.As(err, &blamed) {
			err = fmt.Errorf("%w\n--continue-on-error restores the other tables", err)
		}
		return errors.Join(fmt.Errorf("%s: %w", unchanged, err), r.area.discard(ctx))
	}
	return swap.run(ctx)
}

// build creates the staged relations with their rows and definitions.
func (r *restore) build(ctx context.Context) error {
	for {
		err := r.stage(ctx)
		if err == nil {
			return nil
		}
		// Other definitions may already refer to the relation that has failed, so all are built anew.
		if err := r.tolerate(err); err != nil {
			return err
		}
		if err := r.plan(); err != nil {
			return err
		}
	}
}

// stage builds the selection in empty staging schemas.
func (r *restore) stage(ctx context.Context) error {
	r.grants = nil
	if err := r.area.reset(ctx, r.client, r.schemas()); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{r.createTypes, r.createTables, r.loadRows} {
		if err := step(ctx); err != nil {
			return err
		}
		if err := r.plan(); err != nil {
			return err
		}
	}
	if err := r.reconnect(ctx); err != nil {
		return err
	}
	return r.define(ctx)
}
