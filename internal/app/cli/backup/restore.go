package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/app/cli/client"
)

// stagingName matches the schemas in which a restore builds its tables.
var stagingName = regexp.MustCompile(`^skein_restore_[0-9a-f]{16}$`)

// restore is one run of Restore.
type restore struct {
	Options
	*selection
	from     *location
	manifest *manifest
	client   *client.Client
	target   *consensus.MetaSnapshot // before the restore
	old      []*catalog.Table        // that are replaced
	// adopts says that the backup decides what belongs to the whole cluster, such as settings.
	adopts bool
}

// Restore restores a backup, or some of its tables. It builds the tables in staging schemas,
// and moves them into place in one transaction. A failure before that changes no table.
func Restore(ctx context.Context, o Options) (err error) {
	r := &restore{Options: o}
	if r.from, err = openLocation(ctx, o, false); err != nil {
		return err
	}
	defer r.from.store.Close()
	if r.manifest, err = r.from.chooseRepaired(ctx, o.Manifest); err != nil {
		return err
	}
	if r.selection, err = selectObjects(r.manifest.Catalog, o); err != nil {
		return err
	}
	if r.client, err = o.Dial(); err != nil {
		return err
	}
	defer func() { r.client.Close() }()
	if r.target, err = dumpCatalog(ctx, r.client); err != nil {
		return err
	}
	withoutStaging(r.target)
	r.adopts = len(o.Tables) == 0 && (o.Replace || len(r.target.Tables)+len(r.target.Views) == 0)
	if r.old, err = r.replaced(r.target, o); err != nil {
		return err
	}
	if err := r.checkViewSources(r.target); err != nil {
		return err
	}
	if err := r.from.verify(ctx, o, r.files()); err != nil {
		return err
	}
	if err := r.build(ctx); err != nil {
		return errors.Join(fmt.Errorf("no table was restored: %w", err), r.dropStaging(ctx))
	}
	if err := r.swap(ctx); err != nil {
		return err
	}
	if err := r.finish(ctx); err != nil {
		return err
	}
	what := "the backup"
	if len(o.Tables) > 0 {
		what = nameList(slices.Concat(r.tables, r.views)) + " from the backup"
	}
	_, err = fmt.Fprintf(o.Out, "restored %s of %s: %s\n", what, r.manifest.Taken.Format(time.RFC3339), describe(len(r.tables), r.files()))
	return err
}

func (r *restore) files() []file {
	return r.manifest.filesOf(func(id catalog.TableID) bool { return r.placed[id] != nil })
}

func (r *restore) note(format string, args ...any) {
	_, _ = fmt.Fprintf(r.Status, "note: "+format+"\n", args...) // The restore does not depend on it.
}

// staging returns the staging schema for a schema. The same command gets the same names, so it
// removes what its interrupted run has left.
func (r *restore) staging(schema string) string {
	sum := sha256.Sum256(fmt.Appendln(nil, r.source.ClusterID, r.Tables, r.Into, schema))
	return fmt.Sprintf("skein_restore_%x", sum[:8])
}

// schemas lists the schemas that receive tables or sequences.
func (r *restore) schemas() (names []string) {
	for _, t := range r.tables {
		names = append(names, t.Schema)
	}
	for _, q := range r.sequences {
		names = append(names, r.sequenceSchema(q))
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

// createSessions is how many tables are created at a time. CREATE TABLE mostly waits for an election.
const createSessions = 16

// createTables runs independent scripts in several sessions. A failure lets the running
// statements end, so that no table appears after the staging schemas are dropped.
func (r *restore) createTables(ctx context.Context, scripts []script) error {
	group, failed := errgroup.WithContext(ctx)
	for first := range min(createSessions, len(scripts)) {
		group.Go(func() error {
			c, err := r.Dial()
			if err != nil {
				return err
			}
			defer c.Close()
			for i := first; i < len(scripts) && err == nil; i += createSessions {
				if err = failed.Err(); err == nil {
					err = scripts[i].run(ctx, c)
				}
			}
			return err
		})
	}
	return group.Wait()
}

// build creates the roles and schemas, and the staged tables with their rows and constraints.
func (r *restore) build(ctx context.Context) error {
	s := script{"SET statement_timeout = 0"}
	if err := r.addRoles(ctx, &s); err != nil {
		return err
	}
	r.addClosing(&s)
	r.addSchemas(&s)
	if !r.adopts { // After an interruption, the next run could not tell which roles are new.
		r.addRoleGrants(&s)
	}
	for _, schema := range r.schemas() {
		s.add("DROP SCHEMA IF EXISTS %s CASCADE", r.staging(schema))
		s.add("CREATE SCHEMA %s", r.staging(schema))
	}
	tables := r.addTables(&s)
	if err := r.run(ctx, s...); err != nil {
		return err
	}
	if err := r.createTables(ctx, tables); err != nil {
		return err
	}
	if err := r.loadRows(ctx); err != nil {
		return err
	}
	// The load may have outlasted the session.
	c, err := r.Dial()
	if err != nil {
		return err
	}
	r.client.Close()
	r.client, s = c, script{"SET statement_timeout = 0"}
	r.addConstraints(&s)
	return r.run(ctx, s...)
}

func (r *restore) dropStaging(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	for _, schema := range r.schemas() {
		if err := r.run(ctx, "DROP SCHEMA IF EXISTS "+r.staging(schema)+" CASCADE"); err != nil {
			return fmt.Errorf("the schemas named skein_restore_... are left over, and the same command removes them: %w", err)
		}
	}
	return nil
}

// swap drops what is replaced and moves the staged tables into place.
func (r *restore) swap(ctx context.Context) error {
	s := script{"BEGIN"}
	var oldTables []string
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
	for _, t := range r.tables {
		s.add("ALTER TABLE %s SET SCHEMA %s", r.stagedName(t), ident(t.Schema))
	}
	if err := r.run(ctx, s...); err != nil {
		return errors.Join(fmt.Errorf("no table was restored: %w", err), r.run(context.WithoutCancel(ctx), "ROLLBACK"), r.dropStaging(ctx))
	}
	if err := r.run(ctx, "COMMIT"); err != nil {
		return fmt.Errorf("the tables may or may not be in place; run the restore again with --replace: %w", err)
	}
	return nil
}

// finish restores what a transaction cannot, and the views. It goes on after an object fails.
func (r *restore) finish(ctx context.Context) error {
	var failures []error
	for _, q := range r.sequences {
		failures = append(failures, r.run(ctx, r.placeSequence(q)...))
	}
	if errors.Join(failures...) == nil { // Otherwise a staging schema still has a sequence in use.
		failures = append(failures, r.dropStaging(ctx))
	}
	for _, s := range slices.Concat(r.outsideForeignKeys(), r.createViews(), r.clusterWide(), r.refreshViews()) {
		failures = append(failures, r.run(ctx, s...))
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("the tables are restored, but these statements failed; run them once their cause is mended:\n%w", err)
	}
	return nil
}
