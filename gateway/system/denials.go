package system

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/valueset"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// maxQuestions limits the pairs of a role and an object that one call may check.
const maxQuestions = 1 << 20

// Denials answers a function such as has_table_privilege; see bind.AccessCatalog. Path lists the
// schemas whose relations need no qualifier, and find looks a relation up.
func Denials(s State, q bind.PrivilegeQuestion, path []string, find func(bind.TableName) (*catalog.Table, error)) (denials [][2]any, err error) {
	if q.RowSecurity {
		return restrictedTables(&s), nil
	}
	if q.Existing {
		for _, o := range existing(&s, q.Kind) {
			for _, key := range o.keys(q.ByOID[1], append([]string{ImplicitSchema}, path...)) {
				denials = append(denials, [2]any{nil, key})
			}
		}
		return denials, nil
	}
	holds, err := privilegeTest(&s, q)
	if err != nil {
		return nil, err
	}
	roles, err := s.namedObjects(privilege.Role, q.Args[0], find)
	if err != nil {
		return nil, err
	}
	objects, err := s.namedObjects(q.Kind, q.Args[1], find)
	if err != nil {
		return nil, err
	}
	if len(roles)*len(objects) > maxQuestions {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the call asks about %d roles and %d objects", len(roles), len(objects)).WithHint("Query skein.grants instead.")
	}
	for _, role := range roles {
		name := role.name
		if _, stored := s.Meta.User(name); !stored && (name == privilege.SystemName || name == s.User && s.Role == privilege.System) {
			name = privilege.System
		} else if name == privilege.DatabaseOwner && q.Kind == privilege.Schema { // It is listed only as a schema's owner.
			name = s.Meta.Policy.OrInitial().Database.OwnerName()
		}
		access := s.Meta.AccessOf(name)
		for _, o := range objects {
			denied, err := deniedParts(&s, q, o, func(o secured) bool { return holds(access, o) })
			if err != nil {
				return nil, err
			}
			for _, column := range denied {
				for _, key := range o.keys(q.ByOID[1], path) {
					if column != nil {
						key = [2]any{key, column}
					}
					denials = append(denials, [2]any{role.keys(q.ByOID[0], nil)[0], key})
				}
			}
		}
	}
	return denials, nil
}

// existing returns all objects of a kind, with those that have no ACL: system schemas, system tables and indexes.
func existing(s *State, kind privilege.Kind) []secured {
	s.only.system = true
	all, _ := s.namedObjects(kind, nil, nil) // Only a name can be unknown.
	switch kind {
	case privilege.Schema:
		for _, name := range s.schemas() {
			all = append(all, secured{name: name, oid: s.SchemaOID(name)})
		}
	case privilege.Table, privilege.Sequence:
		for _, t := range s.relations() {
			all = append(all, secured{schema: t.Schema, name: t.Name, oid: s.RelationOID(t)})
			for _, x := range s.indexesOf(t) {
				all = append(all, secured{schema: t.Schema, name: x.Name, oid: x.oid})
			}
		}
	}
	return all
}

// deniedParts returns the columns of an object on which the privilege is denied, by name or by number as q asks. A
// single nil stands for the whole object.
func deniedParts(s *State, q bind.PrivilegeQuestion, o secured, holds func(secured) bool) (denied []any, _ error) {
	whole, exact := []any{nil}, q.Args[1] != nil && q.Column != nil
	if holds(o) {
		whole = nil
	}
	if !q.OnColumns || o.kind != privilege.Table || !exact && (whole == nil || len(o.acl.ColumnGrants()) == 0) {
		return whole, nil
	}
	t, ok := s.Meta.TableNamed(o.schema, o.name)
	if !ok {
		t, _ = s.Meta.ViewNamed(o.schema, o.name)
	}
	for i := range t.Columns {
		var key any = t.Columns[i].Name
		if q.ByNumber {
			key = int64(i + 1)
		}
		switch held := holds(secured{kind: o.kind, acl: o.acl.ForColumn(t.ColumnID(i))}); {
		case held && (q.AnyColumn || key == q.Column):
			return nil, nil
		case key == q.Column:
			return whole, nil
		case !held:
			denied = append(denied, key)
		}
	}
	switch {
	case exact:
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", fmt.Sprint(q.Column), t.Name)
	case q.AnyColumn || q.Column != nil:
		return whole, nil
	}
	return denied, nil
}

