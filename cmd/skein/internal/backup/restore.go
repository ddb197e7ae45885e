package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/client"
	"skein/internal/metastore"
	"skein/internal/staging"
	"skein/sql/bind"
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
	// stagings are the staging schemas, and toStaged points a default to the staged sequences.
	stagings []string
	toStaged *strings.Replacer

	excluded map[catalog.TableID]bool
	mu       sync.Mutex                 // guards skipped while several tables are worked on
	skipped  map[catalog.TableID]string // with the reasons

	sourceOwners sequenceOwners
	// outsideUsers has the target's tables that are not replaced.
	outsideUsers sequenceUsers
}

// Restore restores a backup or a moment, whole or in part. It builds the tables and views in staging schemas,
// and moves them into place in one transaction. A failure before that changes none of them.
func Restore(ctx context.Context, o Options) (err error) {
	defer holdBallast()()
	r := &restore{Options: o, skipped: map[catalog.TableID]string{}, creates: map[catalog.ObjectID]bool{}}
	if r.origin, err = openOrigin(ctx, o); err != nil {
		return err
	}
	defer closeOrigin(r.origin)
	warning := archiveWarning(ctx, o, r.origin)
	_, _ = fmt.Fprint(o.Status, warning) // It comes in time to interrupt, and again beside the result.
	if o.Keys.CanDecrypt() && r.manifest.encrypted == nil {
		r.note("this backup is not encrypted, so the private key is not used")
	}
	if r.excluded, err = excluded(r.manifest.Catalog, o.Exclude, "backup", r.note); err != nil {
		return err
	}
	if o.WithoutTTL {
		for _, t := range r.manifest.Catalog.Tables {
			t.TTL = nil
		}
	}
	if r.client, err = o.connect(ctx); err != nil {
		return err
	}
	defer func() { r.client.Close() }()
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if err := r.build(ctx); err != nil {
		if blamed := (*relationError)(nil); errors.As(err, &blamed) {
			err = fmt.Errorf("%w\n--continue-on-error restores the other tables", err)
		}
		return errors.Join(fmt.Errorf("no table was restored: %w", err), r.dropStaging(ctx))
	}
	if err := r.swap(ctx); err != nil {
		return err
	}
	if err := r.finish(ctx); err != nil {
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
	if r.target, err = dumpCatalog(ctx, r.client); err != nil {
		return err
	}
	r.manifest = withNumerics(r.manifest, r.target.Compatibility)
	metastore.Index(r.target, nil)
	metastore.Index(r.manifest.Catalog, nil)
	r.sourceOwners = findSequenceOwners(r.manifest.Catalog)
	if err := r.requireSuperuser(ctx); err != nil {
		return err
	}
	r.adopts = len(r.Tables) == 0 && (r.Replace || len(r.target.Tables)+len(r.target.Views) == 0)
	if err := r.plan(); err != nil {
		return err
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

// staging returns the name of the staging schema for a schema. The name is deterministic, so a repeated restore cleans
// up after an interrupted one.
func (r *restore) staging(schema string) string {
	return staging.Schema(fmt.Appendln(nil, r.source.ClusterID, r.Tables, r.Into, schema))
}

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

// build creates the roles and schemas, and the staged relations with their rows and definitions.
func (r *restore) build(ctx context.Context) error {
	if err := r.reconnect(ctx); err != nil {
		return err
	}
	me, err := r.client.Ask(ctx, "SELECT current_user")
	if err != nil {
		return err
	}
	var s script
	r.addRoles(&s, me)
	r.addClosing(&s)
	r.addSchemas(&s)
	if !r.adopts { // After an interruption, the next run could not tell which roles are new.
		r.addRoleGrants(&s)
	}
	if err := r.run(ctx, s...); err != nil {
		return err
	}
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
	var s script
	for _, schema := range r.schemas() {
		name := r.staging(schema)
		if !slices.Contains(r.stagings, name) {
			r.stagings = append(r.stagings, name)
		}
		s.add("DROP SCHEMA IF EXISTS %s CASCADE", name)
		s.add("CREATE SCHEMA %s", name)
	}
	if err := r.run(ctx, s...); err != nil {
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

func (r *restore) dropStaging(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	for _, name := range r.stagings {
		if err := r.run(ctx, "DROP SCHEMA IF EXISTS "+name+" CASCADE"); err != nil {
			return fmt.Errorf("the schemas named skein_restore_... are left over, and the same command removes them: %w", err)
		}
	}
	return nil
}

// swap drops what is replaced and moves the staged relations into place.
func (r *restore) swap(ctx context.Context) error {
	s := script{"BEGIN"}
	var oldTables, oldTypes []string
	var afterTables script
	inTables := append(called(r.old...), domainMembers(r.oldObjects)...)
	for _, o := range r.oldObjects {
		if o.Function == nil {
			oldTypes = append(oldTypes, o.QualifiedName())
		} else if slices.Contains(inTables, catalog.TableID(o.ID)) {
			afterTables.add("DROP FUNCTION IF EXISTS %s CASCADE", bind.FormatSignature(o))
		} else {
			s.add("DROP FUNCTION IF EXISTS %s CASCADE", bind.FormatSignature(o))
		}
	}
	for _, t := range r.old {
		if t.View == nil {
			oldTables = append(oldTables, qualified(t.Schema, t.Name))
		} else { // All that depends on it is replaced too.
			s.add("DROP %s IF EXISTS %s CASCADE", t.Kind(), qualified(t.Schema, t.Name))
		}
	}
	if oldTables != nil {
		s.add("DROP TABLE %s", strings.Join(oldTables, ", "))
	}
	s = append(s, afterTables...)
	if oldTypes != nil {
		s.add("DROP TYPE %s", strings.Join(oldTypes, ", "))
	}
	for _, o := range slices.Backward(r.objects) { // A signature names the staged types.
		s.add("ALTER %s %s SET SCHEMA %s", o.Kind(), bind.FormatSignature(r.stagedObject(o.ID)), sqllex.QuoteName(cmp.Or(r.Into, o.Schema)))
	}
	for _, t := range slices.Concat(r.tables, r.views) {
		s.add("ALTER %s %s SET SCHEMA %s", t.Kind(), r.stagedName(t), sqllex.QuoteName(t.Schema))
	}
	r.addRestrictedMembers(&s)
	if err := r.run(ctx, s...); err != nil {
		return errors.Join(fmt.Errorf("no table was restored: %w", err), r.run(context.WithoutCancel(ctx), "ROLLBACK"), r.dropStaging(ctx))
	}
	if err := r.run(ctx, "COMMIT"); err != nil {
		return fmt.Errorf("the tables may or may not be in place; run the restore again with --replace: %w", err)
	}
	return nil
}

// finish restores what cannot be changed in a transaction. It continues after an object fails.
func (r *restore) finish(ctx context.Context) error {
	var failures []error
	for _, q := range r.sequences {
		failures = append(failures, r.run(ctx, r.placeSequence(q)...))
	}
	if errors.Join(failures...) == nil { // Otherwise a staging schema still has a sequence in use.
		failures = append(failures, r.dropStaging(ctx))
	}
	for _, s := range slices.Concat(r.outsideForeignKeys(), r.clusterWide()) {
		failures = append(failures, r.run(ctx, s...))
	}
	if err := errors.Join(append(failures, r.refreshViews(ctx))...); err != nil {
		return fmt.Errorf("the tables are restored, but these statements failed; run them once their cause is mended:\n%w", err)
	}
	return nil
}
