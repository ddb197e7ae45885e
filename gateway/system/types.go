package system

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"skein/catalog"
	"skein/internal/types/pgtypes"
)

// cCollation identifies the collation "C", which all text has.
const cCollation = 950

func builtInType(t pgtypes.Type) sqlType {
	out := sqlType{name: t.SQLName, udt: t.Name, oid: int64(t.OID), length: int64(t.Length), category: string(t.Category)}
	if element, ok := map[string]string{"name": "char", "int2vector": "int2", "oidvector": "oid"}[t.Name]; ok {
		item, _ := pgtypes.Named(element)
		out.item = int64(item.OID)
	}
	return out
}

// collation is typcollation.
func (t sqlType) collation() int64 {
	if base, _, _ := pgtypes.Find(uint32(t.oid)); base.Category == 'S' {
		return cCollation
	}
	return 0
}

// physical returns typalign and typstorage.
func (t sqlType) physical() (alignment, storage string) {
	switch base, array, ok := pgtypes.Find(uint32(t.oid)); {
	case ok && !array:
		return string(base.Alignment), string(base.Storage)
	case base.Alignment == 'd' || t.category == "C":
		return "d", "x"
	case t.category == "E":
		return "i", "p"
	}
	return "i", "x"
}

func fillType(s *State, r *rows) {
	if s.PostgreSQL {
		fillBuiltInTypes(s, r)
	} else {
		for _, t := range s.allTypes() {
			addType(s, r, t, t.udt+"in").set("typarray", catalog.PostgresArrayOID(t.oid))
		}
	}
	fillEnumTypes(s, r)
	fillDomainTypes(s, r)
	for _, t := range s.relations() {
		addType(s, r, sqlType{oid: s.rowTypeOID(t), udt: t.Name, length: -1, category: "C"}, "record_in").
			set("typnamespace", s.SchemaOID(t.Schema)).set("typowner", roleOID(t.ACL.OwnerName())).set("typtype", "c").set("typrelid", s.RelationOID(t))
	}
}

func fillBuiltInTypes(s *State, r *rows) {
	for _, t := range pgtypes.BuiltIn() {
		if !r.wants(int64(t.OID), "typname", t.Name) && !r.wants(int64(t.ArrayOID), "typname", "_"+t.Name) {
			continue
		}
		addType(s, r, builtInType(t), t.Input).set("typarray", t.ArrayOID).
			set("typispreferred", slices.Contains([]string{"bool", "text", "oid", "float8", "timestamptz", "interval", "inet"}, t.Name))
		if t.Category == 'P' || t.Category == 'X' {
			r.set("typtype", "p")
		}
		if t.ArrayOID != 0 {
			if addType(s, r, s.arrayOf(builtInType(t)), "array_in"); t.Name == "record" {
				r.set("typtype", "p")
			}
		}
	}
}

// addType begins a row of pg_type. input is the name of the type's input function.
func addType(s *State, r *rows, t sqlType, input string) *rows {
	r.row().set("oid", t.oid).set("typname", t.udt).set("typcategory", t.category).set("typelem", t.item).set("typlen", t.length).set("typbyval", t.byValue())
	stem := strings.TrimSuffix(input, "in")
	if !s.PostgreSQL {
		return r.set("typinput", input).set("typoutput", stem+"out")
	}
	routines := typeRoutines()
	if t.category == "A" {
		r.set("typsubscript", routines["array_subscript_handler"])
	}
	alignment, storage := t.physical()
	return r.set("typinput", routines[input]).set("typoutput", routines[stem+"out"]).set("typreceive", routines[stem+"recv"]).set("typsend", routines[stem+"send"]).
		set("typalign", alignment).set("typstorage", storage).set("typcollation", t.collation())
}

// byValue is typbyval.
func (t sqlType) byValue() bool { return t.length > 0 && t.length <= 8 }

// firstTypeRoutine begins the identifiers of typeRoutines.
const firstTypeRoutine = 5000

// binaryPseudoTypes are the pseudo-types that have a binary format.
var binaryPseudoTypes = []string{"anyarray", "anycompatiblearray", "cstring", "pg_ddl_command", "record", "void"}

