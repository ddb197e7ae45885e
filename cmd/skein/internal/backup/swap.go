package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// swapAttempts bounds how often the transaction starts over after a conflict or a lost connection.
	swapAttempts = 4
	// maxSwapGrants bounds the statements about privileges in the transaction. They then take about half of
	// metastore.MaxChangeBytes.
	maxSwapGrants = 150_000
)

// swap is the transaction that makes all changes of a restore outside its staging schemas.
type swap struct {
	r *restore
	// whole is false if the target cannot change roles, schemas and sequences in that transaction. Those changes then
	// precede or follow it.
	whole bool
	// cluster restores the roles, the schemas and the database.
	cluster      script
	clusterNotes strings.Builder
	// removal drops the staging schemas.
	removal script
	// readmitted are the users who can log in again afterwards.
	readmitted []string
	// settings change in the transaction, and lateSettings after it.
	settings, lateSettings map[string]string
}

// planSwap decides the changes that need no staged object. It tries them in a transaction that it rolls back, so that
// a refusal comes before the rows are loaded.
func planSwap(ctx context.Context, r *restore) (*swap, error) {
	w := &swap{r: r, whole: true}
	err := w.planCluster(ctx)
	if err != nil {
		return nil, err
	}
	w.lateSettings, err = r.changedSettings()
	if err != nil {
		return nil, err
	}
	defer w.rollBack(ctx)
	err = w.begin(ctx)
	if code := sqlstate.CodeOf(err); code == sqlstate.ActiveTransaction || code == sqlstate.ObjectNotInState {
		w.divide("the cluster is not fully upgraded")
		return w, nil
	} else if err != nil {
		return nil, err
	}
	if r.target.Compatibility.Open(compat.TransactionalSettings) {
		w.settings, w.lateSettings = w.lateSettings, nil
	}
	if err := r.run(ctx, w.cluster...); !isNameRace(err) {
		return w, err
	}
	return w, nil
}

// isNameRace reports whether another session may have created a schema or a role since planCluster.
func isNameRace(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.DuplicateSchema || code == sqlstate.DuplicateObject
}

// planCluster compares the backup's roles, schemas and database with the target's present ones, which may change
// while the rows are loaded.
func (w *swap) planCluster(ctx context.Context) error {
	me, err := w.r.client.Ask(ctx, "SELECT current_user")
	if err != nil {
		return err
	}
	now := &restore{Options: w.r.Options, selection: w.r.selection, adopts: w.r.adopts}
	now.target, err = dumpCatalog(ctx, w.r.client)
	if err != nil {
		return err
	}
	w.clusterNotes.Reset()
	now.Status, w.cluster = &w.clusterNotes, nil
	w.readmitted = now.addRoles(&w.cluster, me)
	now.addClosing(&w.cluster)
	now.addSchemas(&w.cluster)
	now.addRoleGrants(&w.cluster)
	now.addDatabase(&w.cluster)
	return nil
}

func (w *swap) divide(why string) {
	w.r.note("roles, schemas, sequences and settings do not change together with the tables, because %s", why)
	w.whole = false
	if w.settings != nil {
		w.settings, w.lateSettings = nil, w.settings
	}
}

func (w *swap) begin(ctx context.Context) error {
	// The check of a foreign key must see the rows that were committed before it got its locks.
	if err := w.r.run(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED"); err != nil || !w.whole {
		return err
	}
	return send(ctx, w.r.client, bind.StageDefinition, staging.Request{Swap: &staging.Swap{}})
}

func (w *swap) rollBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	_ = w.r.run(ctx, "ROLLBACK") // Otherwise the transaction ends with its session.
}

// run puts the staged objects into place, and drops the staging schemas.
func (w *swap) run(ctx context.Context) error {
	r := w.r
	if w.whole && len(w.cluster)+len(r.grants) > maxSwapGrants {
		w.divide("the grants are too many for one transaction")
	}
	err := w.withRetries(ctx, func() (err error) {
		w.removal, err = r.area.removal(ctx, r.client)
		if err != nil {
			return err
		}
		return w.planCluster(ctx)
	})
	if err == nil && !w.whole {
		err = w.precede(ctx)
	}
	if err != nil {
		return w.abandon(ctx, err)
	}
	// What locks a table that is in use comes as late as possible.
	moves := slices.Concat(r.clearing.tables, w.drops(), r.clearing.names, w.moves())
	err = w.transact(ctx, moves, r.outsideForeignKeys())
	if _, _ = fmt.Fprint(r.Status, w.clusterNotes.String()); err != nil {
		return err
	}
	err = w.finish(context.WithoutCancel(ctx))
	if len(w.readmitted) > 0 {
		r.note("these users were dropped or had NOLOGIN, and can log in again as in the backup: %s", strings.Join(w.readmitted, ", "))
	}
	for _, text := range r.clearing.notes {
		r.note("%s", text)
	}
	return err
}

