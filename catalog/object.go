package catalog

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
)

// ObjectID identifies an Object, and is never reused. No relation has the same number.
type ObjectID uint64

// Object is a member of a schema that is not a relation. Exactly one of Function, Enum and Domain is set.
// A stored Object is immutable.
type Object struct {
	ID     ObjectID `json:"id"`
	Schema string   `json:"schema"`
	Name   string   `json:"name"`
	// Revision counts the changes to everything but the ACL.
	Revision uint64 `json:"revision"`
	// Relabeled is the metadata version at which a type last renamed a label. The meta group sets it.
	Relabeled uint64 `json:"relabeled,omitempty"`
	Comment   string `json:"comment,omitempty"`
	// ACL has the owner and the grants. In a request to create the object, only its owner counts.
	ACL *privilege.ACL `json:"acl,omitempty"`
	// Temporary is the session that owns a temporary macro, or nil.
	Temporary *Temporary `json:"temporary,omitempty"`

	Function *Function `json:"function,omitempty"`
	Enum     *Enum     `json:"enum,omitempty"`
	Domain   *Domain   `json:"domain,omitempty"`
}

// Enum is the definition of an enum type.
type Enum struct {
	Values []coltype.EnumValue `json:"values"`
}

// Function is the definition of a function or a procedure. Its types have no modifiers: a decimal stands for
// all decimals.
type Function struct {
	// Params have a Type, and may have a Name and a Default.
	Params []Column `json:"params,omitempty"`
	// Results are the OUT parameters or the columns of RETURNS TABLE, or one type without a name.
	Results []Column `json:"results"`
	// Set says that the function returns all rows of Body, and not only the first.
	Set bool `json:"set,omitempty"`
	// Strict says that a NULL argument gives NULL, or no rows.
	Strict bool `json:"strict,omitempty"`
	// Extension is the extension that the function belongs to, or nil.
	Extension *Extension `json:"extension,omitempty"`
	// Volatility is as declared: immutable, stable or volatile.
	Volatility string `json:"volatility"`
	// Body is a query whose names are resolved as those of a view are.
	Body View `json:"body"`
	// Qualifiers are the offsets in Body at which the function's name qualifies a parameter.
	Qualifiers []int `json:"qualifiers,omitempty"`
	// SearchPath is the value of SET search_path, or nil.
	SearchPath []string `json:"search_path,omitempty"`
	// Quoted says that the body was a string that names relations, functions or types. PostgreSQL looks those up
	// for each call. It needs the gate compat.DefinitionSettings.
	Quoted bool `json:"quoted,omitempty"`
	// Definer says that the body runs with the privileges of the function's owner. It needs the gate compat.SecurityDefiner.
	Definer bool `json:"definer,omitempty"`
	// Unresolved says that Body named something that did not exist yet. It has no sources or objects, and each statement
	// resolves its names. It needs the gate compat.DefinitionSettings.
	Unresolved bool `json:"unresolved,omitempty"`
	// Macro says that each call derives the results from its arguments. The body is Unresolved. The one result has the type Null,
	// and so has a parameter that accepts any type. It needs the gate compat.NewerForms.
	Macro bool `json:"macro,omitempty"`
	// Routine is set if the gateway runs the function's statements instead of inlining Body, which then has no query.
	// It needs the gate compat.Routines.
	Routine *Routine `json:"routine,omitempty"`
}

// SequenceSchema returns the one schema of the function's search path that can hold sequences, or "".
func (f *Function) SequenceSchema() string {
	own := slices.DeleteFunc(slices.Clone(f.SearchPath), func(schema string) bool { return schema == "" || ReservedSchema(schema) })
	if len(own) != 1 || own[0] == "$user" {
		return ""
	}
	return own[0]
}

// ObjectUse is a name in stored SQL that means an Object.
type ObjectUse struct {
	Offset int      `json:"offset"` // of the name, in bytes
	ID     ObjectID `json:"id"`
}

// Kind returns privilege.Function or privilege.Type.
func (o *Object) Kind() privilege.Kind {
	if o.Function != nil {
		return privilege.Function
	}
	return privilege.Type
}

