package metastore

import (
	"skein/catalog"
	"skein/internal/metastore/sequences"
)

// Commands that define sequences. Each answers a TableReply without a table.
const (
	CmdDefineSequence = "define_sequence" // DefineSequence
	CmdDropSequences  = "drop_sequences"  // DropSequences
)

// A sequence with its position, and the requests that move it.
type (
	SequenceState  = sequences.SequenceState
	ValueRange     = sequences.ValueRange
	AllocateValues = sequences.AllocateValues
	ReturnValues   = sequences.ReturnValues
	SetSequence    = sequences.SetSequence
)

// DefineSequence creates a sequence if its ID is 0. Otherwise it replaces the
// definition, provided that the Version is still current.
type DefineSequence struct {
	RequestID string           `json:"request_id"`
	Sequence  catalog.Sequence `json:"sequence"`
	// Restart, if set, is the next value.
	Restart *int64 `json:"restart,omitempty"`
	// Owner is the role that owns a new sequence.
	Owner string `json:"owner,omitempty"`
}

func (DefineSequence) Command() string { return CmdDefineSequence }

// DropSequences drops all of the sequences, or none. It ignores unknown ids.
type DropSequences struct {
	RequestID string               `json:"request_id"`
	IDs       []catalog.SequenceID `json:"ids"`
	// Cascade also drops the defaults that use them.
	Cascade bool `json:"cascade,omitempty"`
}

func (DropSequences) Command() string { return CmdDropSequences }

// SequenceNamed returns a sequence, or nil.
func (s *MetaSnapshot) SequenceNamed(schema, name string) *SequenceState {
	q, _ := sequenceList.first(s.Sequences, s.by.sequences, nameTerm(byName, schema, name), func(q *SequenceState) bool { return q.Schema == schema && q.Name == name })
	return q
}

// SequenceByID returns a sequence, or nil.
func (s *MetaSnapshot) SequenceByID(id catalog.SequenceID) *SequenceState {
	q, _ := sequenceList.find(s.Sequences, s.by.sequences, id)
	return q
}
