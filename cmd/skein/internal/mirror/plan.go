package mirror

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"skein/internal/base/sqllex"
	"skein/internal/client"
	"skein/sqlstate"
)

// planner brings the entries in line with the options, with PostgreSQL's tables and with Skein's. It leaves the entries of running jobs alone.
type planner struct {
	*coordinator
	state *state
	// before is the stored selection.
	before selection
	byOID  map[uint32]listed
	byName map[client.Table]listed
	// ids has Skein's tables.
	ids map[client.Table]string

	// These are the changes of Skein's tables.
	protect, unselected, gone []*entry
	renamed                   map[*entry]client.Table // with the former name in PostgreSQL
}

// plan stores the new entries. It changes nothing if it refuses the options.
func (c *coordinator) plan(ctx context.Context) (err error) {
	state := &c.target.state
	p := &planner{coordinator: c, state: state, before: state.Selection, byOID: map[uint32]listed{}, byName: map[client.Table]listed{}, renamed: map[*entry]client.Table{}}
	if c.listing, err = c.source.list(ctx, c.want, state.entries); err != nil {
		return err
	}
	for _, l := range c.listing {
		p.byOID[l.OID], p.byName[l.Table] = l, l
	}
	for _, e := range state.entries {
		j := c.jobOf(e)
		if j != nil && p.byOID[e.OID].Table != j.names[e.OID] {
			j.stop()
			return errReplay
		}
		if j == nil {
			if e.Claim = ""; e.State == catchingUp {
				e.State = copying
			}
		}
	}
	state.Selection = c.want
	if err := p.checkOwnership(ctx); err != nil {
		return err
	}
	if err := p.match(); err != nil {
		return err
	}
	if err := p.vet(ctx); err != nil {
		return err
	}
	if c.target.finalized {
		c.prunes = 1
	} else if len(state.behind()) > 0 {
		state.Copying = true
	}
	if err := p.apply(ctx); err != nil {
		return err
	}
	c.recopy = false
	return nil
}

func (p *planner) unclaimed() []*entry {
	return p.state.where(func(e *entry) bool { return e.Claim == "" })
}

func (p *planner) remove(e *entry) {
	p.state.entries = slices.DeleteFunc(p.state.entries, func(other *entry) bool { return other == e })
	delete(p.retries, e.ID)
}

// checkOwnership finds the tables that users have dropped or released in Skein, and those that are not read-only yet.
func (p *planner) checkOwnership(ctx context.Context) (err error) {
	if p.ids, err = p.target.tableIDs(ctx); err != nil {
		return err
	}
	marked, err := p.target.markedTables(ctx)
	if err != nil {
		return err
	}
	homeID := p.ids[client.Table{Schema: p.target.homeSchema(), Name: stateTable}]
	restored := homeID != p.state.HomeID
	p.state.HomeID = homeID
	for _, e := range p.unclaimed() {
		name := p.targetOf(e.Source)
		switch id := p.ids[name]; {
		case e.Table == nil || e.State == released && id != "":
		case marked[name] != "":
			e.Table.TargetID, e.ReadOnly = id, true
		case id == "":
			p.suspend(e, needsCopy("its table was dropped in Skein"))
			e.Table, e.ReadOnly = nil, false
		case restored || !e.ReadOnly && id == e.Table.TargetID:
			if e.Table.TargetID, e.ReadOnly = id, p.target.marker != ""; e.ReadOnly {
				p.protect = append(p.protect, e)
			}
		case e.ReadOnly:
			p.logf("%s was released in Skein, and is no longer mirrored", e)
			p.setState(e, released, "Drop or rename the table in Skein to mirror it again.")
			e.Unsupported, e.ReadOnly = nil, false
		default:
			p.suspend(e, needsCopy("its table was rewritten or replaced in Skein"))
			e.Table = nil
		}
	}
	return nil
}

