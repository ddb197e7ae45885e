package tabledef

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Restoration is the input from which RESTORE TABLE derives the new definition of one table.
type Restoration struct {
	// Now is the current table. Past is the historical table whose rows and columns it gets.
	Now, Past *catalog.Table
	// Stored is the last definition of the table with the id of Past.
	Stored *catalog.Table
	// SameIDs says that a column has the same id in Past and in Now.
	SameIDs bool
	// Succeeded says that Now is a new table that has replaced Stored, and not an altered version of it.
	Succeeded bool
	// Violated names checks and indexes of Stored that the rows of Past do not fit. They are left out.
	Violated []string
	// Children are the foreign keys that reference Now.
	Children []catalog.Reference
	// Parent returns the current table that a former foreign key refers to, or nil.
	Parent func(catalog.TableID) *catalog.Table
	// IndexTaken reports whether another table of the schema has an index with a name.
	IndexTaken func(name string) bool
	// Sequences are all that exist.
	Sequences []*catalog.Sequence
	// Object looks up the current functions.
	Object func(catalog.ObjectID) *catalog.Object
}

// restorer builds the plan of a Restoration.
type restorer struct {
	Restoration
	creation
	plan    *AlterPlan
	notices []string
}

// Plan returns the rewrite that restores the table, and notices of what the table loses in the restore.
func (r Restoration) Plan(ctx context.Context) (*AlterPlan, []string, error) {
	if conflict := r.Past.EnumConflict; conflict != "" {
		return nil, nil, sqlstate.New(sqlstate.ObjectNotInState, "cannot restore table %s: %s", r.Now.QualifiedName(), conflict).
			WithHint("Copy the rows with CREATE TABLE AS and AS OF SYSTEM TIME. Cast a column of a dropped type to text.")
	}
	t := *r.Now
	t.Columns, t.Checks, t.Indexes, t.ForeignKeys = slices.Clone(t.Columns), nil, nil, nil
	t.AssignColumnIDs()
	t.PrimaryKey, t.Partitioning, t.Tablets = r.Past.PrimaryKey, r.Past.Partitioning, r.Past.Tablets
	p := &restorer{Restoration: r, creation: creation{table: &t}, plan: &AlterPlan{Method: ByRewrite, Table: &t, Past: r.Past}}
	p.columns()
	if err := p.constraints(); err != nil {
		return nil, nil, err
	}
	if t.Callers() != nil {
		current, lost := t.WithoutStaleCalls(r.Object)
		t = *current
		for _, sentence := range lost {
			p.notef("%s", sentence)
		}
	}
	for _, check := range t.Checks {
		ages, err := readsClock(ctx, &t, check)
		if err != nil {
			return nil, nil, err
		}
		if ages {
			p.plan.unchecked = append(p.plan.unchecked, check.Name)
		}
	}
	t.Indexes = slices.DeleteFunc(t.Indexes, func(x catalog.Index) bool {
		unfit := (x.Computed() || x.Keyless()) && checkComputed(ctx, &t, x) != nil
		if unfit {
			p.notef("index %q is dropped, because its expressions do not fit the column types of then", x.Name)
		}
		return unfit
	})
	return p.plan, p.notices, ctx.Err()
}

func (p *restorer) notef(format string, args ...any) {
	p.notices = append(p.notices, "table "+p.Now.QualifiedName()+": "+fmt.Sprintf(format, args...))
}

