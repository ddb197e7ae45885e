// Package extension defines the extensions that CREATE EXTENSION can install. Each is a set of SQL functions.
package extension

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/mathfn"
	"skein/internal/exec/scalar/textfn"
	"skein/internal/schema/opclass"
	"skein/internal/types/coltype"
	"skein/sql/internal/inline"
	"skein/sqlstate"
)

// Available lists the extensions, by name.
var Available = []catalog.Extension{
	{Name: opclass.BtreeGIN, Version: "1.3", Comment: "support for indexing common datatypes in GIN"},
	{Name: opclass.Trigrams, Version: "1.6", Comment: "text similarity measurement and index searching based on trigrams"},
	{Name: "pgcrypto", Version: "1.3", Comment: "cryptographic functions"},
	{Name: "uuid-ossp", Version: "1.1", Comment: "generate universally unique identifiers (UUIDs)"},
}

// The extensions whose subject is built in. They have no functions here, and no statement changes them.
var (
	// PLpgSQL is installed in every database, as in PostgreSQL.
	PLpgSQL = catalog.Extension{Name: "plpgsql", Version: "1.0", Comment: "PL/pgSQL procedural language"}
	// StatementTotals never counts as installed, but its view always exists.
	StatementTotals = catalog.Extension{Name: "pg_stat_statements", Version: "1.10"}
)

// member is a function of an extension.
type member struct {
	name, volatility, value string
	params                  []catalog.Column
	result                  arrow.DataType
}

const (
	randomUUID = "pg_catalog.gen_random_uuid()"
	timeUUID   = mathfn.UUIDOfTime + "(pg_catalog.clock_timestamp(), " + randomUUID + ")"
)

var nameInNamespace = []catalog.Column{{Name: "namespace", Type: catalog.UUID, Nullable: true}, {Name: "name", Type: catalog.Text, Nullable: true}}

func pairOf(dt arrow.DataType) []catalog.Column {
	dt = inline.Unmodified(dt)
	return []catalog.Column{{Type: dt, Nullable: true}, {Type: dt, Nullable: true}}
}

// Tables store copies of these bodies, so a released one must not change.
var members = map[string][]member{
	opclass.BtreeGIN: {{"gin_numeric_cmp", "immutable", "($1 > $2)::integer - ($1 < $2)::integer", pairOf(coltype.Numeric), catalog.Integer}},
	opclass.Trigrams: {{"similarity", "immutable", textfn.TrigramSimilarity + "($1, $2)", pairOf(catalog.Text), catalog.Real}},
	"pgcrypto":       {{"gen_random_uuid", "volatile", randomUUID, nil, catalog.UUID}},
	"uuid-ossp": {
		{"uuid_generate_v1", "volatile", timeUUID, nil, catalog.UUID},
		{"uuid_generate_v1mc", "volatile", timeUUID, nil, catalog.UUID},
		{"uuid_generate_v3", "immutable", mathfn.UUIDOfMD5 + "($1, $2)", nameInNamespace, catalog.UUID},
		{"uuid_generate_v4", "volatile", randomUUID, nil, catalog.UUID},
		{"uuid_generate_v5", "immutable", mathfn.UUIDOfSHA1 + "($1, $2)", nameInNamespace, catalog.UUID},
		{"uuid_nil", "immutable", "'00000000-0000-0000-0000-000000000000'::uuid", nil, catalog.UUID},
		{"uuid_ns_dns", "immutable", "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid", nil, catalog.UUID},
		{"uuid_ns_oid", "immutable", "'6ba7b812-9dad-11d1-80b4-00c04fd430c8'::uuid", nil, catalog.UUID},
		{"uuid_ns_url", "immutable", "'6ba7b811-9dad-11d1-80b4-00c04fd430c8'::uuid", nil, catalog.UUID},
		{"uuid_ns_x500", "immutable", "'6ba7b814-9dad-11d1-80b4-00c04fd430c8'::uuid", nil, catalog.UUID},
	},
}

// Functions returns the new functions of an available extension.
func Functions(x catalog.Extension, schema string) (list []catalog.Object) {
	for _, m := range members[x.Name] {
		list = append(list, catalog.Object{Schema: schema, Name: m.name, Function: &catalog.Function{
			Extension: &x, Params: m.params, Results: []catalog.Column{{Type: m.result, Nullable: true}},
			Strict: true, Volatility: m.volatility, Body: catalog.View{Query: "SELECT " + m.value},
		}})
	}
	return list
}

// IsPrimitive reports whether a name is that of an internal function which the bodies of extensions may call.
func IsPrimitive(name string) bool {
	return name == mathfn.UUIDOfTime || name == mathfn.UUIDOfMD5 || name == mathfn.UUIDOfSHA1 || name == textfn.TrigramSimilarity
}

var missingOfPgcrypto = strings.Fields("armor crypt dearmor decrypt decrypt_iv digest encrypt encrypt_iv gen_random_bytes gen_salt hmac")

var missingOfTrigrams = strings.Fields("set_limit show_limit show_trgm strict_word_similarity word_similarity")

// Explain adds a hint to the error of a call, if it says that a function of an extension does not exist.
func Explain(function string, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	switch {
	case !ok || cause.Code != sqlstate.UndefinedFunction:
	case slices.Contains(missingOfPgcrypto, function) || strings.HasPrefix(function, "pgp_"):
		return cause.WithHint("Skein's pgcrypto has only gen_random_uuid. Use md5 or sha256 for a digest, and encrypt in the application.")
	case function == "similarity":
		return cause.WithHint("Run CREATE EXTENSION pg_trgm, or name the schema that has it. The function takes two texts.")
	case slices.Contains(missingOfTrigrams, function):
		return cause.WithHint("Skein's pg_trgm has only similarity and the operator classes.")
	case slices.ContainsFunc(members["uuid-ossp"], func(m member) bool { return m.name == function }):
		return cause.WithHint(`Run CREATE EXTENSION "uuid-ossp", or name the schema that has it.`)
	}
	return err
}