// keys returns the values by which an argument can name the object.
func (o secured) keys(byOID bool, path []string) []any {
	name := strings.ReplaceAll(o.name, `"`, "")
	qualified := strings.ReplaceAll(o.schema, `"`, "") + "." + name
	switch {
	case byOID:
		return []any{o.oid}
	case o.kind == privilege.Role:
		return []any{o.name}
	case o.schema == "":
		return []any{name}
	case slices.Contains(path, o.schema):
		return []any{qualified, name}
	}
	return []any{qualified}
}

// namedObjects returns the objects of a kind that an argument names, or all of them for nil.
func (s *State) namedObjects(kind privilege.Kind, arg any, find func(bind.TableName) (*catalog.Table, error)) ([]secured, error) {
	text, named := arg.(string)
	var t *catalog.Table
	candidates := *s
	switch oid, numbered := arg.(int64); {
	case kind != privilege.Table && kind != privilege.Sequence:
		candidates.only.found = new(relationLists)
	case numbered:
		candidates.only.restrict(oidSelector(indexOf(s), valueset.Of(oid)))
	case named:
		name, err := bind.NameOf(sqllex.SplitName(text))
		if err != nil {
			return nil, err
		}
		if t, err = find(name); err != nil {
			return nil, err
		}
		selectNamed(&candidates, valueset.Of(t.Schema), valueset.Of(t.Name))
	}
	all := slices.DeleteFunc(candidates.securedObjects(), func(o secured) bool {
		return o.kind != kind && (kind != privilege.Table || o.kind != privilege.Sequence)
	})
	if kind == privilege.Role {
		for _, u := range append(s.roles(), metastore.User{Name: privilege.Public}) {
			all = append(all, secured{kind: kind, name: u.Name, oid: roleOID(u.Name)})
		}
	}
	switch {
	case arg == nil:
		return all, nil
	case !named:
		return slices.DeleteFunc(all, func(o secured) bool { return o.oid != arg }), nil
	case t != nil:
		return slices.DeleteFunc(all, func(o secured) bool { return o.schema != t.Schema || o.name != t.Name }), nil
	}
	if all = slices.DeleteFunc(all, func(o secured) bool { return o.name != text }); len(all) > 0 || kind == privilege.Schema && catalog.ReservedSchema(text) {
		return all, nil
	}
	code := map[privilege.Kind]sqlstate.Code{privilege.Role: sqlstate.UndefinedObject, privilege.Schema: sqlstate.InvalidSchemaName, privilege.Database: sqlstate.InvalidCatalogName}
	return nil, sqlstate.New(code[kind], "%s %q does not exist", kind, text)
}

// privilegeTest parses the list of privileges in a question.
func privilegeTest(s *State, q bind.PrivilegeQuestion) (func(metastore.Access, secured) bool, error) {
	if q.Privileges == nil {
		return func(a metastore.Access, o secured) bool {
			return o.kind == privilege.Role && a.Is(o.name) || o.kind != privilege.Role && a.Held(o.kind, o.acl) == o.kind.All()
		}, nil
	}
	var plain, grantable privilege.Set
	inRole := privilege.Actor.Is
	for item := range strings.SplitSeq(strings.ToUpper(*q.Privileges), ",") {
		name, option := strings.CutSuffix(strings.Replace(strings.TrimSpace(item), "ADMIN", "GRANT", 1), " WITH GRANT OPTION")
		one := privilege.Named(name) & q.Kind.All()
		if q.OnColumns {
			one &= privilege.OnColumns
		}
		if q.Kind == privilege.Role && slices.Contains([]string{"MEMBER", "USAGE", "SET"}, name) {
			if one = privilege.Usage; name != "USAGE" && !option {
				inRole = privilege.Actor.MemberOf
			}
		}
		switch {
		case one == 0:
			return nil, sqlstate.New(sqlstate.InvalidParameter, "unrecognized privilege type %q", strings.TrimSpace(item))
		case option:
			grantable |= one
		default:
			plain |= one
		}
	}
	return func(a metastore.Access, o secured) bool {
		if o.kind == privilege.Role {
			return plain != 0 && inRole(a.Actor, o.name) || grantable != 0 && a.Administers(s.Meta.Policy.OrInitial(), o.name)
		}
		for one := range grantable.Each() {
			if _, ok := a.Grantor(o.kind, o.acl, one); ok {
				return true
			}
		}
		return a.Held(o.kind, o.acl)&plain != 0
	}, nil
}
