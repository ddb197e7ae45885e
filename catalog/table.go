package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/sqllex"
	"skein/internal/privilege"
)

// TableID identifies a table. The meta group assigns ids and never reuses them, so a table that is dropped and created
// again has a new id.
type TableID uint64

// TabletID identifies a tablet, and is also the id of its Raft group. The meta group assigns ids and never reuses them.
type TabletID uint64

// NodeID names one worker process.
type NodeID uint64

// MetaGroupID is the Raft group id of the meta group; tablets start above it.
const MetaGroupID = 1

// DefaultSchema is the SQL schema of an unqualified table name.
const DefaultSchema = "public"

// TempSchemaPrefix begins the name of each schema of temporary tables. No other schema may have this prefix.
const TempSchemaPrefix = "pg_temp_"

// ReservedSchema reports whether a schema of that name is the system's own.
func ReservedSchema(name string) bool {
	return name == "skein" || name == "information_schema" || strings.HasPrefix(name, "pg_")
}

// Table describes one table as of one metadata version. A Table that has been
// published is immutable: change it by storing a copy with a higher Version.
type Table struct {
	ID           TableID      `json:"id"`
	Schema       string       `json:"schema"`
	Name         string       `json:"name"`
	Version      uint64       `json:"version"` // metadata version that last changed it
	Columns      []Column     `json:"columns"`
	PrimaryKey   []int        `json:"primary_key,omitempty"` // column ordinals, key order
	Partitioning Partitioning `json:"partitioning"`
	Replicas     int          `json:"replicas"`
	Tablets      []Tablet     `json:"tablets"` // layout order: ascending bucket or range
	// AllReplicas says that Replicas follows the number of workers. It needs the gate compat.AllReplicas.
	AllReplicas bool `json:"all_replicas,omitempty"`
	// ManualSplit says that tablets are split and merged only on request.
	ManualSplit bool `json:"manual_split,omitempty"`
	// HistoryRetention is how long the table's history lasts, or nil for the cluster's setting.
	HistoryRetention *time.Duration `json:"history_retention,omitempty"`
	// TTL is set if old rows expire.
	TTL *TTL `json:"ttl,omitempty"`
	// ColdAfter is how long after their commit rows move to the cluster's bucket, or nil. It needs the gate compat.ColdRows.
	ColdAfter *time.Duration `json:"cold_after,omitempty"`
	// SortKey is the order into which compaction brings the rows of each tablet, or nil. It needs the gate compat.SortKeys.
	SortKey []SortColumn `json:"sort_key,omitempty"`
	// SortKeyVersion is the metadata version that last changed SortKey, which need not raise Version, or 0. See Supersedes.
	SortKeyVersion uint64 `json:"sort_key_version,omitempty"`
	// Mirror is the id of the mirror that alone may change the rows and columns, or "". It needs the gate compat.MirroredTables.
	Mirror string `json:"mirror,omitempty"`
	// Origin is set if the rows were copied by a rewrite or a restore. See OriginIn. It needs the gate compat.TableOrigins.
	Origin int64 `json:"origin,omitempty"`
	// Layout is the metadata version that last changed the set of tablets. It is 0 while the table has the tablets that
	// it was created with.
	Layout uint64 `json:"layout,omitempty"`
	// NextColumnID is the id of the next column to be added, 0 in descriptors
	// whose columns have no ids.
	NextColumnID int `json:"next_column_id,omitempty"`
	// Temporary names the session that owns the table. The table is dropped when that session ends. It is nil for a
	// permanent table.
	Temporary *Temporary `json:"temporary,omitempty"`
	// View is the definition of a view or materialized view, and nil for a table.
	View *View `json:"view,omitempty"`
	// StateOf is the id of the maintained view whose checkpoint and intermediate results the table holds, or 0. No name in
	// SQL leads to such a table. It needs the gate compat.MaintainedViews.
	StateOf TableID `json:"state_of,omitempty"`
	// Comment is the text of COMMENT ON.
	Comment string `json:"comment,omitempty"`
	// KeyName is the declared name of the primary key. See PrimaryKeyName.
	KeyName string `json:"key_name,omitempty"`
	// KeyComment is the comment on the primary key.
	KeyComment string `json:"key_comment,omitempty"`
	// Checks are the CHECK constraints, ordered by name.
	Checks []Check `json:"checks,omitempty"`
	// Indexes are the secondary indexes, in the order of their creation.
	Indexes []Index `json:"indexes,omitempty"`
	// ForeignKeys are in the order of their creation.
	ForeignKeys []ForeignKey `json:"foreign_keys,omitempty"`
	// WriteEpoch is the fencing token of writes. It is 0 until a Lock is released.
	WriteEpoch uint64 `json:"write_epoch,omitempty"`
	// Lock is set while the table may not be written.
	Lock *WriteLock `json:"lock,omitempty"`
	// ACL has the owner and the grants. In a request to create the table, only its owner counts.
	ACL *privilege.ACL `json:"acl,omitempty"`
	// RowSecurity has the table's policies, or is nil.
	RowSecurity *RowSecurity `json:"row_security,omitempty"`
	// Defined is the commit timestamp of the last change that a query can see: the creation, a new name,
	// query or column type, or a dropped or renamed column. It is 0 if an earlier release made that change.
	Defined uint64 `json:"defined,omitempty"`
	// Draft marks the uncommitted definition of a transaction that has locked or created the table. See Over.
	Draft bool `json:"-"`
	// AsOf, if not 0, is the timestamp at which a scan of this definition reads, regardless of its query's snapshot.
	// Such a table is a Draft, and may since have been dropped or replaced. See At.
	AsOf uint64 `json:"-"`
	// ChangesAfter, if not 0, makes a scan return the rows that were inserted or deleted after this
	// timestamp, up to AsOf. See ChangesSince.
	ChangesAfter uint64 `json:"-"`
	// ChangeCount is the number of rows that a scan with ChangesAfter is expected to return, or 0 if it is unknown.
	ChangeCount int64 `json:"-"`
	// ChangesInOrder says that a scan with ChangesAfter keeps the order of the inserts, where a plain scan would.
	ChangesInOrder bool `json:"-"`
	// EnumConflict says why the columns of a historical table cannot be restored with the current enum types, or is "".
	EnumConflict string `json:"-"`
	// System marks a table without tablets, whose rows a gateway generates when it is read. The meta group stores no
	// such table.
	System bool `json:"-"`
}