// columns gives the table its historical columns. A column that still exists keeps its current id, by which views,
// foreign keys and sequences refer to it.
func (p *restorer) columns() {
	present, past := p.table.Columns, p.Past.Columns
	matches := slices.Repeat([]int{-1}, len(past)) // the ordinals in present
	for i := 0; p.SameIDs && i < len(past); i++ {
		matches[i] = p.table.ColumnByID(p.Past.ColumnID(i))
	}
	for i, c := range past {
		at := p.table.Column(c.Name)
		// The grants on a later column of the same name must not give access to the values of a dropped column.
		granted := p.SameIDs && at >= 0 && p.Now.ACL.OfColumn(p.table.ColumnID(at)) != nil
		if matches[i] < 0 && !granted && !slices.Contains(matches, at) {
			matches[i] = at
		}
	}
	p.table.Columns = slices.Clone(past)
	for i := range past {
		c, now := &p.table.Columns[i], catalog.Column{}
		if matches[i] >= 0 {
			now = present[matches[i]]
		}
		survives := p.SameIDs && !p.Succeeded && now.ID == p.Past.ColumnID(i)
		c.ID, c.Missing = now.ID, ""
		p.columnDefault(c, now, survives)
	}
	p.table.AssignColumnIDs()
	for at, c := range present {
		if !slices.Contains(matches, at) {
			p.notef("column %q is dropped, because the table did not have it then", c.Name)
		}
	}
}

// columnDefault determines the default and the sequence of a column. now is the corresponding current column, or the
// zero value.
func (p *restorer) columnDefault(c *catalog.Column, now catalog.Column, survives bool) {
	alike := now.ID != 0 && arrow.TypeEqual(c.Type, now.Type)
	switch {
	case c.Generated != "":
	case survives && alike && now.Generated == "" && (now.Identity == "" || !c.Nullable):
		c.Default, c.Calls, c.NumericRules, c.Identity, c.Sequence = now.Default, now.Calls, now.NumericRules, now.Identity, now.Sequence
		c.WrittenDefault = now.WrittenDefault
	case c.Sequence != nil && now.Sequence != nil && (alike || c.Sequence.ID == now.Sequence.ID):
		c.Default, c.Calls, c.Sequence = now.Default, now.Calls, now.Sequence
	case c.Sequence != nil:
		c.Default, c.Sequence = "", &catalog.Sequence{SequenceOptions: c.Sequence.SequenceOptions}
	case p.lacksSequence(c.Default):
		p.notef("column %q has no default, because its sequence was dropped or renamed", c.Name)
		c.Default, c.Calls = "", nil
	}
}

// lacksSequence reports whether a stored default names a sequence that does not exist.
func (p *restorer) lacksSequence(text string) bool {
	for _, q := range p.Sequences {
		text = strings.ReplaceAll(text, q.Reference(), "")
	}
	return strings.Contains(text, "'::regclass")
}

// origin is a definition whose constraints the restored table may take.
type origin struct {
	*catalog.Table
	// at returns the ordinal in the restored table of the column with an id, or -1.
	at func(id int) int
}

// ids converts column ids of an origin. It reports false if the restored table lacks one of the columns.
func (p *restorer) ids(from origin, ids []int) (converted []int, ok bool) {
	for _, id := range ids {
		at := from.at(id)
		if at < 0 {
			return nil, false
		}
		converted = append(converted, p.table.Columns[at].ID)
	}
	return converted, true
}

// constraints gives the table its checks, indexes, foreign keys, TTL and sort key. The catalog does not keep historical
// constraints. So they are the current ones or, if the table has been replaced, the last ones of the replaced table.
func (p *restorer) constraints() error {
	t := p.table
	today, former := origin{p.Now, t.ColumnByID}, origin{p.Stored, p.Past.ColumnByID}
	all := func([]int) bool { return true }
	lost := func(ids []int) bool {
		return slices.ContainsFunc(ids, func(id int) bool { return p.Now.ColumnByID(id) < 0 })
	}
	main, other, wanted := today, former, lost
	if p.Succeeded {
		main, other = former, today
		wanted = func([]int) bool { return false }
	}
	t.KeyName = main.KeyName
	if len(t.PrimaryKey) == 0 || p.IndexTaken(t.KeyName) {
		t.KeyName = ""
	}
	if err := p.take(main, all); err != nil {
		return err
	}
	if err := p.take(other, wanted); err != nil {
		return err
	}
	if p.Succeeded {
		p.keepReferences(today)
	}
	p.ttl(today, former)
	restoreSortKey(p, former)
	slices.SortFunc(t.Checks, func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) })
	p.noteLosses()
	return nil
}