// typeRoutines has the identifiers of the functions that pg_type names. Clients choose their codecs by these
// names. No statement can call the functions.
var typeRoutines = sync.OnceValue(func() map[string]int64 {
	oids := map[string]int64{"array_subscript_handler": firstTypeRoutine}
	for _, t := range append([]pgtypes.Type{{Input: "array_in"}, {Input: "enum_in"}}, pgtypes.BuiltIn()...) {
		suffixes := []string{"in", "out", "recv", "send"}
		if t.Name == "aclitem" || t.Category == 'P' && !slices.Contains(binaryPseudoTypes, t.Name) { // no binary format
			suffixes = suffixes[:2]
		}
		for _, suffix := range suffixes {
			oids[strings.TrimSuffix(t.Input, "in")+suffix] = firstTypeRoutine + int64(len(oids))
		}
	}
	for _, name := range []string{"domain_in", "domain_recv"} {
		oids[name] = firstTypeRoutine + int64(len(oids))
	}
	return oids
})

var collations = []struct {
	oid            int64
	name, provider string
}{{100, "default", "d"}, {cCollation, "C", "c"}, {951, "POSIX", "c"}, {962, "ucs_basic", "c"}}

func fillCollations(s *State, r *rows) {
	fillDomainCollations(s, r)
	for _, c := range collations {
		r.row().set("oid", c.oid).set("collname", c.name).set("collprovider", c.provider)
		if c.provider == "c" {
			r.set("collcollate", "C").set("collctype", "C")
		}
	}
}

func fillStandardCollations(_ *State, r *rows) {
	for _, c := range collations {
		r.row().set("collation_name", c.name).set("pad_attribute", "NO PAD")
	}
}

func fillCollationCharacterSets(_ *State, r *rows) {
	for _, c := range collations {
		r.row().set("collation_name", c.name)
	}
}

// operatorClasses are the operator classes of index keys. Each is the only class of a family with the same OID.
var operatorClasses = []struct {
	oid        int64
	stem, over string
}{
	{10000, "array", "anyarray"}, {10003, "bool", ""}, {10006, "bytea", ""}, {3122, "date", ""}, {10069, "enum", "anyenum"},
	{10012, "float4", ""}, {3123, "float8", ""}, {1979, "int2", ""}, {1978, "int4", ""}, {3124, "int8", ""}, {10022, "interval", ""},
	{10088, "jsonb", ""}, {3125, "numeric", ""}, {10034, "record", ""}, {3126, "text", ""}, {10038, "time", ""}, {10041, "timetz", ""},
	{3128, "timestamp", ""}, {3127, "timestamptz", ""}, {10065, "uuid", ""}, {10004, "bpchar", ""}, {10015, "inet", ""},
	{10044, "varchar", "text"}, {4217, "text_pattern", "text"}, {4218, "varchar_pattern", "text"}, {4219, "bpchar_pattern", "bpchar"},
}

// operatorClassOf returns the class that a key names, or else the default one of its type.
func operatorClassOf(t sqlType, named string) int64 {
	if t.udt == "bpchar" {
		named = cmp.Or(named, t.udt)
	}
	byCategory := map[string]string{"A": "array", "E": "enum", "I": "inet", "S": "text", "P": "record"}
	stem := cmp.Or(strings.TrimSuffix(named, "_ops"), byCategory[t.category], t.udt)
	for _, class := range operatorClasses {
		if class.stem == stem {
			return class.oid
		}
	}
	return 0
}

func fillOperatorClasses(s *State, r *rows) {
	fillKeylessClasses(s, r)
	for _, class := range operatorClasses {
		over, _ := pgtypes.Named(cmp.Or(class.over, class.stem))
		r.row().set("oid", class.oid).set("opcname", class.stem+"_ops").set("opcfamily", class.oid).set("opcintype", over.OID)
		r.set("opcdefault", over.Category != 'S' || class.over == "")
	}
}

func fillOperatorFamilies(s *State, r *rows) {
	fillKeylessFamilies(s, r)
	for _, class := range operatorClasses {
		r.row().set("oid", class.oid).set("opfname", class.stem+"_ops")
	}
}

func fillColumnTypeUsage(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range s.standardRelations() {
		for i := 0; access.Owns(t.ACL) && i < len(listedColumns(t)); i++ {
			r.row().setUDT(s.typeOf(&t.Columns[i])).setColumn(t, i)
		}
	}
}

// fillElementTypes lists the elements of the array columns, which join with information_schema.columns by dtd_identifier.
func fillElementTypes(s *State, r *rows) {
	for _, t := range s.standardRelations() {
		for i := range listedColumns(t) {
			if item := itemOf(&t.Columns[i]); item != &t.Columns[i] {
				kind, number := s.typeOf(item), decimalText(int64(i+1))
				r.row().set("object_schema", t.Schema).set("object_name", t.Name).set("object_type", "TABLE").set("collection_type_identifier", number).
					set("data_type", kind.name)
				r.setUDT(kind).set("dtd_identifier", "a"+number)
			}
		}
	}
}
