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
	// The last digits number the schemas of one restore.
	numberDigits = 4
)

// Lease names a sequence in a restore's schema number 0. The restore keeps advancing it. Once it has stood still for as
// many seconds as its start value, the cluster drops all schemas of that restore.
const Lease = "skein_restore_lease"

// Schema derives the name of a staging schema from the seed of its restore, and its number.
func Schema(seed []byte, number int) string {
	sum := sha256.Sum256(seed)
	return fmt.Sprintf("%s%x%0*x", schemaPrefix, sum[:(schemaDigits-numberDigits)/2], numberDigits, number)
}

// Prefix returns what the name of a staging schema shares with the others of its restore.
func Prefix(schema string) string { return schema[:len(schema)-numberDigits] }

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
	// Swap, in place of Table, marks the open transaction as the one that completes a restore. Only
	// skein.stage_definition takes one. Release 0.5 answers with 25001.
	Swap *Swap `json:"swap,omitempty"`
	// Objects maps the backup's ids of the referenced functions and types to their current kinds and signatures.
	Objects map[catalog.ObjectID]string `json:"objects,omitempty"`
	// Relations maps the backup's ids of the relations that foreign keys, queries and policies refer to, to their
	// current names.
	Relations map[catalog.TableID]Name `json:"relations,omitempty"`
}

// Swap lets a Flight client's transaction change roles, schemas and sequences.
type Swap struct {
	// Settings are the cluster's settings that change at the commit, in their stored form.
	Settings map[string]string `json:"settings,omitempty"`
}

// Name is the qualified name of a table or view.
type Name struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
}