// match gives each selected table an entry. An entry stays with its OID, unless a table without an entry has taken its name.
func (p *planner) match() error {
	taken, former := map[uint32]bool{}, map[uint32]entry{}
	for _, e := range p.state.entries {
		taken[e.OID] = true
	}
	for _, e := range p.unclaimed() {
		if heir, ok := p.byName[e.Source]; ok && !taken[heir.OID] {
			former[e.OID], taken[e.OID], taken[heir.OID] = *e, false, true
			if e.replaceSource(heir.OID); e.State != released && e.State != copied && e.State != copying {
				p.suspend(e, needsCopy("another table has taken its name"))
			}
		}
	}
	for _, e := range p.unclaimed() {
		l, exists := p.byOID[e.OID]
		selected := slices.Contains(p.want.Tables, e.Pattern) || !exists && len(p.want.Tables) == 0
		if pattern, ok := p.want.patternOf(l); ok && !selected {
			e.Pattern, selected = pattern, true
		}
		switch {
		case !selected || !exists && (e.Table == nil || e.State == released || p.state.position == 0):
			p.remove(e)
			p.unselected = append(p.unselected, e)
		case !exists:
			p.gone = append(p.gone, e)
			p.setState(e, dropped, e.Detail)
			e.replaceSource(0)
		case e.State == copied:
			return sqlstate.New(sqlstate.DuplicateTable, "mirror %s has copied %s with --once already", p.Name, e).WithHint("Add --recopy to replace its rows.")
		case l.Table != e.Source && e.State != released:
			p.renamed[e] = e.Source
		}
	}
	if len(p.renamed)+len(p.gone) > 0 && !p.target.finalized {
		return sqlstate.New(sqlstate.ObjectNotInState, "a table was renamed or dropped in PostgreSQL, which the mirror follows only with a newer Skein than 0.3").
			WithHint("Remove its old name from --tables, or upgrade all nodes and run skein admin upgrade finalize.")
	}
	p.chooseNames()
	for _, l := range p.listing {
		if pattern, ok := p.want.patternOf(l); ok && !taken[l.OID] {
			p.state.entries = append(p.state.entries, &entry{ID: newID(), OID: l.OID, Source: l.Table, Pattern: pattern, State: copying, Marks: former[l.OID].Marks})
		}
	}
	for _, pattern := range p.want.Tables {
		name, wild := parsePattern(pattern)
		if slices.ContainsFunc(p.state.entries, func(e *entry) bool {
			return e.Pattern == pattern || e.Source == name || wild && e.Source.Schema == name.Schema
		}) {
			continue
		}
		if p.demanded(pattern) {
			return sqlstate.New(sqlstate.UndefinedTable, "PostgreSQL has no table %s", pattern).WithHint("Check --tables and the database in the URL.")
		}
		p.warnf("PostgreSQL has no table %s; it is mirrored when it appears", pattern)
	}
	return nil
}

// demanded reports whether the command has to fail if the table of a pattern cannot be mirrored.
func (p *planner) demanded(pattern string) bool {
	_, wild := parsePattern(pattern)
	return !wild && pattern != "" && (p.state.position == 0 || !p.target.finalized || !slices.Contains(p.before.Tables, pattern))
}

// chooseNames gives the renamed entries their new names, unless a table that stays has the name in Skein.
func (p *planner) chooseNames() {
	blocked := func(e *entry) bool {
		name := p.targetOf(p.byOID[e.OID].Table)
		free := p.ids[name] == "" || slices.ContainsFunc(p.gone, func(g *entry) bool { return p.targetOf(g.Source) == name })
		for other, from := range p.renamed {
			if other != e && p.targetOf(p.byOID[other.OID].Table) == name {
				return true
			}
			free = free || other.Table != nil && p.targetOf(from) == name
		}
		return !free
	}
	for again := true; again; {
		again = false
		for e := range p.renamed {
			if e.Table != nil && blocked(e) {
				p.warnf("%s is now %s in PostgreSQL, but keeps its name in Skein, where the new one is taken", e, quoted(p.byOID[e.OID].Table))
				delete(p.renamed, e)
				again = true
			}
		}
	}
	for e := range p.renamed {
		if !slices.Contains(e.FormerNames, e.String()) {
			e.FormerNames = append(e.FormerNames, e.String())
		}
		e.moveTo(p.byOID[e.OID].Table)
	}
}

func (e *entry) moveTo(name client.Table) {
	if e.Source = name; e.Table != nil {
		e.Table.Schema, e.Table.Name = name.Schema, name.Name
	}
}

// vet checks the tables that wait for a copy, and all tables if the options have changed.
func (p *planner) vet(ctx context.Context) error {
	changed := !reflect.DeepEqual(p.before, p.want)
	entries := p.state.where(func(e *entry) bool {
		return e.Claim == "" && e.State != released && e.State != dropped && (e.State != following || changed || p.state.Copying)
	})
	tables, err := p.source.describe(ctx, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		t := tables[e.OID]
		if t == nil {
			return fmt.Errorf("%s was dropped just now: %w", e, errAgain)
		}
		problem := p.prepare(e, t)
		if err := p.checkExclusions(e, t); err != nil {
			return err
		}
		if problem == nil {
			problem = p.checkConflicts(e, t)
		}
		switch {
		case problem != nil && p.demanded(e.Pattern):
			return problem
		case problem != nil:
			p.warnf("%v", problem)
			p.setState(e, failed, problem.Error())
			if e.Unsupported = t.Fingerprints; e.Table == nil {
				e.State = skipped
			}
		case e.Unsupported != nil:
			e.Unsupported = nil
			p.setState(e, copying, "")
		case e.State == following && t.mapsDifferently(e.Table):
			p.suspend(e, needsCopy("--text, --numeric-scale or --exclude-columns has changed"))
		}
	}
	for flag, names := range map[string][2][]string{"--text": {p.want.Text, p.before.Text}, "--exclude-columns": {p.want.Exclude, p.before.Exclude}} {
		for _, name := range names[0] {
			marked := func(e *entry) bool { return slices.ContainsFunc(e.Marks, func(m mark) bool { return m.Flag == name }) }
			if !slices.Contains(names[1], name) && !slices.ContainsFunc(p.state.entries, marked) {
				return sqlstate.New(sqlstate.UndefinedColumn, "%s names %s, which is no column of the mirrored tables", flag, name)
			}
		}
	}
	return nil
}