// precede makes the changes that come before the transaction, if that cannot make them.
func (w *swap) precede(ctx context.Context) error {
	r := w.r
	err := r.run(ctx, w.cluster...)
	// A new plan of a full restore would take the roles that it has just created for the target's own, and omit their grants.
	for attempt := 1; attempt < swapAttempts && isNameRace(err) && len(r.Tables) > 0; attempt++ {
		if err = w.planCluster(ctx); err == nil {
			err = r.run(ctx, w.cluster...)
		}
	}
	if err != nil {
		return err
	}
	s := slices.Concat(r.grants, r.clearing.sequences)
	// Sequences stay in the staging schemas beyond the commit, so the cluster must no longer drop those.
	s.add("DROP SCHEMA %s CASCADE", r.area.leaseSchema())
	return r.run(ctx, s...)
}

// abandon cleans up after a transaction that has certainly not committed.
func (w *swap) abandon(ctx context.Context, cause error) error {
	outcome := unchanged
	if !w.whole {
		outcome = "no table was restored, but roles, schemas and the names of sequences may have changed"
		if len(w.readmitted) > 0 {
			w.r.note("these users were dropped or had NOLOGIN, and may be able to log in again: %s", strings.Join(w.readmitted, ", "))
		}
	}
	return errors.Join(fmt.Errorf("%s: %w", outcome, cause), w.r.area.discard(ctx))
}

func (w *swap) transact(ctx context.Context, statements script, foreignKeys []script) error {
	planned := w.r.clearing.notes
	replan := func() error {
		if !w.whole {
			return ctx.Err()
		}
		return w.planCluster(ctx)
	}
	for attempt := 1; ; attempt++ {
		w.r.clearing.notes = planned
		err := w.change(ctx, statements, foreignKeys)
		if err == nil {
			// An interruption would only hide the outcome.
			if err = w.r.run(context.WithoutCancel(ctx), "COMMIT"); err == nil {
				return nil
			} else if sqlstate.CodeOf(err) != sqlstate.SerializationFailure && !isNameRace(err) {
				return w.resolve(context.WithoutCancel(ctx), err)
			}
		}
		w.rollBack(ctx)
		transient := client.MayRepeat(err) || sqlstate.CodeOf(err) == sqlstate.Deadlock || isNameRace(err)
		if !transient || attempt == swapAttempts || w.withRetries(ctx, replan) != nil {
			return w.abandon(ctx, err)
		}
		w.r.note("trying again after: %s", brief(err))
	}
}

// change runs the transaction up to its commit.
func (w *swap) change(ctx context.Context, statements script, foreignKeys []script) error {
	r := w.r
	if err := w.begin(ctx); err != nil {
		return err
	}
	if w.whole {
		statements = slices.Concat(w.cluster, r.grants, r.clearing.sequences, statements)
	}
	if err := r.run(ctx, statements...); err != nil {
		return err
	}
	if w.whole {
		if err := w.vacate(ctx).err; err != nil {
			return err
		}
	}
	r.skippedKeys = nil
	for _, key := range foreignKeys {
		switch err := r.run(ctx, key...); {
		case err == nil:
		case concernsAll(ctx, err) || sqlstate.CodeOf(err) == sqlstate.Deadlock:
			return err
		case !r.ContinueOnError:
			return fmt.Errorf("%w\n--continue-on-error restores the table without this foreign key", err)
		default:
			r.skippedKeys = append(r.skippedKeys, "  "+brief(err))
		}
	}
	if len(w.settings) > 0 { // They come last, so the replaced tables are retired under the former history_retention.
		if err := send(ctx, r.client, bind.StageDefinition, staging.Request{Swap: &staging.Swap{Settings: w.settings}}); err != nil {
			return err
		}
	}
	if err := cmp.Or(recheckOwners(ctx, r), recheckFrozenPeriods(ctx, r)); err != nil {
		return err
	}
	return cmp.Or(r.advanceSequences(ctx), ctx.Err())
}

