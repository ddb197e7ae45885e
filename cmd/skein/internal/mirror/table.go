package mirror

import (
	"slices"

	"github.com/jackc/pglogrepl"

	"skein/internal/base/sqllex"
)

// table is a source table as PostgreSQL's catalog describes it. The state stores it as JSON, which release 0.3 also reads.
type table struct {
	OID uint32
	// Schema and Name determine the name in Skein. They follow a rename only together with that table.
	Schema, Name string
	Kind         string // relkind
	Columns      []column
	// Omitted has the columns that the mirror leaves out.
	Omitted []column `json:",omitempty"`
	// Restricted means that an excluded column was dropped. A new column of that name must not be published either.
	Restricted bool `json:",omitempty"`
	// Parts are the table itself and its partitions at all levels.
	Parts []part
	// PrimaryKey is empty for a deferrable key, whose values may repeat within a transaction.
	PrimaryKey    []string
	IdentityIndex []string // the columns of REPLICA IDENTITY USING INDEX
	// KeyIDs changes when one of these keys is dropped and created again.
	KeyIDs string
	// ViaRoot means that the publication sends a partition's changes as those of its topmost published ancestor.
	ViaRoot bool `json:",omitempty"`
	// Untrusted means that the mirror is a superuser, and that generated columns or domains call functions owned by a
	// non-superuser.
	Untrusted bool `json:",omitempty"`
	// Fingerprints covers the parts, and the enums and composite types in the columns. Release 0.3 stores none.
	Fingerprints fingerprints `json:",omitempty"`
	// Settled is a position from which no transaction has tuples of an earlier definition.
	Settled pglogrepl.LSN `json:",omitempty"`

	TargetID string // Skein's id of the table that the mirror owns

	garbled bool // its description has an invalid character
}

type column struct {
	Name       string
	Number     int
	Type       uint32
	Modifier   int32
	TypeName   string
	Collation  string `json:",omitempty"`
	Linguistic bool   `json:",omitempty"` // the collation is not the order of bytes

	Generated  string `json:",omitempty"` // attgenerated
	Expression string `json:",omitempty"` // of a generated column, only in state format 1
	Inputs     []int  `json:",omitempty"` // the numbers of the columns that it reads
	// Reproducible means that the expression depends neither on users' functions nor on the writer's settings.
	Reproducible bool `json:",omitempty"`

	Labels     map[string]string `json:",omitempty"` // of an enum, by their OIDs
	LabelOrder []string          `json:",omitempty"`
	// LabelRevisions are the transactions that last wrote each label.
	LabelRevisions map[string]string `json:",omitempty"`
	// Shape changes with the composite types and the enums within the type, which determine the text of its values.
	Shape string `json:",omitempty"`
	// Base is the type that remains without domains and arrays. Arrays counts the latter.
	Base                 uint32
	BaseModifier         int32
	BaseSchema, BaseName string `json:",omitempty"` // unless the type is built in
	Arrays, Dimensions   int

	Target sqlType
	// Added marks a column that is newer than the copy. Rows from before it have the value Fill.
	Added bool    `json:",omitempty"`
	Fill  *string `json:",omitempty"`
}

type part struct {
	OID                         uint32
	Name                        string // qualified and quoted
	Kind, Persistence, Identity string // relkind, relpersistence and relreplident
	// Attached is the transaction that attached the partition. Born means that it was created as a partition.
	Attached string
	Born     bool
	// Parent and Bound place a partition in its table. It is known to be there from the position Since on. State format 2 has none of them.
	Parent uint32        `json:",omitempty"`
	Bound  string        `json:",omitempty"`
	Since  pglogrepl.LSN `json:",omitempty"`
	// Storage changes when the rows are rewritten or truncated.
	Storage uint32
	// Toast is the OID of the TOAST table, or 0. A rewrite by ALTER TABLE replaces it, but TRUNCATE, VACUUM and CLUSTER do not.
	Toast uint32
	// Layout has the names of the columns in their stored order, with "" for a dropped one.
	Layout []string
	// Revisions are the transactions that last altered each column.
	Revisions []string
	// Missing has the values of added columns in the rows that are stored without them.
	// They can be secrets, so they are read only if the publication sends all columns.
	Missing map[string]string `json:",omitempty"`
	// Altered says, by index in Layout, how columns may differ in the tuples before the table's Settled.
	Altered map[int]alteration `json:",omitempty"`

	// Published changes whenever the publication may have omitted changes of the part. It is "" while changes are
	// omitted.
	Published string `json:",omitempty"`
	// Member means that the publication names the part itself, and Inherited that it covers an ancestor.
	Member, Inherited bool `json:",omitempty"`
	// Listed and Filtered mean that the publication has a column list and a row filter for the part.
	Listed, Filtered bool `json:",omitempty"`
	// Unsent has the columns that its tuples lack.
	Unsent []string `json:",omitempty"`
}

// String returns the table's quoted name in PostgreSQL.
func (t *table) String() string { return sqllex.QuoteName(t.Schema, t.Name) }

// key returns the primary key in Skein.
func (t *table) key() []string {
	if len(t.PrimaryKey) > 0 {
		return t.PrimaryKey
	}
	return t.IdentityIndex
}

// identity returns the columns of the replica identity. It is empty if only the whole row identifies a row.
func (t *table) identity() []string {
	if len(t.IdentityIndex) > 0 {
		return t.IdentityIndex
	}
	return t.PrimaryKey
}

func (t *table) column(name string) int {
	return slices.IndexFunc(t.Columns, func(c column) bool { return c.Name == name })
}

func (t *table) part(oid uint32) *part {
	if i := slices.IndexFunc(t.Parts, func(p part) bool { return p.OID == oid }); i >= 0 {
		return &t.Parts[i]
	}
	return nil
}

// leaves returns the parts that hold rows.
func (t *table) leaves() []part {
	return slices.DeleteFunc(slices.Clone(t.Parts), func(p part) bool { return p.Kind == "p" })
}

func (t *table) root() *part { return t.part(t.OID) }

// senders returns the parts under whose names the stream has the table's changes.
func (t *table) senders() []part {
	if t.ViaRoot {
		return []part{*t.root()}
	}
	return t.leaves()
}

func (t *table) numbered(number int) *column {
	if i := slices.IndexFunc(t.Columns, func(c column) bool { return c.Number == number }); i >= 0 {
		return &t.Columns[i]
	}
	return nil
}

func (t *table) numbers(names []string) []int {
	numbers := make([]int, len(names))
	for i, name := range names {
		numbers[i] = t.Columns[t.column(name)].Number
	}
	return numbers
}

func (t *table) inKey(name string) bool {
	return slices.Contains(t.key(), name) || slices.Contains(t.identity(), name)
}

// sends reports whether the part's tuples have a column.
func (p *part) sends(name string) bool { return !slices.Contains(p.Unsent, name) }

func columnList(columns []column) string {
	return join(columns, ", ", func(_ int, c column) string { return sqllex.QuoteName(c.Name) })
}

func nameList(names []string) string {
	return join(names, ", ", func(_ int, name string) string { return sqllex.QuoteName(name) })
}

func columnDefinitions(columns []column) string {
	return join(columns, ", ", func(_ int, c column) string { return sqllex.QuoteName(c.Name) + " " + c.declaration() })
}