// take adds each constraint of an origin whose columns the table has, if wanted accepts the ids of those columns.
func (p *restorer) take(from origin, wanted func(ids []int) bool) (err error) {
	for _, check := range from.Checks {
		ids, ok := p.ids(from, check.Columns)
		if !ok || !wanted(ids) || p.hasConstraint(check.Name) || p.violated(check.Name) || p.stale(from, check.Name, check.Expr) {
			continue
		}
		check.Expr, err = p.renamed(from, check.Expr)
		if err != nil {
			return err
		}
		check.Columns = ids
		p.table.Checks = append(p.table.Checks, check)
	}
	for _, x := range from.Indexes {
		if ids, ok := p.ids(from, x.Columns); !ok || !wanted(ids) || p.stale(from, x.Name, strings.Join(x.Parts, ", ")+", "+x.Where) {
			continue
		}
		if x, err = x.Rewritten(func(text string) (string, error) { return p.renamed(from, text) }); err != nil {
			return err
		}
		p.takeIndex(from, x, wanted)
	}
	for _, key := range from.ForeignKeys {
		p.takeForeignKey(from, key, wanted)
	}
	return nil
}

// renamed returns a stored expression of an origin with the column names, type names and labels of the restored table.
func (p *restorer) renamed(from origin, text string) (string, error) {
	names := map[string]string{}
	for was, now := range p.enums(from) {
		names[catalog.QualifiedTypeName(was)] = catalog.QualifiedTypeName(now)
		r, _ := catalog.NewRelabeling(was, now.Values)
		relabeled, err := r.Expression(text, "a former constraint")
		if err != nil {
			return "", err
		}
		text = relabeled
	}
	_, n, err := querybind.ParseStored(catalog.RenameTypes(text, names))
	if err != nil {
		return "", err
	}
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](n) {
		name := ref.Fields[0].GetString_()
		if at := from.Column(name.GetSval()); at >= 0 && from.at(from.ColumnID(at)) >= 0 {
			name.Sval = p.table.Columns[from.at(from.ColumnID(at))].Name
		}
	}
	return formatLike(n, text)
}

func (p *restorer) takeIndex(from origin, x catalog.Index, wanted func(ids []int) bool) {
	ids, ok := p.ids(from, x.Columns)
	if !ok || !wanted(ids) {
		return
	}
	if taken := func(name string) bool { return p.hasConstraint(name) || p.IndexTaken(name) }; taken(x.Name) {
		x.Name = catalog.DerivedName(p.table.Name, "idx", taken)
	}
	x.Columns = ids
	if !p.violated(x.Name) {
		p.table.Indexes = append(p.table.Indexes, x)
	}
}

// enums maps the enum types of an origin to their versions in the restored table.
func (p *restorer) enums(from origin) map[*coltype.EnumType]*coltype.EnumType {
	versions := map[*coltype.EnumType]*coltype.EnumType{}
	for _, was := range catalog.EnumsOf(from.Columns) {
		for _, now := range catalog.EnumsOf(p.table.Columns) {
			if now.Object == was.Object {
				versions[was] = now
			}
		}
	}
	return versions
}

// stale reports whether the SQL of a former constraint cannot be updated for a renamed label. If so, it adds a notice
// that the constraint is omitted.
func (p *restorer) stale(from origin, name, sql string) bool {
	for was, now := range p.enums(from) {
		r, _ := catalog.NewRelabeling(was, now.Values)
		if _, err := r.Expression(sql, name); err != nil {
			p.notef("its former constraint %q does not come back, because it may spell an enum label that was renamed", name)
			return true
		}
	}
	return false
}

// violated reports whether a former constraint is omitted because the rows violate it. If so, it adds a notice.
func (p *restorer) violated(name string) bool {
	if !slices.Contains(p.Violated, name) {
		return false
	}
	p.notef("its former constraint %q does not come back, because the rows of then violate it", name)
	return true
}

