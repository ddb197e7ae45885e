// Package extension defines the extensions that CREATE EXTENSION can install. Each is a set of SQL functions.
package extension

import (
	"errors"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/exec/scalar/mathfn"
	"skein/sqlstate"
)

// Available lists the extensions, by name.
var Available = []catalog.Extension{
	{Name: "pgcrypto", Version: "1.3", Comment: "cryptographic functions"},
	{Name: "uuid-ossp", Version: "1.1", Comment: "generate universally unique identifiers (UUIDs)"},
}

// member is a function of an extension. All return a UUID.
type member struct {
	name, volatility, value string
	params                  []catalog.Column
}

const (
	randomUUID = "pg_catalog.gen_random_uuid()"
	timeUUID   = mathfn.UUIDOfTime + "(pg_catalog.clock_timestamp(), " + randomUUID + ")"
)

var nameInNamespace = []catalog.Column{{Name: "namespace", Type: catalog.UUID, Nullable: true}, {Name: "name", Type: catalog.Text, Nullable: true}}

// Tables store copies of these bodies, so a released one must not change.
var members = map[string][]member{
	"pgcrypto": {{"gen_random_uuid", "volatile", randomUUID, nil}},
	"uuid-ossp": {
		{"uuid_generate_v1", "volatile", timeUUID, nil},
		{"uuid_generate_v1mc", "volatile", timeUUID, nil},
		{"uuid_generate_v3", "immutable", mathfn.UUIDOfMD5 + "($1, $2)", nameInNamespace},
		{"uuid_generate_v4", "volatile", randomUUID, nil},
		{"uuid_generate_v5", "immutable", mathfn.UUIDOfSHA1 + "($1, $2)", nameInNamespace},
		{"uuid_nil", "immutable", "'00000000-0000-0000-0000-000000000000'::uuid", nil},
		{"uuid_ns_dns", "immutable", "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid", nil},
		{"uuid_ns_oid", "immutable", "'6ba7b812-9dad-11d1-80b4-00c04fd430c8'::uuid", nil},
		{"uuid_ns_url", "immutable", "'6ba7b811-9dad-11d1-80b4-00c04fd430c8'::uuid", nil},
		{"uuid_ns_x500", "immutable", "'6ba7b814-9dad-11d1-80b4-00c04fd430c8'::uuid", nil},
	},
}

// Functions returns the new functions of an available extension.
func Functions(x catalog.Extension, schema string) (list []catalog.Object) {
	for _, m := range members[x.Name] {
		list = append(list, catalog.Object{Schema: schema, Name: m.name, Function: &catalog.Function{
			Extension: &x, Params: m.params, Results: []catalog.Column{{Type: catalog.UUID, Nullable: true}},
			Strict: true, Volatility: m.volatility, Body: catalog.View{Query: "SELECT " + m.value},
		}})
	}
	return list
}

// IsPrimitive reports whether a name is that of an internal function which the bodies of extensions may call.
func IsPrimitive(name string) bool {
	return name == mathfn.UUIDOfTime || name == mathfn.UUIDOfMD5 || name == mathfn.UUIDOfSHA1
}

var missingOfPgcrypto = strings.Fields("armor crypt dearmor decrypt decrypt_iv digest encrypt encrypt_iv gen_random_bytes gen_salt hmac")

// Explain adds a hint to the error of a call, if it says that a function of an extension does not exist.
func Explain(function string, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	switch {
	case !ok || cause.Code != sqlstate.UndefinedFunction:
	case slices.Contains(missingOfPgcrypto, function) || strings.HasPrefix(function, "pgp_"):
		return cause.WithHint("Skein's pgcrypto has only gen_random_uuid. Use md5 or sha256 for a digest, and encrypt in the application.")
	case slices.ContainsFunc(members["uuid-ossp"], func(m member) bool { return m.name == function }):
		return cause.WithHint(`Run CREATE EXTENSION "uuid-ossp", or name the schema that has it.`)
	}
	return err
}
