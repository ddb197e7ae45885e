// Package mirrorstate reads the tables in which skein mirror keeps its state, for the system table
// skein.mirrors and for rollups. Any user can create tables of those names. So the package reads only stored
// columns, evaluates no SQL of a user, and bounds what it reads.
package mirrorstate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/system"
	"skein/internal/base/notice"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// Read returns the tables of all mirrors that a role may see.
func Read(ctx context.Context, query constraint.QueryFunc, meta *metastore.MetaSnapshot, role string) (list []system.MirrorTable, _ error) {
	for _, t := range metastore.TablesWith(meta, metastore.ListsMirrors) {
		h := home{meta: meta, access: meta.AccessOf(role), mirrors: t}
		h.tables, _ = meta.TableNamed(t.Schema, catalog.MirrorTablesTable)
		found, err := h.read(ctx, query)
		if errors.Is(err, errTooLarge) {
			notice.From(ctx).Add(fmt.Sprintf("skein.mirrors leaves out schema %q: %v", t.Schema, err))
		} else if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}

// home is the state in one schema, as one role sees it.
type home struct {
	meta            *metastore.MetaSnapshot
	access          metastore.Access
	mirrors, tables *catalog.Table // tables may be nil
}

func (h home) read(ctx context.Context, query constraint.QueryFunc) (list []system.MirrorTable, _ error) {
	mirrors, err := scan(ctx, query, h.mirrors, nil, "name", "id", "position", "definition")
	if err != nil || len(mirrors) == 0 {
		return nil, err
	}
	byName := map[string]row{}
	for _, m := range mirrors {
		byName[m.text["name"]] = m
		list = append(list, h.versionOne(m)...)
	}
	// The tables are read second, so that one which has just failed does not get a later time.
	tables, err := scan(ctx, query, h.tables, nil, "mirror", "table_schema", "table_name", "source", "state", "detail")
	if err != nil {
		return nil, err
	}
	for _, r := range tables {
		m, known := byName[r.text["mirror"]]
		if !known || r.text["table_name"] == "" {
			continue
		}
		out := system.MirrorTable{
			Mirror: r.text["mirror"], Schema: r.text["table_schema"], Name: r.text["table_name"], Source: r.text["source"],
			State: r.text["state"], Position: m.text["position"], Current: r.current, Detail: r.text["detail"],
		}
		if out.State == system.MirrorFollowing {
			out.Current = m.current
		}
		if !h.readsAll(h.mirrors) || !h.readsAll(h.tables) {
			t, ok := h.meta.TableNamed(out.Schema, out.Name)
			if !ok || t.Mirror == "" || t.Mirror != m.text["id"] || !h.sharesWithReader(t, h.mirrors, h.tables) {
				continue
			}
			if !h.readsAll(t) || t.ACL.OwnerName() != h.tables.ACL.OwnerName() { // An error may quote a value.
				out.Detail = ""
			}
		}
		list = append(list, out)
	}
	return list, nil
}

// versionOne returns the tables of a mirror that has the state of release 0.3.
func (h home) versionOne(m row) (list []system.MirrorTable) {
	var d struct {
		Version   int
		Copied    bool
		Selection struct{ Once bool }
		Tables    []struct{ Schema, Name, TargetID string }
	}
	if json.Unmarshal([]byte(m.text["definition"]), &d) != nil || d.Version != 1 {
		return nil
	}
	out := system.MirrorTable{Mirror: m.text["name"], State: system.MirrorFollowing, Position: m.text["position"]}
	if m.current.Unix() > 0 {
		out.Current = m.current
	}
	if !d.Copied {
		out.State = "copying"
	} else if d.Selection.Once {
		out.State = "copied"
	}
	for _, source := range d.Tables {
		target := func(schema string) *catalog.Table {
			if t, ok := h.meta.TableNamed(schema, source.Name); ok && fmt.Sprint(t.ID) == source.TargetID {
				return t
			}
			return nil
		}
		out.Schema, out.Name, out.Source = h.mirrors.Schema, source.Name, sqllex.QuoteName(source.Schema, source.Name)
		if out.Schema == catalog.DefaultSchema && target(out.Schema) == nil { // The mirror has no --schema.
			out.Schema = source.Schema
		}
		if t := target(out.Schema); out.Name != "" && (h.readsAll(h.mirrors) || t != nil && h.sharesWithReader(t, h.mirrors)) {
			list = append(list, out)
		}
	}
	return list
}

// readsAll reports whether the role may read all rows and columns of a table.
func (h home) readsAll(t *catalog.Table) bool {
	return h.access.Schema(t.Schema, privilege.Usage) == nil && h.access.Reads(t) && !t.Restricts(h.access.Actor)
}

// sharesWithReader reports whether the role may read some of t, and the owners of some state tables own t too.
func (h home) sharesWithReader(t *catalog.Table, state ...*catalog.Table) bool {
	return h.access.Schema(t.Schema, privilege.Usage) == nil && h.access.Columns(t, privilege.Select) == nil &&
		!slices.ContainsFunc(state, func(s *catalog.Table) bool { return !h.meta.AccessOf(s.ACL.OwnerName()).Owns(t.ACL) })
}