func (p *restorer) takeForeignKey(from origin, key catalog.ForeignKey, wanted func(ids []int) bool) {
	ids, ok := p.ids(from, key.Columns)
	if !ok || !wanted(ids) || p.hasConstraint(key.Name) {
		return
	}
	parent := p.table
	key.Columns = ids
	if key.Parent == 0 {
		key.ParentColumns, ok = p.ids(from, key.ParentColumns)
	} else if parent = p.Parent(key.Parent); parent != nil {
		key.Parent = parent.ID
	}
	if !ok || parent == nil || parent == p.Now || !(catalog.Reference{Key: key, Child: p.table, Parent: parent}).Fits() {
		p.notef("foreign key %q is left out, because the key that it references is gone or has other types", key.Name)
		return
	}
	p.table.ForeignKeys = append(p.table.ForeignKeys, key)
	if key.Parent != 0 {
		p.plan.Parents = append(p.plan.Parents, key.Parent)
	}
}

// keepReferences adds the current foreign keys, and the unique indexes that other tables reference.
func (p *restorer) keepReferences(today origin) {
	for _, r := range p.Children {
		name := r.ParentKeyName()
		r.Parent = p.table
		if at := p.Now.IndexNamed(name); at >= 0 && r.ParentKeyName() == "" {
			p.takeIndex(today, p.Now.Indexes[at], func([]int) bool { return true })
		}
	}
	for _, key := range p.Now.ForeignKeys {
		p.takeForeignKey(today, key, func(ids []int) bool {
			return !slices.ContainsFunc(p.table.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Parent == key.Parent && slices.Equal(k.Columns, ids) })
		})
	}
}

// ttl keeps the current TTL if its column is still the one that it was set for. A former TTL is never restored, because
// its removal of rows may be the mistake that is being undone.
func (p *restorer) ttl(today, former origin) {
	p.table.TTL = nil
	if ttl := today.TTL; ttl != nil {
		at := today.at(ttl.Column)
		same := p.SameIDs && p.Past.ColumnByID(ttl.Column) == at || former.TTL != nil && former.at(former.TTL.Column) == at
		if at >= 0 && same && catalog.CanExpireBy(p.table.Columns[at].Type) {
			zone := ttl.Zone
			switch {
			case !isLocalTime(p.table.Columns[at].Type):
			case former.TTL != nil:
				zone = westernZone(zone, former.TTL.Zone)
			case !isLocalTime(p.Now.Columns[p.Now.ColumnByID(ttl.Column)].Type): // The zone of the restored values is unknown.
				p.plan.Actions = append(p.plan.Actions, AlterAction{Kind: SetTTL})
				return
			}
			p.table.TTL = new(*ttl)
			p.table.TTL.Zone = zone
			p.table.TTL.Column = p.table.Columns[at].ID
			p.notef("it has a ttl, so restored rows can expire again")
		}
	} else if former.TTL != nil {
		p.notef("its former ttl does not come back")
	}
	p.plan.Actions = append(p.plan.Actions, AlterAction{Kind: SetTTL, TTL: p.table.TTL})
}

// noteLosses adds a notice for the current constraints that the restored table lacks.
func (p *restorer) noteLosses() {
	note := func(kind, name string) {
		if !p.hasConstraint(name) {
			p.notef("%s %q is dropped", kind, name)
		}
	}
	if p.Now.TTL != nil && p.table.TTL == nil {
		p.notef("its ttl is reset")
	}
	for _, check := range p.Now.Checks {
		note("check constraint", check.Name)
	}
	for _, x := range p.Now.Indexes {
		note("index", x.Name)
	}
	for _, key := range p.Now.ForeignKeys {
		note("foreign key", key.Name)
	}
}

// readsClock reports whether a row that has passed a check may fail it later.
func readsClock(ctx context.Context, t *catalog.Table, check catalog.Check) (bool, error) {
	session := querybind.Session{Zone: check.Zone, NumericRules: check.NumericRules}
	e, err := querybind.BindStored(ctx, session, check.Expr, check.Calls, func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		return b.CheckCondition(n, t)
	})
	return err == nil && (planner.HasParams(e) || planner.IsVolatile(e)), err
}
