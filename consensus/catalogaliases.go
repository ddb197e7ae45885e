package consensus

import "skein/consensus/internal/meta"

// Wire names of the commands about sequences and write locks.
const (
	MetaDefineSequence = meta.CmdDefineSequence
	MetaDropSequences  = meta.CmdDropSequences
	MetaAllocateValues = meta.CmdAllocateValues
	MetaReturnValues   = meta.CmdReturnValues
	MetaSetSequence    = meta.CmdSetSequence
	MetaLockTable      = meta.CmdLockTable
	MetaUnlockTable    = meta.CmdUnlockTable
)

// Requests and records about sequences, constraints and write locks. Package [meta]
// documents them.
type (
	SequenceState  = meta.SequenceState
	DefineSequence = meta.DefineSequence
	DropSequences  = meta.DropSequences
	AllocateValues = meta.AllocateValues
	ValueRange     = meta.ValueRange
	ReturnValues   = meta.ReturnValues
	SetSequence    = meta.SetSequence
	Definition     = meta.Definition
	LockTable      = meta.LockTable
	UnlockTable    = meta.UnlockTable
)

// Wire names of the commands about views and comments.
const (
	MetaCreateView    = meta.CmdCreateView
	MetaDropRelations = meta.CmdDropRelations
	MetaComment       = meta.CmdComment
)

// The requests of these commands.
type (
	CreateView    = meta.CreateView
	DropRelations = meta.DropRelations
	Comment       = meta.Comment
)