// Temporary is the owner of a table that lasts as long as a client's session.
type Temporary struct {
	// Gateway is the name of the lease of the gateway that holds the session.
	Gateway string `json:"gateway"`
	// Session is the session's name, from which the name of its temporary schema is derived.
	Session string `json:"session"`
}

// TempSchema is the schema of the session's temporary tables.
func (t *Temporary) TempSchema() string { return TempSchemaPrefix + t.Session }

// Column is one column of a Table.
type Column struct {
	Name     string
	Type     arrow.DataType // a SQL type: see TypeName
	Nullable bool
	Default  string // canonical SQL of an expression, "" for none
	// MaxLength bounds the characters of a VARCHAR(n); 0 is unbounded.
	MaxLength int
	// Declared has the rest of the type's declaration.
	Declared Declared
	// Domain is a copy of the column's domain, or nil. Type, MaxLength and Declared are then those of its base.
	Domain *Object
	// WrittenDefault is the SQL that a constant Default was computed from, or "". Only the catalog's
	// tables show it. It needs the gate compat.DeclaredTypes.
	WrittenDefault string
	// ID identifies the column within its table, regardless of its name and position. Ids start at 1 and are never
	// reused. 0 stands for ordinal + 1. See Table.ColumnID.
	ID int
	// Comment is the text of COMMENT ON COLUMN.
	Comment string
	// Missing overrides Default in rows older than the column. See MissingValue.
	Missing string
	// Generated is the SQL of a stored generated column's expression, or "".
	Generated string
	// Zone is the time zone in which Generated is evaluated; "" is UTC.
	Zone string
	// NumericRules are the rules under which Default or Generated is evaluated.
	NumericRules NumericRules
	// Calls has the SQL functions of Default or Generated.
	Calls *Calls
	// Identity is set for an identity column. Its Default draws from Sequence.
	Identity Identity
	// Sequence describes the sequence of a serial or identity column. The meta group
	// keeps it current, and creates the sequence and the Default if its ID is 0.
	Sequence *Sequence
	// ArrowType records the Arrow type that the column was ingested as, or is "". Only its Categories are read here.
	ArrowType string
	// Added is the commit timestamp of the ALTER TABLE that added the column, or 0.
	Added uint64
	// WasShortDecimal says that the column has been widened past 18 digits without a rewrite, which has changed its keys.
	// It needs the gate compat.WidenedColumns.
	WasShortDecimal bool
	// PseudoType is set for a parameter or a result of a Routine whose type no column can have, and Type then means nothing.
	// It is the SQL of that type: void, anyelement or regclass, for example, or the qualified name of a table for its rows.
	PseudoType string
}

