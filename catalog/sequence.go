package catalog

import (
	"math"
	"strconv"
	"strings"

	"skein/internal/base/sqllex"
)

// SequenceID identifies a sequence. The meta group never reuses an id.
type SequenceID uint64

// Sequence is the definition of a sequence. Sequences and tables share a name space.
type Sequence struct {
	ID      SequenceID `json:"id,omitempty"`
	Schema  string     `json:"schema,omitempty"`
	Name    string     `json:"name,omitempty"`
	Version uint64     `json:"version,omitempty"` // metadata version that last changed it
	SequenceOptions
	// OwnerTable and OwnerColumn are the ids of the column with which the sequence is
	// dropped, or 0.
	OwnerTable  TableID `json:"owner_table,omitempty"`
	OwnerColumn int     `json:"owner_column,omitempty"`
	// Temporary is the session of a temporary sequence, or nil.
	Temporary *Temporary `json:"temporary,omitempty"`
}

// SequenceOptions determine the values of a sequence.
type SequenceOptions struct {
	Bits      int   `json:"bits"` // width of the data type: 16, 32 or 64
	Start     int64 `json:"start"`
	Increment int64 `json:"increment"`
	Min       int64 `json:"min"`
	Max       int64 `json:"max"`
	Cache     int64 `json:"cache"` // values that a gateway may keep between statements
	Cycle     bool  `json:"cycle,omitempty"`
}

// TypeRange returns the least and the greatest value of the data type.
func (o SequenceOptions) TypeRange() (least, greatest int64) {
	return math.MinInt64 >> (64 - o.Bits), math.MaxInt64 >> (64 - o.Bits)
}

// TypeName is the SQL name of the data type.
func (o SequenceOptions) TypeName() string {
	switch o.Bits {
	case 16:
		return "smallint"
	case 32:
		return "integer"
	}
	return "bigint"
}

// QualifiedName is schema.name, quoted where SQL needs it.
func (s *Sequence) QualifiedName() string { return QuoteIdent(s.Schema) + "." + QuoteIdent(s.Name) }

// StoredName is the sequence's name in stored defaults. It omits DefaultSchema.
func (s *Sequence) StoredName() string {
	if s.Schema == DefaultSchema {
		return QuoteIdent(s.Name)
	}
	return s.QualifiedName()
}

// Reference returns the text with which a stored default passes the sequence to a function, starting at the opening
// parenthesis. The text cannot occur inside a string constant, where quotes are doubled.
func (s *Sequence) Reference() string {
	name := sqllex.QuoteString(s.StoredName())
	if strings.Contains(name, `\`) {
		name = "E" + strings.ReplaceAll(name, `\`, `\\`)
	}
	return "(" + name + "::regclass"
}

// NextValue is the stored default that draws from the sequence.
func (s *Sequence) NextValue() string { return "nextval" + s.Reference() + ")" }

// DerivedName returns the first of stem_label, stem_label1, stem_label2 and so on that
// is not taken. It shortens the stem so that the name fits an identifier.
func DerivedName(stem, label string, taken func(string) bool) string {
	const maxBytes = 63
	for n, suffix := 1, "_"+label; ; n, suffix = n+1, "_"+label+strconv.Itoa(n) {
		name := strings.ToValidUTF8(stem[:min(len(stem), maxBytes-len(suffix))], "") + suffix
		if !taken(name) {
			return name
		}
	}
}
