package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

// origin is what a restore reads: one backup, or a moment of the archive.
type origin struct {
	from     *location
	manifest *manifest
	moment   *moment // nil for a backup
}

// changedSinceBase returns the ids of the definitions that come from the records of an archive.
func (s origin) changedSinceBase() map[uint64]bool {
	if s.moment == nil {
		return nil
	}
	return s.moment.nearest.changed
}

// openOrigin chooses by the options To and Manifest. The caller must pass the result to closeOrigin.
func openOrigin(ctx context.Context, o Options) (s origin, err error) {
	s.from, err = openLocation(ctx, o, false)
	if err != nil {
		return s, err
	}
	var plan *archive.Plan
	name := o.Manifest
	if o.To != 0 {
		plan, name, err = chooseByTime(ctx, o, s.from)
	}
	if err == nil && plan == nil {
		s.manifest, err = s.from.choose(ctx, name)
	} else if err == nil {
		s.moment = newMoment(o, s.from, plan)
		s.manifest, err = s.moment.open(ctx)
	}
	if err != nil {
		closeOrigin(s)
	}
	return s, err
}

func closeOrigin(s origin) {
	if s.moment != nil {
		s.moment.replay.Close()
	}
	s.from.store.Close()
}

func printNote(o Options, format string, args ...any) {
	_, _ = fmt.Fprintf(o.Status, "note: "+format+"\n", args...) // The restore does not depend on it.
}

// chooseByTime returns the plan for o.To, or else the name of the backup that stands for it. The latest has the name "".
func chooseByTime(ctx context.Context, o Options, l *location) (_ *archive.Plan, name string, err error) {
	plan, refusal := archive.Open(l.store).Plan(ctx, o.To)
	if refusal != nil && sqlstate.CodeOf(refusal) != sqlstate.ObjectNotInState {
		return nil, "", refusal
	}
	l.manifests, err = l.listManifests(ctx)
	if err != nil { // A follower may have added the plan's base meanwhile.
		return nil, "", err
	}
	switch {
	case refusal == nil:
		for _, text := range plan.Notes {
			printNote(o, "%s", text)
		}
		if o.To == archive.Latest {
			if name, err = newerBackup(ctx, o, l, plan); name != "" {
				plan = nil
			}
		}
		return plan, name, err
	case o.To == archive.Latest && len(l.manifests) > 0:
		printNote(o, "using the latest backup: %s", brief(refusal))
		return nil, "", nil
	case o.To == archive.Latest:
		return nil, "", nil
	}
	// The time of a backup in --list has whole seconds.
	listed, err := backupsSince(ctx, o, l, o.To, func(m *manifest) bool { return m.Taken.Truncate(time.Second).UnixMicro() == o.To })
	switch {
	case err != nil:
		return nil, "", err
	case len(listed) == 0:
		plan, err = planInGap(ctx, o, l, refusal)
		return plan, "", err
	case len(listed) > 1:
		return nil, "", sqlstate.New(sqlstate.InvalidParameter, "%d backups were taken in the second %s", len(listed), listed[0].Taken.Format(time.RFC3339)).
			WithHint("Name one with --manifest. --list shows them.")
	}
	printNote(o, "using %s, which --list shows with this time; it is as of %s", listed[0].name, archive.FormatMoment(listed[0].Taken.UnixMicro()))
	return nil, listed[0].name, nil
}

// planInGap plans a restore that may do without some tables, at a moment in a gap. Otherwise it returns the refusal.
func planInGap(ctx context.Context, o Options, l *location, refusal error) (*archive.Plan, error) {
	plan, err := archive.Open(l.store).PlanInGap(ctx, o.To)
	if plan == nil {
		return nil, cmp.Or(err, refusal)
	}
	if partial := len(o.Tables)+len(o.Exclude) > 0 || o.ContinueOnError; !partial {
		return nil, fmt.Errorf("%w\n--table, --exclude or --continue-on-error restores the tables that have no gap at that moment", refusal)
	}
	return plan, nil
}

// backupsSince returns the headers of the wanted backups that were taken at or after a moment, the newest first.
func backupsSince(ctx context.Context, o Options, l *location, since int64, wanted func(*manifest) bool) (found []*manifest, _ error) {
	first := "manifest-" + time.UnixMicro(since).UTC().Format(manifestTime) // A name's time is never before its backup's.
	for _, name := range l.manifests {
		if name < first {
			continue
		}
		switch m, err := l.readManifest(ctx, name); {
		case backupstore.IsCold(err) && o.To != archive.Latest: // The refusal of the moment names the spans.
		case isDamage(err):
			printNote(o, "%s", brief(err))
		case err != nil:
			return nil, err
		case m.Taken.UnixMicro() >= since && wanted(m):
			found = append(found, m)
		}
	}
	slices.SortFunc(found, func(a, b *manifest) int { return b.Taken.Compare(a.Taken) })
	return found, nil
}

