// Package staging is the contract between skein restore and a gateway.
//
// A restore builds its relations in staging schemas, which only superusers can use. It creates
// each table without rules, loads the rows, and then attaches the stored definition. The gateway
// neither binds that definition nor checks the rows against it.
package staging

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"skein/catalog"
)

const (
	schemaPrefix = "skein_restore_"
	schemaDigits = 16
)

// Schema derives the name of a staging schema from a seed.
func Schema(seed []byte) string {
	sum := sha256.Sum256(seed)
	return fmt.Sprintf("%s%x", schemaPrefix, sum[:schemaDigits/2])
}

// IsSchema reports whether a name is that of a staging schema.
func IsSchema(name string) bool {
	digits, ok := strings.CutPrefix(name, schemaPrefix)
	return ok && len(digits) == schemaDigits && strings.Trim(digits, "0123456789abcdef") == ""
}

// Request is the argument of skein.stage_table and skein.stage_definition, as JSON.
type Request struct {
	// Table is a table or view of a backup, in its staging schema.
	Table *catalog.Table `json:"table"`
	// Object is a function or type in place of Table. Only skein.stage_definition takes one.
	Object *catalog.Object `json:"object,omitempty"`
	// Policy, in place of Table, is a policy that the staged table PolicyOf gets. Only skein.stage_definition takes one.
	Policy   *catalog.Policy `json:"policy,omitempty"`
	PolicyOf Name            `json:"policy_of,omitzero"`
	// Objects maps the backup's ids of the referenced functions and types to their current kinds and signatures.
	Objects map[catalog.ObjectID]string `json:"objects,omitempty"`
	// Relations maps the backup's ids of the relations that foreign keys, queries and policies refer to, to their
	// current names.
	Relations map[catalog.TableID]Name `json:"relations,omitempty"`
}

// Name is the qualified name of a table or view.
type Name struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
}