// vacate moves the remaining sequences out of the staging schemas, and drops those.
func (w *swap) vacate(ctx context.Context) *steps {
	p := &steps{client: w.r.client}
	w.r.placeSequences(ctx, p)
	for _, statement := range w.removal {
		if p.err != nil { // A user's script may go on after a sequence has failed to move.
			statement = strings.TrimSuffix(statement, " CASCADE")
		}
		p.run(ctx, statement)
	}
	return p
}

// withRetries calls f in a new main session, and again for up to Options.Retry while the connection or the cluster fails.
func (w *swap) withRetries(ctx context.Context, f func() error) error {
	for began := time.Now(); ; {
		err := w.r.reconnect(ctx)
		if err == nil {
			err = f()
		}
		if !client.MayRepeat(err) || time.Since(began) >= w.r.Retry || !sleep(ctx, time.Second) {
			return err
		}
	}
}

// resolve finds the outcome of a COMMIT that has failed. The transaction drops the lease's schema, so it has committed
// if that is gone, and cannot commit once that is replaced.
func (w *swap) resolve(ctx context.Context, cause error) error {
	unknown := fmt.Errorf("the tables may or may not be in place; run the restore again with --replace: %w", cause)
	if w.rollBack(ctx); !w.whole {
		return unknown
	}
	ctx, cancel := context.WithTimeout(ctx, w.r.Retry+cleanupTimeout)
	defer cancel()
	area := w.r.area
	err := w.withRetries(ctx, func() error {
		defer w.rollBack(ctx)
		if err := w.begin(ctx); err != nil {
			return err
		}
		return w.r.run(ctx, "DROP SCHEMA "+area.leaseSchema()+" CASCADE", area.createLease(), "COMMIT")
	})
	// A refusal about a name or a dependency is final, whoever has dropped the schema.
	refused := slices.Contains([]string{"2B", "3F", "42"}, fmt.Sprintf("%.2s", sqlstate.CodeOf(cause)))
	switch {
	case err == nil || refused:
		return w.abandon(ctx, cause)
	case sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName && area.leased():
		return nil
	}
	return unknown
}

// finish makes the changes that the target could not make in the transaction.
func (w *swap) finish(ctx context.Context) error {
	p := &steps{client: w.r.client}
	if !w.whole {
		p = w.vacate(ctx)
	}
	var s script
	for _, name := range slices.Sorted(maps.Keys(w.lateSettings)) {
		s.add("CALL skein.set_setting(%s, %s)", sqllex.QuoteString(name), sqllex.QuoteString(w.lateSettings[name]))
	}
	if p.run(ctx, s...); p.err != nil {
		return fmt.Errorf("the tables are restored, but %w\nrun these statements once the cause is mended:\n%s",
			p.err, strings.Join(p.left, ";\n"))
	}
	return nil
}

// drops removes what is replaced.
func (w *swap) drops() (s script) {
	r := w.r
	dropRollups(&s, r.old)
	var oldTables, oldTypes []string
	var afterTables script
	inTables := append(called(r.old...), domainMembers(r.oldObjects)...)
	for _, o := range r.oldObjects {
		if o.Function == nil {
			oldTypes = append(oldTypes, o.QualifiedName())
		} else if slices.Contains(inTables, catalog.TableID(o.ID)) {
			afterTables.add("DROP ROUTINE IF EXISTS %s CASCADE", bind.FormatSignature(o))
		} else {
			s.add("DROP ROUTINE IF EXISTS %s CASCADE", bind.FormatSignature(o))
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
	return s
}

// moves gives the staged relations, functions and types their schemas.
func (w *swap) moves() (s script) {
	r := w.r
	for _, o := range slices.Backward(r.objects) { // A signature names the staged types.
		s.add("ALTER %s %s SET SCHEMA %s", o.Kind(), bind.FormatSignature(r.stagedObject(o.ID)), sqllex.QuoteName(cmp.Or(r.Into, o.Schema)))
	}
	for _, t := range slices.Concat(r.tables, r.views) {
		s.add("ALTER %s %s SET SCHEMA %s", t.Kind(), r.stagedName(t), sqllex.QuoteName(t.Schema))
	}
	return s
}