func isDamage(err error) bool {
	return sqlstate.CodeOf(err) == sqlstate.DataCorrupted || sqlstate.CodeOf(err) == sqlstate.UndefinedFile
}

// newerBackup names the newest backup after the end of the archive that omits no more tables than it does, or returns "".
func newerBackup(ctx context.Context, o Options, l *location, plan *archive.Plan) (string, error) {
	newer, err := backupsSince(ctx, o, l, plan.Moment+1, func(*manifest) bool { return true })
	if err != nil {
		return "", err
	}
	for _, m := range newer {
		// Names follow the order of writing. The times of a cluster that has lost the location may lie ahead of its successor's.
		if m.name < plan.Base.Manifest {
			if base, err := l.chooseHeader(ctx, plan.Base.Manifest); err == nil && base.cluster() != m.cluster() {
				continue
			}
		}
		if m.excludedCount() > 0 {
			base, err := l.choose(ctx, plan.Base.Manifest)
			if err != nil || l.decrypt(m) != nil || slices.ContainsFunc(m.Excluded, func(name string) bool { return !slices.Contains(base.Excluded, name) }) {
				printNote(o, "%s is newer than the archive, but was taken with --exclude; --manifest restores it", m.name)
				continue
			}
		}
		printNote(o, "using %s, which is newer than the archive's last moment, %s", m.name, archive.FormatMoment(plan.Moment))
		return m.name, nil
	}
	return "", nil
}

// archiveWarning returns a line that says what a restore of the latest state leaves behind, or "".
func archiveWarning(ctx context.Context, o Options, s origin) string {
	if o.To == archive.Latest {
		if last, err := s.from.chooseHeader(ctx, ""); err == nil && last.cluster() != s.manifest.cluster() {
			return fmt.Sprintf("WARNING: two clusters have written to %s. This restores the one that wrote last; --manifest %s restores the other.\n", s.from.root, last.name)
		}
	}
	if o.To != 0 {
		return ""
	}
	survey, err := archive.Open(s.from.store).Survey(ctx)
	if taken := s.manifest.Taken.UnixMicro(); err != nil {
		return fmt.Sprintf("WARNING: %s may have an archive with later changes, which cannot be read: %s\n", s.from.root, brief(err))
	} else if survey.Complete() > taken {
		return fmt.Sprintf("WARNING: this backup is as of %s, but the archive goes on to %s. The later changes are restored only with --to latest.\n",
			archive.FormatMoment(taken), archive.FormatMoment(survey.Complete()))
	}
	return ""
}

// checkOrigin verifies all files of some tables. It returns the damage, and the first cause for each table that it spoils.
func checkOrigin(ctx context.Context, o Options, s origin, tables []*rows) (damage, spoiled, error) {
	if s.moment != nil {
		return s.moment.resolve(ctx, tables)
	}
	damaged, err := s.from.verifyShown(ctx, o, s.manifest, filesOf(tables))
	return damaged, spoiledBy(damaged, tables), err
}

// describeOrigin names the backup or the moment, and summarizes some of its tables after checkOrigin.
func describeOrigin(s origin, tables []*rows) (name, summary string) {
	if s.moment != nil {
		return "the archive as of " + archive.FormatMoment(s.moment.plan.Moment), s.moment.describe(tables)
	}
	return "the backup of " + s.manifest.Taken.Format(time.RFC3339), describe(tables)
}

// VerifyMoment does all that a restore of o.To does before it changes anything. It needs no server.
func VerifyMoment(ctx context.Context, o Options) error {
	s, err := openOrigin(ctx, o)
	if err != nil {
		return err
	}
	defer closeOrigin(s)
	named := map[catalog.TableID]bool{}
	for _, name := range o.Tables {
		t := relationNamed(s.manifest.Catalog, cmp.Or(name.Schema, catalog.DefaultSchema), name.Name)
		if t == nil {
			return notInBackup(s.manifest.Catalog, name)
		}
		named[t.ID] = true
	}
	tables := slices.DeleteFunc(slices.Clone(s.manifest.Tables), func(t *rows) bool { return len(named) > 0 && !named[t.ID] })
	damaged, _, err := checkOrigin(ctx, o, s, tables)
	if err == nil {
		err = damaged.err()
	}
	if err == nil && len(named) == 0 {
		err = checkSizes(s.manifest.Catalog)
	}
	if err != nil {
		return err
	}
	name, summary := describeOrigin(s, tables)
	if len(named) > 0 {
		name = "a part of " + name
	}
	_, err = fmt.Fprintf(o.Out, "%s can be restored: %s\n", name, summary)
	return err
}
