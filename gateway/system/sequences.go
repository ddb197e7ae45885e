package system

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// sequenceLayout has the columns with which a sequence is read as a table.
var sequenceLayout = newLayout(tableName{}, parseColumns("last_value:int8 log_cnt:int8=0 is_called:bool"))

// SequenceTable returns the descriptor with which a sequence is read as a table of one row.
func SequenceTable(q *metastore.SequenceState) *catalog.Table {
	t := *sequenceLayout.descriptor
	t.Schema, t.Name, t.Temporary = q.Schema, q.Name, q.Temporary
	return &t
}

// ShowsPositions reports whether a system table shows the positions of sequences. Those
// change without a new metadata version, so the table needs fresh metadata.
func ShowsPositions(t *catalog.Table) bool {
	return t.Name == "pg_sequences" || t.Name == "duckdb_sequences" || !slices.Contains(Schemas(), t.Schema)
}

func decimalText(n int64) string { return strconv.FormatInt(n, 10) }

func fillPgSequences(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, q := range selected(s).sequences {
		var last any
		if q.Called && access.Sequence(q, privilege.Usage|privilege.Select) == nil {
			last = q.Last
		}
		r.row().set("schemaname", q.Schema).set("sequencename", q.Name).set("sequenceowner", ownerName(q.ACL)).
			set("data_type", either{flight: q.TypeName(), postgres: sequenceType(q)}).set("start_value", q.Start).set("min_value", q.Min).
			set("max_value", q.Max).set("increment_by", q.Increment).set("cycle", q.Cycle).set("cache_size", q.Cache).set("last_value", last)
	}
}

func sequenceType(q *metastore.SequenceState) int64 {
	return typeNames[map[int]arrow.Type{16: arrow.INT16, 32: arrow.INT32, 64: arrow.INT64}[q.Bits]].oid
}

func fillPgSequence(s *State, r *rows) {
	for _, q := range selected(s).sequences {
		r.row().set("seqrelid", s.sequenceOID(q)).set("seqtypid", sequenceType(q)).set("seqstart", q.Start).set("seqincrement", q.Increment).
			set("seqmax", q.Max).set("seqmin", q.Min).set("seqcache", q.Cache).set("seqcycle", q.Cycle)
	}
}

// fillInformationSequences leaves out the sequences of identity columns.
func fillInformationSequences(s *State, r *rows) {
	for _, q := range selected(s).sequences {
		if t := s.relationOf(q.OwnerTable); t != nil && t.Columns[t.ColumnByID(q.OwnerColumn)].Identity != "" {
			continue
		}
		r.row().set("sequence_schema", q.Schema).set("sequence_name", q.Name).set("data_type", q.TypeName()).set("numeric_precision", q.Bits).
			set("start_value", decimalText(q.Start)).set("minimum_value", decimalText(q.Min)).set("maximum_value", decimalText(q.Max)).
			set("increment", decimalText(q.Increment)).set("cycle_option", yesNo(q.Cycle))
	}
}

// generation is how a column is generated, as the system tables show it. Nil is NULL.
type generation struct {
	identity, start, increment, maximum, minimum any
	cycle                                        bool
	generated                                    string // is_generated
	identityCode, generatedCode                  string // of pg_attribute
}

func generationOf(c *catalog.Column) generation {
	switch {
	case c.Generated != "":
		return generation{generated: "ALWAYS", generatedCode: "s"}
	case c.Identity == "":
		return generation{generated: "NEVER"}
	}
	q := c.Sequence
	g := generation{
		identity: string(c.Identity), start: decimalText(q.Start), increment: decimalText(q.Increment),
		maximum: decimalText(q.Max), minimum: decimalText(q.Min), cycle: q.Cycle, generated: "NEVER", identityCode: "d",
	}
	if c.Identity == catalog.IdentityAlways {
		g.identityCode = "a"
	}
	return g
}
