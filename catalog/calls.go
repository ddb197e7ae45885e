package catalog

import (
	"reflect"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// Calls holds copies of the SQL functions that an expression in a table's definition needs. The expression uses the
// schema-qualified names of the copies. A worker can therefore bind it without a catalog, and a stale descriptor stays
// consistent. The functions read no relation and no enum type. A stored Calls is immutable, and a nil Calls has no
// functions.
type Calls struct {
	// Named are the functions that the expression itself calls. Their qualified names are distinct.
	Named []*Object `json:"named"`
	// Inner are the functions that the bodies of Named call, at any depth.
	Inner []*Object `json:"inner,omitempty"`
	// Live marks a default that only a gateway can bind, with the writer's settings and the present definitions of
	// its functions, which may read relations. Named then has only their signatures, and may be empty. Inner is nil.
	// Live needs the gate compat.LiveDefaults.
	Live bool `json:"live,omitempty"`
}

// IsLive is Live for a Calls that may be nil.
func (c *Calls) IsLive() bool { return c != nil && c.Live }

// All returns the named functions and the inner ones.
func (c *Calls) All() []*Object {
	if c == nil {
		return nil
	}
	return slices.Concat(c.Named, c.Inner)
}

// Function returns the copy of a function, or nil.
func (c *Calls) Function(id ObjectID) *Object {
	all := c.All()
	if at := slices.IndexFunc(all, func(o *Object) bool { return o.ID == id }); at >= 0 {
		return all[at]
	}
	return nil
}

// Map returns the Calls in which f has replaced each function.
func (c *Calls) Map(f func(*Object) *Object) *Calls {
	if c == nil {
		return nil
	}
	out := &Calls{Named: slices.Clone(c.Named), Inner: slices.Clone(c.Inner), Live: c.Live}
	for _, list := range [][]*Object{out.Named, out.Inner} {
		for i, o := range list {
			list[i] = f(o)
		}
	}
	return out
}

// Overloaded returns a function of Named that shares its qualified name with another, or nil. A rename could not
// distinguish the calls of the two.
func (c *Calls) Overloaded() *Object {
	for i, o := range c.Named {
		if slices.ContainsFunc(c.Named[:i], func(other *Object) bool { return other.QualifiedName() == o.QualifiedName() }) {
			return o
		}
	}
	return nil
}

// Stale returns a copied function that has been dropped or changed in a catalog, or nil.
func (c *Calls) Stale(object func(ObjectID) *Object) *Object {
	for _, o := range c.All() {
		if now := object(o.ID); now == nil || !c.Live && (!o.Function.StandsFor(now.Function) || !slices.Equal(o.Function.Body.Objects, now.Function.Body.Objects)) {
			return o
		}
	}
	return nil
}

// StandsFor reports whether other, which may be nil, is equivalent to f. It does not compare the functions that the
// bodies call.
func (f *Function) StandsFor(other *Function) bool {
	return other != nil && f.Body.Query == other.Body.Query && f.Body.NumericRules == other.Body.NumericRules && len(other.Body.Sources) == 0 &&
		f.Set == other.Set && f.Strict == other.Strict && f.Definer == other.Definer &&
		sameParams(f.Params, other.Params) && sameParams(f.Results, other.Results) &&
		(f.SequenceSchema() == other.SequenceSchema() || !f.namesSequence())
}

// namesSequence reports whether the body may call nextval, currval or setval.
func (f *Function) namesSequence() bool {
	return slices.ContainsFunc(tokensOf(f.Body.Query), func(t sqllex.Token) bool {
		return slices.Contains([]string{"nextval", "currval", "setval"}, strings.ToLower(strings.Trim(t.Text, `"`)))
	})
}

func sameParams(a, b []Column) bool {
	return SameTypes(a, b) && slices.EqualFunc(a, b, func(a, b Column) bool {
		return a.Name == b.Name && a.Default == b.Default && a.NumericRules == b.NumericRules
	})
}

// Caller is a default, a generated column, a check or an index that calls SQL functions.
type Caller struct {
	*Calls
	// One of these is set. They point into the table.
	Column *Column
	Check  *Check
	Index  *Index
}

// String names the caller in messages.
func (c Caller) String() string {
	switch {
	case c.Check != nil:
		return "constraint " + QuoteIdent(c.Check.Name)
	case c.Index != nil:
		return "index " + QuoteIdent(c.Index.Name)
	case c.Column.Generated != "":
		return "generated column " + QuoteIdent(c.Column.Name)
	}
	return "the default of column " + QuoteIdent(c.Column.Name)
}

// Callers lists the parts of the table's definition that call SQL functions, columns last.
func (t *Table) Callers() (list []Caller) {
	for i := range t.Indexes {
		if x := &t.Indexes[i]; x.Calls != nil {
			list = append(list, Caller{Calls: x.Calls, Index: x})
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; k.Calls != nil {
			list = append(list, Caller{Calls: k.Calls, Check: k})
		}
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Calls != nil {
			list = append(list, Caller{Calls: c.Calls, Column: c})
		}
	}
	return list
}

// withOwnExpressions returns a copy of a table whose columns, checks and indexes may be changed.
func (t *Table) withOwnExpressions() *Table {
	return t.mapExpressions(func(_ string, _ *Column, sql string) string { return sql })
}

// MapCalls returns a copy of a table in which f has replaced each copy of a function. The expressions follow
// the new names.
func (t *Table) MapCalls(f func(*Object) *Object) *Table {
	out := t.withOwnExpressions()
	for _, c := range out.Callers() {
		calls, names := c.Map(f), map[string]string{}
		for i, was := range c.Named {
			names[was.QualifiedName()] = calls.Named[i].QualifiedName()
		}
		switch {
		case c.Check != nil:
			c.Check.Expr, c.Check.Calls = renameCalls(c.Check.Expr, names), calls
		case c.Index != nil:
			*c.Index, _ = c.Index.Rewritten(func(sql string) (string, error) { return renameCalls(sql, names), nil })
			c.Index.Calls = calls
		default:
			c.Column.Default, c.Column.Generated, c.Column.Calls = renameCalls(c.Column.Default, names), renameCalls(c.Column.Generated, names), calls
		}
	}
	return out
}

// WithFunctions returns the table with the current names of the functions that it calls, or t itself if no name has
// changed. It fails if a function has been dropped or changed.
func (t *Table) WithFunctions(object func(ObjectID) *Object) (*Table, *sqlstate.Error) {
	callers := t.Callers()
	if callers == nil {
		return t, nil
	}
	for _, c := range callers {
		if o := c.Stale(object); o != nil {
			return nil, sqlstate.New(sqlstate.DependentObjects, "%s of %s depends on the present definition of %s", c, t.QualifiedName(), o).
				WithHint("Drop the dependent expression, change the function, and add the expression again. Or give the new function another name.")
		}
	}
	out := t.MapCalls(func(was *Object) *Object {
		now := object(was.ID)
		return &Object{ID: was.ID, Schema: now.Schema, Name: now.Name, Function: was.Function}
	})
	for _, c := range out.Callers() {
		if o := c.Overloaded(); o != nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of %s would call two functions named %s", c, t.QualifiedName(), o.QualifiedName())
		}
	}
	if reflect.DeepEqual(out.Callers(), callers) {
		return t, nil
	}
	return out, nil
}

// WithoutStaleCalls returns a copy of a table without the expressions whose functions are gone or have
// changed, and a sentence about each. A generated column keeps its values.
func (t *Table) WithoutStaleCalls(object func(ObjectID) *Object) (_ *Table, lost []string) {
	out := t.withOwnExpressions()
	for _, c := range out.Callers() {
		o := c.Stale(object)
		if o == nil {
			continue
		}
		what := c.String()
		if c.Column != nil && c.Column.Generated != "" {
			what, c.Column.Generated, c.Column.Zone, c.Column.Calls = "the expression of "+what, "", "", nil
		} else if c.Column != nil {
			c.Column.SetDefault("")
		}
		lost = append(lost, what+" did not come back, because "+o.String()+" was dropped or replaced")
	}
	out.Checks = slices.DeleteFunc(out.Checks, func(k Check) bool { return k.Calls.Stale(object) != nil })
	out.Indexes = slices.DeleteFunc(out.Indexes, func(x Index) bool { return x.Calls.Stale(object) != nil })
	return out, lost
}

// renameCalls replaces qualified names of functions in an expression.
func renameCalls(sql string, names map[string]string) string {
	tokens := tokensOf(sql)
	for i := len(tokens) - 4; i >= 0; i-- {
		if tokens[i+1].Text != "." || tokens[i+3].Text != "(" {
			continue
		}
		if parts := sqllex.SplitName(tokens[i].Text + "." + tokens[i+2].Text); len(parts) == 2 {
			was := sqllex.QuoteIfNeeded(parts[0]) + "." + sqllex.QuoteIfNeeded(parts[1])
			if name, ok := names[was]; ok && name != was {
				sql = sql[:tokens[i].Start] + name + sql[tokens[i+2].End():]
			}
		}
	}
	return sql
}
