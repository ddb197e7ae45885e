package system

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

var pgSequences = defineIn(ImplicitSchema, "pg_sequences", fillPgSequences, slices.Concat(texts("schemaname sequencename sequenceowner data_type"),
	numbers("start_value min_value max_value increment_by"), flags("cycle"), numbers("cache_size last_value"))...)

// SequenceTable returns the table of one row as which a sequence can be read.
func SequenceTable(q *metastore.SequenceState) *catalog.Table { return sequenceTable(q).descriptor }

func sequenceTable(q *metastore.SequenceState) table {
	t := defineIn(q.Schema, q.Name, func(_ *State, r *rows) { r.add(q.Last, 0, q.Called) }, number("last_value"), number("log_cnt"), flag("is_called"))
	t.descriptor.Temporary = q.Temporary
	return t
}

// ShowsPositions reports whether a system table shows the positions of sequences. Those
// change without a new metadata version, so the table needs fresh metadata.
func ShowsPositions(t *catalog.Table) bool {
	return t.Name == pgSequences.descriptor.Name || !slices.Contains(Schemas(), t.Schema)
}

func decimalText(n int64) string { return strconv.FormatInt(n, 10) }

func fillPgSequences(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, q := range s.Meta.Sequences {
		var last any
		if q.Called && access.Sequence(q, privilege.Usage|privilege.Select) == nil {
			last = q.Last
		}
		r.add(q.Schema, q.Name, ownerName(q.ACL), q.TypeName(), q.Start, q.Min, q.Max, q.Increment, q.Cycle, q.Cache, last)
		r.set("data_type", sequenceType(q))
	}
}

func sequenceType(q *metastore.SequenceState) int64 {
	return typeNames[map[int]arrow.Type{16: arrow.INT16, 32: arrow.INT32, 64: arrow.INT64}[q.Bits]].oid
}

func fillPgSequence(s *State, r *rows) {
	for _, q := range s.Meta.Sequences {
		r.add(s.sequenceOID(q), sequenceType(q), q.Start, q.Increment, q.Max, q.Min, q.Cache, q.Cycle)
	}
}

// fillDepend lists the columns that own sequences.
func fillDepend(s *State, r *rows) {
	class := s.classOID("pg_class")
	for _, q := range s.Meta.Sequences {
		if t, ok := s.Meta.Table(q.OwnerTable); ok {
			at, kind := t.ColumnByID(q.OwnerColumn), "a"
			if t.Columns[at].Identity != "" {
				kind = "i"
			}
			r.add(class, s.sequenceOID(q), 0, class, s.RelationOID(t), at+1, kind)
		}
	}
}

// fillInformationSequences leaves out the sequences of identity columns.
func fillInformationSequences(s *State, r *rows) {
	for _, q := range s.Meta.Sequences {
		if t, ok := s.Meta.Table(q.OwnerTable); ok && t.Columns[t.ColumnByID(q.OwnerColumn)].Identity != "" {
			continue
		}
		r.add(Catalog, q.Schema, q.Name, q.TypeName(), q.Bits, 2, 0,
			decimalText(q.Start), decimalText(q.Min), decimalText(q.Max), decimalText(q.Increment), yesNo(q.Cycle))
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
