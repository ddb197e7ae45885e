package syntax

import (
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/sql/parse"
	"skein/sqlstate"
)

// Strings returns the values of a list of String nodes.
func Strings(nodes []*pgquery.Node) []string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = n.GetString_().GetSval()
	}
	return out
}

// NamesColumn reports whether there is a column reference anywhere in n.
func NamesColumn(n *pgquery.Node) (found bool) {
	_ = protorange.Range(n.ProtoReflect(), func(path protopath.Values) error {
		if m, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok && m.Descriptor().Name() == "ColumnRef" {
			found = true
			return protorange.Terminate
		}
		return nil
	})
	return found
}

// EndsInStar reports whether n is x.* or (x).*.
func EndsInStar(n *pgquery.Node) bool {
	steps := n.GetColumnRef().GetFields()
	if steps == nil {
		steps = n.GetAIndirection().GetIndirection()
	}
	return len(steps) > 0 && steps[len(steps)-1].GetAStar() != nil
}

// Location returns the location of a node's own token, or -1.
func Location(n *pgquery.Node) int32 {
	if n.GetNode() == nil {
		return -1
	}
	location := int32(-1)
	n.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		location = messageLocation(v.Message())
		return false
	})
	return location
}

// Relocate gives all nodes of a tree one location.
func Relocate(tree protoreflect.ProtoMessage, location int32) {
	for _, node := range parse.FindAll[protoreflect.ProtoMessage](tree) {
		m := node.ProtoReflect()
		if field := locationField(m); field != nil {
			m.Set(field, protoreflect.ValueOfInt32(location))
		}
	}
}

// locationField returns the field with a node's offset in the text, or nil. In CREATE TABLESPACE, the field of that name is a path.
func locationField(m protoreflect.Message) protoreflect.FieldDescriptor {
	if f := m.Descriptor().Fields().ByName("location"); f != nil && f.Kind() == protoreflect.Int32Kind {
		return f
	}
	return nil
}

// messageLocation is the location of a node or of what it wraps.
func messageLocation(m protoreflect.Message) int32 {
	if f := locationField(m); f != nil {
		return int32(m.Get(f).Int())
	}
	if n, ok := m.Interface().(*pgquery.Node); ok {
		return Location(n)
	}
	return -1
}

// fieldLocation is where the first node in a field stands, -1 if unknown.
func fieldLocation(f protoreflect.FieldDescriptor, v protoreflect.Value) int32 {
	if f.Kind() != protoreflect.MessageKind {
		return -1
	}
	if f.IsList() {
		if v.List().Len() == 0 {
			return -1
		}
		v = v.List().Get(0)
	}
	return messageLocation(v.Message())
}

// IntOption reads an integer option that must be in [low, high]. It may stand in quotes, as pg_dump writes it.
func (r *Reporter) IntOption(def *pgquery.DefElem, low, high int) (int, error) {
	v := def.GetArg().GetInteger()
	if n, err := strconv.ParseInt(def.GetArg().GetString_().GetSval(), 10, 32); err == nil {
		v = &pgquery.Integer{Ival: int32(n)}
	}
	if v == nil || int(v.Ival) < low || int(v.Ival) > high {
		return 0, r.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s must be an integer from %d to %d", def.Defname, low, high)
	}
	return int(v.Ival), nil
}

// BoolOption reads a boolean option in any spelling that PostgreSQL accepts. An option
// without a value is true.
func (r *Reporter) BoolOption(def *pgquery.DefElem) (bool, error) {
	if def.Arg == nil {
		return true, nil
	}
	text := def.Arg.GetString_().GetSval()
	switch v := def.Arg.GetNode().(type) {
	case *pgquery.Node_Integer:
		text = strconv.Itoa(int(v.Integer.Ival))
	case *pgquery.Node_Boolean:
		text = strconv.FormatBool(v.Boolean.Boolval)
	case *pgquery.Node_TypeName: // the grammar parses a bare, unreserved word as a type name
		text = strings.Join(Strings(v.TypeName.Names), ".")
	}
	switch strings.ToLower(text) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, r.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s takes a boolean", def.Defname)
}
