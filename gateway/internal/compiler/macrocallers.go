package compiler

import (
	"context"
	"errors"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Each call of a macro resolves the names of its body, so the meta group does not know what a view or a function needs through
// a macro. The gateway finds that out by binding those callers before and after a change, in the change's transaction.

// MacroCallers are the views and functions that call macros, as they were bound before a change.
type MacroCallers struct {
	compiler *Compiler
	// columns has an entry for each caller that was valid. Relations and functions draw their ids from one counter.
	columns map[catalog.TableID][]catalog.Column
}

// BrokenCaller is a view or a function that a change has made invalid.
type BrokenCaller struct {
	// Either Relation or Function is nil.
	Relation *catalog.Table
	Function *catalog.Object
	Macros   []*catalog.Object // that it calls
	Why      string
}

// Refusal returns the error for the change.
func (b BrokenCaller) Refusal() error {
	var name string
	if b.Function != nil {
		name = b.Function.String()
	} else {
		name = string(b.Relation.Kind()) + " " + b.Relation.QualifiedName()
	}
	return sqlstate.New(sqlstate.DependentObjects, "%s, which calls a macro, would fail: %s", name, b.Why).
		WithHint("Drop %s first, and create it again afterwards.", name)
}

// macroCallers returns the stored queries that call a macro themselves.
func macroCallers(meta *metastore.MetaSnapshot) []*reader {
	if !slices.ContainsFunc(meta.Objects, (*catalog.Object).IsMacro) {
		return nil
	}
	return slices.DeleteFunc(readersIn(meta), func(r *reader) bool { return r.macros(meta) == nil || staging.IsSchema(r.schema()) })
}

func (r *reader) macros(meta *metastore.MetaSnapshot) (macros []*catalog.Object) {
	for _, use := range r.Old.Objects {
		if o := meta.Object(use.ID); o.IsMacro() {
			macros = append(macros, o)
		}
	}
	return macros
}

func (r *reader) id() catalog.TableID {
	if r.function != nil {
		return catalog.TableID(r.function.ID)
	}
	return r.relation.ID
}

func (r *reader) schema() string {
	if r.function != nil {
		return r.function.Schema
	}
	return r.relation.Schema
}

// IsBeneathMacro reports whether a view or a function may need, through a macro, a relation, an object or a schema with one of
// some names. It ignores the case of names, and what they qualify.
func IsBeneathMacro(meta *metastore.MetaSnapshot, names ...string) bool {
	var queue []string
	for _, r := range macroCallers(meta) {
		for _, o := range r.macros(meta) {
			queue = append(queue, o.Name)
		}
		queue = append(queue, bind.NamesInStrings(r.Old.Query)...)
	}
	if queue == nil {
		return false
	}
	needs, seen := needsByName(meta), map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		if name := strings.ToLower(queue[0]); !seen[name] {
			seen[name] = true
			for _, list := range needs[name] {
				queue = append(queue, list()...)
			}
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return seen[strings.ToLower(name)] })
}

// needsByName returns a function for each relation and object, by its name in lower case. It lists the names of what that needs.
func needsByName(meta *metastore.MetaSnapshot) map[string][]func() []string {
	needs := map[string][]func() []string{}
	add := func(schema, name string, query *catalog.View, columns []catalog.Column, function *catalog.Function) {
		needs[strings.ToLower(name)] = append(needs[strings.ToLower(name)], func() []string {
			names := append(bind.NamesInStrings(query.Query), schema)
			for _, source := range query.Sources {
				if t := meta.Relation(source.Table); t != nil {
					names = append(names, t.Name)
				}
			}
			for _, id := range query.Uses(columns) {
				if o := meta.Object(id); o != nil {
					names = append(names, o.Name)
				}
			}
			if function != nil && function.Unresolved {
				for _, written := range bind.MacroNames(function) {
					names = append(names, written[1])
				}
			}
			return names
		})
	}
	none := &catalog.View{}
	for _, t := range slices.Concat(meta.Tables, meta.Views) {
		if t.View != nil {
			add(t.Schema, t.Name, t.View, t.Columns, nil)
		} else {
			add(t.Schema, t.Name, none, t.Columns, nil)
		}
	}
	for _, o := range meta.Objects {
		if f := o.Function; f != nil {
			add(o.Schema, o.Name, &f.Body, slices.Concat(f.Params, f.Results), f)
		} else {
			add(o.Schema, o.Name, none, nil, nil)
		}
	}
	return needs
}

// BindMacroCallers records the callers of macros before a change.
func (c *Compiler) BindMacroCallers(ctx context.Context, env txn.Env) (*MacroCallers, error) {
	m := &MacroCallers{compiler: c, columns: map[catalog.TableID][]catalog.Column{}}
	return m, m.each(ctx, env, func(_ *metastore.MetaSnapshot, r *reader, columns []catalog.Column, misfit error) {
		if misfit == nil {
			m.columns[r.id()] = columns
		}
	})
}

// Broken returns the callers that were valid, and now fail or have other columns than their definitions.
func (m *MacroCallers) Broken(ctx context.Context, env txn.Env) (broken []BrokenCaller, _ error) {
	err := m.each(ctx, env, func(meta *metastore.MetaSnapshot, r *reader, columns []catalog.Column, misfit error) {
		former, wasValid := m.columns[r.id()]
		why := "it would have other columns"
		switch cause, fails := errors.AsType[*sqlstate.Error](misfit); {
		case !wasValid:
			return
		case fails:
			why = cause.Message
		case r.function != nil || hasColumns(r.relation, columns) || bind.SameColumns(&catalog.Table{Columns: former}, &catalog.Table{Columns: columns}):
			return
		}
		broken = append(broken, BrokenCaller{Relation: r.relation, Function: r.function, Macros: r.macros(meta), Why: why})
	})
	return broken, err
}

// hasColumns reports whether the columns of a query are those that a view has stored.
func hasColumns(v *catalog.Table, columns []catalog.Column) bool {
	hasName := func(c catalog.Column, name string) bool { return c.Name == name }
	hasType := func(a, b catalog.Column) bool { return catalog.TypeName(a.Type) == catalog.TypeName(b.Type) }
	return slices.EqualFunc(columns, v.View.Outputs, hasName) && (v.View.SourcesRetyped || slices.EqualFunc(columns, v.Columns, hasType))
}

// each binds each caller as its owner. misfit is an error of the caller's query.
func (m *MacroCallers) each(
	ctx context.Context, env txn.Env, visit func(meta *metastore.MetaSnapshot, r *reader, columns []catalog.Column, misfit error),
) error {
	c := m.compiler
	scope, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	env.State = c.withClock(ctx, env)
	meta := scope.Catalog(c.cluster.Current())
	for _, r := range macroCallers(meta) {
		owned := r.relation
		if r.function != nil {
			owned = &catalog.Table{ACL: r.function.ACL}
		}
		in := scope.ForRedefinition(owned)
		in.Role = owned.ACL.OwnerName()
		tables := alteredCatalog{c.catalog(in, &sources{env: env, lakes: new(fileset.Lakes)}), &catalog.Table{}}
		columns, err := bind.Rebind(env.State.Context(ctx), tables, &r.New, r.relation, r.function)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		// Only the catalog matters here. A missing privilege or an unreadable file must not hold up a change.
		if err != nil && !blamesStatement(err) && sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			continue
		}
		visit(meta, r, columns, err)
	}
	return nil
}
