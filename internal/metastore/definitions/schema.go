package definitions

import (
	"encoding/json"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const schemaKind kindID = 0

func init() {
	registerKind(schemaKind, newSchemaSet)
	register(createSchema)
	register(dropSchema)
}

// maxSchemas bounds the schemas of a cluster.
const maxSchemas = 10_000

var (
	recordSchema   = journal.Reserve('p')
	recordComments = journal.Reserve('d')
)

// schemaSet is the kind of schemas, and of the database, which has the name "". The database and
// the initial schema have no record, and their ACLs are in the policy.
type schemaSet struct {
	standalone
	*journal.Journal
	byName   *recordset.Set[string, metastore.Schema]
	shown    recordset.List[string, metastore.Schema, metastore.Schema]
	comments map[string]string // see MetaSnapshot.Comments; replaced, never modified
}

func newSchemaSet(s *Set) kind {
	return &schemaSet{Journal: s.Journal, byName: recordset.New[string, metastore.Schema](nil)}
}

func schemaRef(name string) ref { return ref{kind: schemaKind, name: name} }

func isInitialSchema(s *Set, name string) bool {
	return metastore.IsInitialSchema(s.roles.policy, name)
}

func hasSchema(s *Set, name string) bool {
	_, created := s.schemas.byName.Lookup(name)
	return created || isInitialSchema(s, name)
}

func (s *schemaSet) clone(into *Set) kind {
	return &schemaSet{Journal: into.Journal, byName: s.byName.Clone(), comments: s.comments}
}

func (s *schemaSet) load(record byte, _ uint64, value []byte) (bool, error) {
	switch record {
	case recordSchema:
		return true, decode(value, func(schema metastore.Schema) { s.byName.Put(schema.Name, schema) })
	case recordComments:
		return true, json.Unmarshal(value, &s.comments)
	}
	return false, nil
}

func (s *schemaSet) snapshot(snap *metastore.MetaSnapshot) {
	snap.Schemas, snap.Comments = s.shown.Of(s.byName, func(c metastore.Schema) string { return c.Name }, recordset.Itself), s.comments
}

func (s *schemaSet) list(set *Set, in *scope) []entry {
	p := set.roles.policy.OrInitial()
	list := []entry{{Object: privilege.Object{Kind: privilege.Database}, ref: schemaRef(""), acl: p.Database, permanent: true}}
	schemas := s.inScope(in)
	if !p.InitialSchemaDropped {
		schemas = append(schemas, metastore.Schema{Name: catalog.DefaultSchema, ACL: p.DefaultSchema})
	}
	for _, schema := range schemas {
		list = append(list, entry{
			Object: privilege.Object{Kind: privilege.Schema, Name: schema.Name}, ref: schemaRef(schema.Name),
			acl: schema.ACL, permanent: isInitialSchema(set, schema.Name),
		})
	}
	return list
}

func (*schemaSet) describe(r ref) string {
	if r.name == "" {
		return "database " + access.DatabaseName
	}
	return "schema " + catalog.QuoteIdent(r.name)
}

func (s *schemaSet) setACL(set *Set, r ref, acl *privilege.ACL) {
	switch p := *set.roles.policy.OrInitial(); {
	case r.name == "":
		p.Database = acl
		set.roles.setPolicy(&p)
	case isInitialSchema(set, r.name):
		p.DefaultSchema = acl
		set.roles.setPolicy(&p)
	default:
		schema := s.byName.Get(r.name)
		schema.ACL = acl
		s.put(schema)
	}
}

func (s *schemaSet) comment(set *Set, r *metastore.Comment) (bool, *sqlstate.Error) {
	if catalog.ReservedSchema(r.Schema) {
		return true, sqlstate.New(sqlstate.InsufficientPrivilege, "schema %q belongs to the system", r.Schema)
	}
	if r.Schema != "" && !hasSchema(set, r.Schema) {
		return true, undefinedSchema(r.Schema)
	}
	if err := checkCommentCapacity(set, len(r.Text)-len(s.comments[r.Schema])); err != nil {
		return true, err
	}
	s.setComment(r.Schema, r.Text)
	if r.Text == "" && isInitialSchema(set, r.Schema) && set.host.Compatibility().Open(compat.DroppedDefaultSchema) {
		s.setComment(metastore.NoStandardComment, "true")
	}
	return true, nil
}

func (*schemaSet) stage() dropStage { return dropLast }

// members returns the visible objects in a schema.
func members(s *Set, schema string) []ref {
	return s.matching(tableset.InSchema(schema), func(e entry) bool { return e.schema == schema && !e.hidden })
}

// ownSchemaError is implemented by a kind that has its own error for dropping a schema that is not empty. It is used if
// the schema's first member is of that kind.
type ownSchemaError interface {
	schemaNotEmpty(schema string, members []ref) *sqlstate.Error
}

func schemaNotEmpty(schema, member string) *sqlstate.Error {
	return sqlstate.New(sqlstate.DependentObjects, "cannot drop schema %q because %s is in it", schema, member).
		WithHint("Use DROP SCHEMA ... CASCADE to drop it too.")
}

func (s *schemaSet) checkDrop(set *Set, dropping []ref, cascade bool) *sqlstate.Error {
	for _, r := range dropping {
		if r.kind != schemaKind {
			continue
		}
		switch {
		case r.name == catalog.DefaultSchema && !set.host.Compatibility().Open(compat.DroppedDefaultSchema), catalog.ReservedSchema(r.name):
			return sqlstate.New(sqlstate.FeatureNotSupported, "schema %q cannot be dropped: it belongs to the system", r.name)
		case !hasSchema(set, r.name):
			return undefinedSchema(r.name)
		}
		inside := members(set, r.name)
		if len(inside) > 0 && !cascade {
			if k, ok := set.kinds[inside[0].kind].(ownSchemaError); ok {
				return k.schemaNotEmpty(r.name, inside)
			}
			return schemaNotEmpty(r.name, set.describe(inside[0]))
		}
		if err := set.checkDrop(inside, true); err != nil {
			return err
		}
	}
	return nil
}

func (s *schemaSet) remove(set *Set, r ref) {
	if !hasSchema(set, r.name) {
		return
	}
	inside := members(set, r.name)
	if s.Now == 0 { // The entries of earlier releases replay as they did.
		set.cascade(set.byStage(inside)[dropLate]...)
	}
	set.cascade(inside...)
	s.setComment(r.name, "")
	if p := set.roles.policy; p != nil {
		set.roles.setPolicy(p.WithoutDefaults(func(d privilege.Default) bool { return d.Schema == r.name }))
	}
	if isInitialSchema(set, r.name) {
		set.roles.setPolicy(set.roles.policy.OrInitial().WithoutInitialSchema())
		return
	}
	s.Erase(recordSchema, s.byName.Get(r.name).ID)
	s.byName.Delete(r.name)
}

func dropSchema(s *Set, r *metastore.DropSchema) metastore.Answer {
	if schema, exists := s.schemas.byName.Lookup(r.Name); exists && r.ID != 0 && schema.ID != r.ID {
		return metastore.Reject(replacedSchema(r.Name))
	}
	return outcome(s, s.drop([]ref{schemaRef(r.Name)}, r.Cascade))
}

func replacedSchema(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "another statement has replaced schema %q", name).WithHint("Run the transaction again.")
}

