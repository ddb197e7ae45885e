package bind

import (
	"fmt"
	"reflect"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// Statement is a bound statement, such as *Query, *Insert or *CreateTable.
type Statement interface {
	// substitute returns the statement with values in place of its parameters. It does
	// not change the receiver. A statement without expressions returns itself.
	substitute(*substitution) (Statement, error)
}

// explainable marks the statements that EXPLAIN accepts.
type explainable interface {
	explainable()
}

// statementKey selects the function that binds a statement.
type statementKey struct {
	node   reflect.Type
	object pgquery.ObjectType
}

// anyObject is the object type of a registration that names none.
const anyObject = pgquery.ObjectType_OBJECT_TYPE_UNDEFINED

// statementBinders holds the registrations. It does not change after initialization.
var statementBinders = map[statementKey]func(*binder, any) (Statement, error){}

// register makes bind the function that binds syntax nodes of type N.
//
// DROP and ALTER use one node type for many object types. A registration with objects
// applies only to those, and takes precedence over a registration without.
func register[N protoreflect.ProtoMessage, S Statement](bind func(*binder, N) (S, error), objects ...pgquery.ObjectType) {
	if len(objects) == 0 {
		objects = []pgquery.ObjectType{anyObject}
	}
	for _, object := range objects {
		key := statementKey{reflect.TypeFor[N](), object}
		if statementBinders[key] != nil {
			panic(fmt.Sprintf("bind: %s is registered twice for %s", key.node, object))
		}
		statementBinders[key] = func(b *binder, node any) (Statement, error) { return bind(b, node.(N)) }
	}
}

// registerOn is register for a statement that a smaller binder binds. part returns that binder.
func registerOn[B any, N protoreflect.ProtoMessage, S Statement](part func(*binder) B, bind func(B, N) (S, error), objects ...pgquery.ObjectType) {
	register(func(b *binder, node N) (S, error) { return bind(part(b), node) }, objects...)
}

// registerDDL is register for a statement that a ddlBinder binds.
func registerDDL[N protoreflect.ProtoMessage, S Statement](bind func(*ddlBinder, N) (S, error), objects ...pgquery.ObjectType) {
	registerOn((*binder).ddl, bind, objects...)
}

// verbBinders holds the functions that bind the statements that PostgreSQL lacks.
var verbBinders = map[parse.Verb]func(*binder) (Statement, error){}

// registerVerb makes bind the function that binds the statements with a verb.
func registerVerb[S Statement](verb parse.Verb, bind func(*binder) (S, error)) {
	verbBinders[verb] = func(b *binder) (Statement, error) { return bind(b) }
}

// statement binds a statement with its registered function, and refuses one without.
func (b *binder) statement(n *pgquery.Node) (Statement, error) {
	if err := syntax.RefuseKeywordNames(b.Reporter); err != nil && !b.Semantics.Has(semantics.KeywordColumns) {
		return nil, err
	}
	if describes := b.Statement().Describes; describes == parse.Schemas || describes == parse.Tables {
		return newLister(b).showFrom(n.GetSelectStmt(), describes == parse.Tables)
	} else if describes != parse.Nothing {
		return (&describer{Reporter: b.Reporter, lookup: b, describes: describes}).describe(n)
	}
	if verb := b.Statement().Verb; verb != "" {
		if bind := verbBinders[verb]; bind != nil {
			return bind(b)
		}
		return nil, b.Unsupported(-1, "the statement %s", verb)
	}
	node := unwrap(n)
	if b.locks == nil && mayHaveSteps(node) {
		return b.withSteps(n)
	}
	for _, object := range []pgquery.ObjectType{objectType(node), anyObject} {
		if bind := statementBinders[statementKey{reflect.TypeOf(node), object}]; bind != nil {
			return bind(b, node)
		}
	}
	return nil, b.UnsupportedNode(n, "the statement ")
}

// unwrap returns the message that a Node holds, or nil.
func unwrap(n *pgquery.Node) any {
	m := n.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().Get(0))
	if field == nil {
		return nil
	}
	return m.Get(field).Message().Interface()
}

// objectType returns the type of object that a statement acts on, if its node names one.
func objectType(node any) pgquery.ObjectType {
	switch n := node.(type) {
	case *pgquery.DropStmt:
		return n.RemoveType
	case *pgquery.RenameStmt:
		if n.RelationType == pgquery.ObjectType_OBJECT_VIEW || n.RelationType == pgquery.ObjectType_OBJECT_MATVIEW {
			return n.RelationType
		}
		return n.RenameType
	case interface{ GetObjtype() pgquery.ObjectType }:
		return n.GetObjtype()
	case interface{ GetObjectType() pgquery.ObjectType }:
		return n.GetObjectType()
	}
	return anyObject
}