// PartitionKind says how rows map onto tablets.
type PartitionKind string

// The kinds of partitioning. Tenant and TimeRange work like Hash and Range on the tenant or time column. They are
// separate kinds so that the planner and operators can distinguish them.
const (
	Unpartitioned PartitionKind = "none"
	Hash          PartitionKind = "hash"
	Range         PartitionKind = "range"
	Tenant        PartitionKind = "tenant"
	TimeRange     PartitionKind = "time_range"
)

// Partitioning is how a table's rows map onto its tablets.
type Partitioning struct {
	Kind    PartitionKind `json:"kind"`
	Columns []int         `json:"columns,omitempty"` // column ordinals, key order
	// Buckets is the size of the hash space of Hash and Tenant; a tablet owns
	// a contiguous run of buckets, so tablets can split without rehashing.
	Buckets uint32 `json:"buckets,omitempty"`
}

// Tablet is one horizontal piece of a table, replicated by its own Raft group.
type Tablet struct {
	ID         TabletID `json:"id"`
	Generation uint64   `json:"generation"`
	// BucketLow and BucketHigh bound the hash buckets owned: [low, high).
	BucketLow  uint32 `json:"bucket_low,omitempty"`
	BucketHigh uint32 `json:"bucket_high,omitempty"`
	// KeyLow and KeyHigh bound the encoded partition keys owned by a range
	// tablet: [low, high); empty is unbounded.
	KeyLow   []byte    `json:"key_low,omitempty"`
	KeyHigh  []byte    `json:"key_high,omitempty"`
	Replicas []Replica `json:"replicas"`
	// Founders are the initial replicas of the Raft group, if they differ from the current replicas.
	Founders []Replica `json:"founders,omitempty"`
	// Added is the metadata version that added the tablet to a visible keyless table, or 0. A plan made from older
	// metadata would miss the tablet's rows. Splits and merges pass the value on. It is 1 in the copy of a keyed table
	// that had been split into several tablets.
	Added uint64 `json:"added,omitempty"`
}

// Replica is one copy of a tablet on one node.
type Replica struct {
	ID   uint64 `json:"id"` // Raft replica id, unique within the tablet
	Node NodeID `json:"node"`
	// Joined says that the replica was added to an existing Raft group.
	Joined bool `json:"joined,omitempty"`
	// Learner says that the replica joined as a non-voting member, which its Raft log records.
	Learner bool `json:"learner,omitempty"`
}

// QualifiedName is schema.name, quoted where SQL needs it.
func (t *Table) QualifiedName() string {
	return QuoteIdent(t.Schema) + "." + QuoteIdent(t.Name)
}

// Keyless reports whether the table has neither a primary key nor partition
// columns. Any tablet of a keyless table may hold any row.
func (t *Table) Keyless() bool {
	return len(t.PrimaryKey) == 0 && len(t.Partitioning.Columns) == 0
}

// LastAdded is the greatest Tablet.Added of the table.
func (t *Table) LastAdded() uint64 {
	version := uint64(0)
	for i := range t.Tablets {
		version = max(version, t.Tablets[i].Added)
	}
	return version
}

// Column returns the ordinal of the named column, or -1.
func (t *Table) Column(name string) int {
	for i := range t.Columns {
		if t.Columns[i].Name == name {
			return i
		}
	}
	return -1
}

// ColumnID is the id of the column with an ordinal.
func (t *Table) ColumnID(ordinal int) int {
	if id := t.Columns[ordinal].ID; id != 0 {
		return id
	}
	return ordinal + 1
}

// ColumnByID returns the ordinal of the column with an id, or -1.
func (t *Table) ColumnByID(id int) int {
	for i := range t.Columns {
		if t.ColumnID(i) == id {
			return i
		}
	}
	return -1
}

// AssignColumnIDs gives ids to the columns that have none. The new ids are greater than any that the table has ever
// used. Call it on a Table that is not published yet and whose Columns are not shared.
func (t *Table) AssignColumnIDs() {
	next := max(t.NextColumnID, 1)
	for i := range t.Columns {
		next = max(next, t.Columns[i].ID+1)
	}
	for i := range t.Columns {
		if t.Columns[i].ID == 0 {
			t.Columns[i].ID = next
			next++
		}
	}
	t.NextColumnID = next
}

