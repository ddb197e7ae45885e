package mirror

import (
	"slices"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// mark ties a name in --text or --exclude-columns to a column, so that the flag still applies after a rename.
type mark struct {
	Flag   string
	Name   string
	Number int // 0 after the table was replaced
	// Inherited means that the flag names a column of another table.
	Inherited bool `json:",omitempty"`
}

// flagged reports whether one of a flag's names refers to a column, and records the match in the entry.
func (e *entry) flagged(names []string, t *table, c *column) (found bool) {
	for _, name := range names {
		at := slices.IndexFunc(e.Marks, func(m mark) bool {
			return m.Flag == name && (m.Number == c.Number || m.Number == 0 && m.Name == c.Name)
		})
		switch {
		case at >= 0:
			e.Marks[at].Name, e.Marks[at].Number, found = c.Name, c.Number, true
		case slices.ContainsFunc(append([]string{t.String(), e.String()}, e.FormerNames...), func(table string) bool { return name == table+"."+sqllex.QuoteName(c.Name) }):
			e.Marks, found = append(e.Marks, mark{Flag: name, Name: c.Name, Number: c.Number}), true
		}
	}
	return found
}

// inheritExclusions excludes columns by name from a table that a wildcard selects later, because that table may be a
// detached partition, a future partition or a backup. Naming the table in --tables removes these exclusions.
func (p *planner) inheritExclusions(e *entry, t *table) {
	if slices.Contains(p.want.Tables, e.String()) {
		e.Marks = slices.DeleteFunc(e.Marks, func(m mark) bool { return m.Inherited })
		return
	}
	if p.target.stored[e.ID] != "" || !slices.Contains(p.before.Tables, e.Pattern) || p.want.Publication != "" {
		return
	}
	for _, other := range slices.Concat(p.state.entries, p.unselected) {
		for _, m := range other.Marks {
			if at := t.column(m.Name); other != e && !m.Inherited && at >= 0 && slices.Contains(p.want.Exclude, m.Flag) {
				p.warnf("the new table %s has a column like the excluded %s, which is left out unless --tables names the table", e, m.Flag)
				e.Marks = append(e.Marks, mark{m.Flag, m.Name, t.Columns[at].Number, true})
			}
		}
	}
}

// checkExclusions fails if a column was removed from --exclude-columns without --recopy, which could disclose it by
// accident.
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

// checkFlags fails if a new name in a flag matches no column. Without a stream it checks all exclusions, because a
// rename may have been missed.
func (p *planner) checkFlags() error {
	accepted := p.before.Exclude
	if p.state.position == 0 {
		accepted = nil
	}
	for flag, names := range map[string][2][]string{"--text": {p.want.Text, p.before.Text}, "--exclude-columns": {p.want.Exclude, accepted}} {
		for _, name := range names[0] {
			marked := func(e *entry) bool {
				return slices.ContainsFunc(e.Marks, func(m mark) bool { return m.Flag == name && !m.Inherited && (m.Number != 0 || e.State == released) })
			}
			if !slices.Contains(names[1], name) && !slices.ContainsFunc(p.state.entries, marked) {
				return sqlstate.New(sqlstate.UndefinedColumn, "%s names %s, which is no column of the mirrored tables", flag, name).WithHint("Use the present names of the table and the column.")
			}
		}
	}
	return nil
}
