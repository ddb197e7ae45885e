package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/client"
	"skein/internal/staging"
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
	cluster script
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
	err := w.planCluster(ctx, io.Discard)
	if err != nil {
		return nil, err
	}
	if w.lateSettings, err = r.changedSettings(); err != nil {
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
	return w, r.run(ctx, w.cluster...)
}

// planCluster compares the backup's roles, schemas and database with the target's present ones, which may change
// while the rows are loaded.
func (w *swap) planCluster(ctx context.Context, notes io.Writer) error {
	me, err := w.r.client.Ask(ctx, "SELECT current_user")
	if err != nil {
		return err
	}
	now := &restore{Options: w.r.Options, selection: w.r.selection, adopts: w.r.adopts}
	if now.target, err = dumpCatalog(ctx, w.r.client); err != nil {
		return err
	}
	now.Status, w.cluster = notes, nil
	w.readmitted = now.addRoles(&w.cluster, me)
	now.addClosing(&w.cluster)
	now.addSchemas(&w.cluster)
	now.addRoleGrants(&w.cluster)
	now.addDatabase(&w.cluster)
	return nil
}

func (w *swap) divide(why string) {
	w.r.note("roles, schemas, sequences and settings do not change together with the tables, because %s", why)
	if w.whole = false; w.settings != nil {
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
		if w.removal, err = r.area.removal(ctx, r.client); err != nil {
			return err
		}
		return w.planCluster(ctx, r.Status)
	})
	if err != nil {
		return w.abandon(ctx, err)
	}
	// What locks a table that is in use comes as late as possible.
	before := slices.Concat(w.cluster, r.grants, r.clearing.sequences)
	moves := slices.Concat(r.clearing.tables, w.drops(), r.clearing.names, w.moves())
	if w.whole {
		moves = append(before, moves...)
	} else {
		// Sequences stay in the staging schemas beyond the commit, so the cluster must no longer drop those.
		before.add("DROP SCHEMA %s CASCADE", r.area.leaseSchema())
		if err := r.run(ctx, before...); err != nil {
			return w.abandon(ctx, err)
		}
	}
	if err := w.transact(ctx, moves, r.outsideForeignKeys()); err != nil {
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
	for attempt := 1; ; attempt++ {
		w.r.clearing.notes = planned
		err := w.change(ctx, statements, foreignKeys)
		if err == nil {
			// An interruption would only hide the outcome.
			if err = w.r.run(context.WithoutCancel(ctx), "COMMIT"); err == nil {
				return nil
			} else if sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
				return w.resolve(context.WithoutCancel(ctx), err)
			}
		}
		w.rollBack(ctx)
		transient := client.MayRepeat(err) || sqlstate.CodeOf(err) == sqlstate.Deadlock
		if !transient || attempt == swapAttempts || w.withRetries(ctx, ctx.Err) != nil {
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
	if err := r.run(ctx, statements...); err != nil {
		return err
	}
	if w.whole {
		if err := w.vacate(ctx); err != nil {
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
	return cmp.Or(r.advanceSequences(ctx), ctx.Err())
}

// vacate moves the remaining sequences out of the staging schemas, and drops those.
func (w *swap) vacate(ctx context.Context) error {
	if err := w.r.placeSequences(ctx); err != nil {
		return err
	}
	return w.r.run(ctx, w.removal...)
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
	if !w.whole {
		if err := w.vacate(ctx); err != nil {
			return fmt.Errorf("the tables are restored, but not all sequences and settings; run the restore again with --replace: %w", err)
		}
	}
	var s script
	for _, name := range slices.Sorted(maps.Keys(w.lateSettings)) {
		s.add("CALL skein.set_setting(%s, %s)", sqllex.QuoteString(name), sqllex.QuoteString(w.lateSettings[name]))
	}
	for i, statement := range s {
		if err := w.r.run(ctx, statement); err != nil {
			return fmt.Errorf("the tables are restored, but %w\nrun these statements once the cause is mended:\n%s", err, strings.Join(s[i:], ";\n"))
		}
	}
	return nil
}

// drops removes what is replaced.
func (w *swap) drops() (s script) {
	r := w.r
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