// ArrowSchema is the schema clients see: SQL types in their public Arrow form.
func (t *Table) ArrowSchema() *arrow.Schema {
	fields := make([]arrow.Field, len(t.Columns))
	for i, c := range t.Columns {
		fields[i] = arrow.Field{Name: c.Name, Type: c.Type, Nullable: c.Nullable}
	}
	return arrow.NewSchema(fields, nil)
}

// Tablet returns the descriptor of one of the table's tablets.
func (t *Table) Tablet(id TabletID) (*Tablet, bool) {
	for i := range t.Tablets {
		if t.Tablets[i].ID == id {
			return &t.Tablets[i], true
		}
	}
	return nil, false
}

type columnJSON struct {
	Name      string    `json:"name"`
	Type      string    `json:"type"`
	Nullable  bool      `json:"nullable,omitempty"`
	Default   string    `json:"default,omitempty"`
	MaxLength int       `json:"max_length,omitempty"`
	ID        int       `json:"id,omitempty"`
	Comment   string    `json:"comment,omitempty"`
	Missing   string    `json:"missing,omitempty"`
	Generated string    `json:"generated,omitempty"`
	Zone      string    `json:"zone,omitempty"`
	Identity  Identity  `json:"identity,omitempty"`
	Sequence  *Sequence `json:"sequence,omitempty"`
	ArrowType string    `json:"arrow_type,omitempty"`
	Added     uint64    `json:"added,omitempty"`

	NumericRules NumericRules `json:"numeric_rules,omitempty"`
	Calls        *Calls       `json:"calls,omitempty"`

	Declared       Declared `json:"declared,omitzero"`
	WrittenDefault string   `json:"written_default,omitempty"`
	Domain         *Object  `json:"domain,omitempty"`

	WasShortDecimal bool   `json:"was_short_decimal,omitempty"`
	PseudoType      string `json:"pseudo_type,omitempty"`
}

// MarshalJSON writes the type as its SQL name.
func (c Column) MarshalJSON() ([]byte, error) {
	return json.Marshal(columnJSON{
		c.Name, TypeDefinition(c.Type), c.Nullable, c.Default, c.MaxLength, c.ID,
		c.Comment, c.Missing, c.Generated, c.Zone, c.Identity, c.Sequence, c.ArrowType, c.Added, c.NumericRules, c.Calls,
		c.Declared, c.WrittenDefault, c.Domain, c.WasShortDecimal, c.PseudoType,
	})
}

// UnmarshalJSON reverses MarshalJSON. It refuses unknown fields itself, because the caller's DisallowUnknownFields does
// not apply to a custom unmarshaler. A replica that dropped a field would diverge from replicas of a later release.
func (c *Column) UnmarshalJSON(b []byte) error {
	decoded, err := decodedColumns.decode(b)
	if err == nil {
		*c = decoded
	}
	return err
}

func decodeColumn(b []byte) (Column, error) {
	var j columnJSON
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&j); err != nil {
		return Column{}, err
	}
	if j.Domain != nil && j.Domain.Domain == nil {
		return Column{}, fmt.Errorf("the domain of column %q has no definition", j.Name)
	}
	dt, err := ParseTypeDefinition(j.Type)
	if err != nil {
		return Column{}, fmt.Errorf("column %q: %w", j.Name, err)
	}
	return Column{
		Name: j.Name, Type: dt, Nullable: j.Nullable, Default: j.Default, MaxLength: j.MaxLength, ID: j.ID,
		Comment: j.Comment, Missing: j.Missing, Generated: j.Generated, Zone: j.Zone, Identity: j.Identity, Sequence: j.Sequence, ArrowType: j.ArrowType,
		Added: j.Added, NumericRules: j.NumericRules, Calls: j.Calls,
		Declared: j.Declared, WrittenDefault: j.WrittenDefault, Domain: j.Domain, WasShortDecimal: j.WasShortDecimal, PseudoType: j.PseudoType,
	}, nil
}

// QuoteIdent quotes an identifier when it would not survive folding to lower
// case as a bare word.
func QuoteIdent(s string) string {
	if sqllex.IsPlain(s) {
		return s
	}
	return sqllex.QuoteName(s)
}