// IsDefiner reports whether the object, which may be nil, is a SECURITY DEFINER function.
func (o *Object) IsDefiner() bool { return o != nil && o.Function != nil && o.Function.Definer }

// IsMacro reports whether the object, which may be nil, is a macro.
func (o *Object) IsMacro() bool { return o != nil && o.Function != nil && o.Function.Macro }

// QualifiedName is schema.name, quoted where SQL needs it.
func (o *Object) QualifiedName() string {
	return sqllex.QuoteIfNeeded(o.Schema) + "." + sqllex.QuoteIfNeeded(o.Name)
}

// Signature distinguishes the object from all others of its kind, as in public.f(integer, text).
func (o *Object) Signature() string {
	if o.Function == nil {
		return o.QualifiedName()
	}
	types := make([]string, len(o.Function.Params))
	for i, p := range o.Function.Params {
		types[i] = p.SignatureType()
	}
	return o.QualifiedName() + "(" + strings.Join(types, ", ") + ")"
}

// String names the object in messages, as in "type public.mood".
func (o *Object) String() string {
	if o.IsProcedure() {
		return "procedure " + o.Signature()
	}
	return string(o.Kind()) + " " + o.Signature()
}

// FunctionTypeName spells the type of a parameter or a result.
func FunctionTypeName(dt arrow.DataType) string {
	if leaf, dims := coltype.Leaf(dt); arrow.IsDecimal(leaf.ID()) || coltype.IsNumeric(leaf) {
		return "numeric" + strings.Repeat("[]", dims)
	}
	return QualifiedTypeName(dt)
}

// AnyType spells the type of a macro's result, and of a parameter that accepts any type.
const AnyType = `"any"`

// SignatureType is FunctionTypeName for a parameter or a result that may have a domain, or belong to a macro.
func (c *Column) SignatureType() string {
	if c.PseudoType != "" {
		return c.PseudoType
	}
	if c.Type.ID() == arrow.NULL {
		return AnyType
	}
	if c.Domain != nil {
		return c.Domain.QualifiedName()
	}
	return FunctionTypeName(c.Type)
}

// SameSignature reports whether two objects of one schema would collide.
func (o *Object) SameSignature(other *Object) bool {
	return o.Name == other.Name && o.Kind() == other.Kind() && (o.Function == nil || SameTypes(o.Function.Params, other.Function.Params))
}

// SameTypes reports whether two lists of columns have the same types.
func SameTypes(a, b []Column) bool {
	return slices.EqualFunc(a, b, func(a, b Column) bool { return arrow.TypeEqual(a.Type, b.Type) && a.PseudoType == b.PseudoType })
}

// BrokenBy describes the change that would break the callers of f if next, which has the same signature, replaced f. It
// returns "" if there is none.
func (f *Function) BrokenBy(next *Function) string {
	same := func(a, b Column) bool {
		return a.Name == b.Name && QualifiedTypeName(a.Type) == QualifiedTypeName(b.Type) && a.SignatureType() == b.SignatureType()
	}
	if f.Set != next.Set || !slices.EqualFunc(f.Results, next.Results, same) {
		return "change the return type"
	}
	for i, was := range f.Params {
		switch {
		case f.Macro: // Each call matches its arguments again.
		case (was.Domain != nil || next.Params[i].Domain != nil) && was.SignatureType() != next.Params[i].SignatureType():
			return "change the domain of a parameter"
		case was.Name != "" && was.Name != next.Params[i].Name:
			return "change the name of a parameter"
		case was.Default != "" && next.Params[i].Default == "":
			return "remove a parameter default"
		}
	}
	return ""
}

// Uses returns the objects that the function depends on, with repeats.
func (f *Function) Uses() []ObjectID { return f.Body.Uses(slices.Concat(f.Params, f.Results)) }

// Uses returns the objects that the query names or that are types of its columns, with repeats.
func (v *View) Uses(columns []Column) (ids []ObjectID) {
	for _, use := range v.Objects {
		ids = append(ids, use.ID)
	}
	for i := range columns {
		if d := columns[i].Domain; d != nil {
			ids = append(ids, d.ID)
		}
		for _, t := range coltype.Enums(columns[i].Type) {
			ids = append(ids, ObjectID(t.Object))
		}
	}
	return ids
}