// checkExclusions keeps a forgotten flag from disclosing a column.
func (p *planner) checkExclusions(e *entry, t *table) error {
	for _, m := range e.Marks {
		disclosed := t.numbered(m.Number) != nil || m.Number == 0 && t.column(m.Name) >= 0
		if disclosed && slices.Contains(p.before.Exclude, m.Flag) && !p.recopy && e.State != skipped {
			return sqlstate.New(sqlstate.ObjectNotInState, "--exclude-columns no longer names %s", m.Flag).WithHint("Name it again, or add --recopy to mirror the column.")
		}
	}
	e.Marks = slices.DeleteFunc(e.Marks, func(m mark) bool {
		return !slices.Contains(p.want.Exclude, m.Flag) && !slices.Contains(p.want.Text, m.Flag)
	})
	return nil
}

// checkConflicts fails if a new table's name is taken in Skein, or if the options name a partition beside its table.
func (p *planner) checkConflicts(e *entry, t *table) error {
	if e.Table != nil {
		return nil
	}
	name := p.targetOf(e.Source)
	twice := name.Schema == p.target.homeSchema() && (name.Name == stateTable || name.Name == entryTable)
	vacated := false
	for _, other := range p.state.entries {
		if other == e {
			continue
		}
		if t.part(other.OID) != nil && p.demanded(other.Pattern) {
			return sqlstate.New(sqlstate.InvalidParameter, "--tables names both %s and its partition %s", t, other)
		}
		twice = twice || p.targetOf(other.Source) == name && other.State != skipped
		vacated = vacated || other.Table != nil && p.targetOf(p.renamed[other]) == name
	}
	switch {
	case twice:
		return sqlstate.New(sqlstate.DuplicateTable, "two tables would be named %s in Skein", quoted(name)).WithHint("Use a mirror with its own --name and --schema for each.")
	case p.ids[name] != "" && !vacated:
		return sqlstate.New(sqlstate.DuplicateTable, "Skein has a table %s that does not belong to mirror %s", quoted(name), p.Name).WithHint("Drop or rename it, or choose another --schema.")
	}
	return nil
}

// apply changes Skein's tables and the state in one transaction.
func (p *planner) apply(ctx context.Context) error {
	t := p.target
	if p.state.Version != stateVersion {
		if err := t.createHome(ctx); err != nil {
			return err
		}
	}
	for e := range p.renamed {
		if err := t.createSchema(ctx, p.targetOf(e.Source).Schema); err != nil {
			return err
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
	if err := t.save(ctx); err != nil {
		return err
	}
	return t.dropStaging(ctx, p.state.where(func(e *entry) bool { return e.active() && (e.State != following || p.state.Copying) }))
}

// drop drops the table of a dropped source, unless something in Skein depends on it.
func (p *planner) drop(ctx context.Context, e *entry) error {
	err := p.target.exec(ctx, "DROP TABLE %s", quoted(p.targetOf(e.Source)))
	if err == nil {
		p.logf("dropping %s, which PostgreSQL no longer has", e)
		p.remove(e)
	}
	if sqlstate.CodeOf(err) != sqlstate.DependentObjects {
		return err
	}
	for heir, from := range p.renamed {
		if heir.Source == e.Source { // The views go on with the rows of the table that has taken the name.
			e.OID, e.Marks = heir.OID, heir.Marks
			p.suspend(e, needsCopy("another table has taken its name"))
			delete(p.renamed, heir)
			heir.moveTo(from)
			heir.replaceSource(0)
			if p.setState(heir, dropped, ""); heir.Table == nil {
				p.remove(heir)
				return nil
			}
			return p.drop(ctx, heir)
		}
	}
	e.Detail = err.Error()
	p.warnf("%s was dropped in PostgreSQL, and keeps its last rows in Skein: %v", e, err)
	return nil
}

// rename goes through temporary names, because tables can swap theirs.
func (p *planner) rename(ctx context.Context) error {
	var first, second []string
	for e, from := range p.renamed {
		old, now := p.targetOf(from), p.targetOf(e.Source)
		if e.Table == nil || old == now {
			continue
		}
		p.logf("renaming %s to %s", quoted(from), e)
		temporary := "_mirror_" + newID()
		first = append(first, quoted(old)+" RENAME TO "+temporary)
		if old.Schema != now.Schema {
			first = append(first, sqllex.QuoteName(old.Schema, temporary)+" SET SCHEMA "+sqllex.QuoteName(now.Schema))
		}
		second = append(second, sqllex.QuoteName(now.Schema, temporary)+" RENAME TO "+sqllex.QuoteName(now.Name))
	}
	for _, action := range append(first, second...) {
		if err := p.target.exec(ctx, "ALTER TABLE %s", action); err != nil {
			return fmt.Errorf("renaming a table in Skein: %w", err)
		}
	}
	return nil
}