// setComment replaces the map, which snapshots share.
func (s *schemaSet) setComment(name, text string) {
	if s.comments[name] == text {
		return
	}
	comments := map[string]string{}
	maps.Copy(comments, s.comments)
	comments[name] = text
	if text == "" {
		delete(comments, name)
	}
	s.comments = comments
	s.Write(recordComments, 0, comments)
}

func schemaACL(s *Set, name string) *privilege.ACL {
	if isInitialSchema(s, name) {
		return s.roles.policy.OrInitial().DefaultSchema
	}
	return s.schemas.byName.Get(name).ACL
}

// checkSchemaName refuses a name that a schema cannot get.
func checkSchemaName(s *Set, name string) *sqlstate.Error {
	if err := tablecheck.Name("schema", name); err != nil {
		return err
	}
	switch {
	case name == "":
		return sqlstate.New(sqlstate.InvalidSchemaName, "a schema needs a name")
	case catalog.ReservedSchema(name):
		return sqlstate.New(sqlstate.ReservedName, "unacceptable schema name %q", name).
			WithHint("Names that begin with pg_, skein and information_schema belong to the system.")
	case hasSchema(s, name):
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", name)
	}
	return nil
}

func createSchema(s *Set, r *metastore.CreateSchema) metastore.Answer {
	if err := checkSchemaName(s, r.Name); err != nil {
		return metastore.Reject(err)
	}
	if s.schemas.byName.Len() >= maxSchemas {
		return metastore.Reject(sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d schemas", s.schemas.byName.Len()))
	}
	s.Counters.Version++
	s.Counters.NextSchema++
	s.schemas.put(metastore.Schema{ID: s.Counters.NextSchema, Name: r.Name, ACL: s.roles.policy.OrInitial().NewACL(privilege.Schema, r.Owner, "")})
	return s.Accepted(nil)
}

func (s *schemaSet) put(schema metastore.Schema) {
	s.byName.Put(schema.Name, schema)
	s.Write(recordSchema, schema.ID, schema)
}

func undefinedSchema(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name).WithHint("Create it with CREATE SCHEMA.")
}

// checkSchema rejects a table whose schema does not exist, or is not that of
// its session.
func (s *Set) checkSchema(t *catalog.Table) *sqlstate.Error {
	if t.Temporary != nil {
		return s.leases.checkTemporary(t)
	}
	if !hasSchema(s, t.Schema) {
		return undefinedSchema(t.Schema)
	}
	return nil
}

func (s *schemaSet) inScope(in *scope) []metastore.Schema {
	if in == nil {
		return slices.Collect(s.byName.All())
	}
	return s.byName.Select(in.schemas, nil)
}
