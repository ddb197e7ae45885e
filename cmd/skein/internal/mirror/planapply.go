package mirror

import (
	"context"
	"fmt"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// apply changes Skein's tables and the state in one transaction.
func (p *planner) apply(ctx context.Context) error {
	t := p.target
	if p.state.Version <= 1 {
		if err := t.createStateTables(ctx); err != nil {
			return err
		}
	}
	for e := range p.renamed {
		if err := t.createSchema(ctx, p.targetOf(e.Source).Schema); err != nil && e.Table != nil {
			return p.keepName(e, err)
		}
	}
	if err := t.begin(ctx); err != nil {
		return err
	}
	for _, e := range p.protect {
		name, renamed := p.renamed[e]
		if !renamed {
			name = e.Source
		}
		if err := t.protect(ctx, p.targetOf(name)); err != nil {
			return fmt.Errorf("making the mirror of %s read-only: %w", e, err)
		}
	}
	for _, e := range p.unselected {
		if e.ReadOnly {
			p.logf("%s is no longer mirrored; its table stays in Skein", e)
			if err := t.release(ctx, p.targetOf(e.Source)); err != nil {
				return err
			}
		}
	}
	for _, e := range p.gone {
		if err := p.drop(ctx, e); err != nil {
			return err
		}
	}
	if err := p.rename(ctx); err != nil {
		return err
	}
	if err := p.applySortKeys(ctx); err != nil {
		return err
	}
	if err := t.save(ctx); err != nil {
		return err
	}
	return t.dropStaging(ctx, p.state.where(func(e *entry) bool { return e.active() && (e.State != following || p.state.Copying) }))
}

// drop drops the table of a dropped source, unless something in Skein depends on it.
func (p *planner) drop(ctx context.Context, e *entry) error {
	err := withReaderHint(p.target.exec(ctx, "DROP TABLE %s", quoted(p.targetOf(e.Source))))
	if err == nil {
		p.logf("dropping %s, which is no longer a table of its own in PostgreSQL", e)
		p.remove(e)
	}
	if sqlstate.CodeOf(err) != sqlstate.DependentObjects {
		return err
	}
	for successor, from := range p.renamed {
		if p.targetOf(successor.Source) == p.targetOf(e.Source) { // The views continue with the rows of the table that has taken the name.
			e.OID, e.Pattern, e.Marks = successor.OID, successor.Pattern, append(e.Marks, successor.Marks...)
			e.moveTo(successor.Source)
			p.suspend(e, needsCopy("another table has taken its name"))
			delete(p.renamed, successor)
			successor.moveTo(from)
			successor.replaceSource(0)
			if p.setState(successor, dropped, ""); successor.Table == nil {
				p.remove(successor)
				return nil
			}
			return p.drop(ctx, successor)
		}
	}
	e.Detail = err.Error()
	p.warnf("%s was dropped in PostgreSQL, and keeps its last rows in Skein: %v", e, err)
	return nil
}

// keepName makes the next attempt skip a rename that Skein has refused.
func (p *planner) keepName(e *entry, err error) error {
	if transient(err) {
		return err
	}
	p.refused[p.targetOf(e.Source)] = err
	return fmt.Errorf("renaming a table in Skein: %v: %w", err, errRestart)
}

// rename uses temporary names, because two tables can swap names.
func (p *planner) rename(ctx context.Context) error {
	type step struct {
		*entry
		action string
	}
	var first, second []step
	for e, from := range p.renamed {
		old, now := p.targetOf(from), p.targetOf(e.Source)
		if e.Table == nil || old == now {
			continue
		}
		p.logf("renaming %s to %s", quoted(from), e)
		temporary := "_mirror_" + newID()
		first = append(first, step{e, quoted(old) + " RENAME TO " + temporary})
		if old.Schema != now.Schema {
			first = append(first, step{e, sqllex.QuoteName(old.Schema, temporary) + " SET SCHEMA " + sqllex.QuoteName(now.Schema)})
		}
		second = append(second, step{e, sqllex.QuoteName(now.Schema, temporary) + " RENAME TO " + sqllex.QuoteName(now.Name)})
	}
	for _, s := range append(first, second...) {
		if err := p.target.exec(ctx, "ALTER TABLE %s", s.action); err != nil {
			return p.keepName(s.entry, err)
		}
	}
	return nil
}
