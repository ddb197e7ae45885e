package consensus

import (
	"skein/catalog"
	"skein/consensus/internal/meta"
)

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

// Wire names of the commands about views, functions, types and comments.
const (
	MetaCreateView    = meta.CmdCreateView
	MetaDefineObject  = meta.CmdDefineObject
	MetaDropRelations = meta.CmdDropRelations
	MetaComment       = meta.CmdComment
)

// The requests of these commands.
type (
	CreateView    = meta.CreateView
	DefineObject  = meta.DefineObject
	DropRelations = meta.DropRelations
	Comment       = meta.Comment
)

// The history of the catalog. Package [meta] documents it.
type (
	RetiredTable   = meta.RetiredTable
	PastTable      = meta.PastTable
	NoHistoryError = meta.NoHistoryError
	EndHistory     = meta.EndHistory
	UndropTable    = meta.UndropTable
	ChildKey       = meta.ChildKey
	CheckedKeys    = meta.CheckedKeys
	CheckedKey     = meta.CheckedKey
)

// Wire names of the commands about history.
const (
	MetaEndHistory  = meta.CmdEndHistory
	MetaUndropTable = meta.CmdUndropTable
)

// The ways in which a table is retired.
const (
	TableDropped   = meta.TableDropped
	TableReplaced  = meta.TableReplaced
	TableRewritten = meta.TableRewritten
)

// EachTable calls f for every table that has tablets: visible, hidden, retired and internal ones.
func EachTable(s *MetaSnapshot, f func(*catalog.Table)) { meta.EachTable(s, f) }

// The commands and settings of the query history.
const (
	MetaCreateInternal = meta.CmdCreateInternal
	MetaResetTotals    = meta.CmdResetTotals

	SettingQueryHistoryRetention = meta.SettingQueryHistoryRetention
	SettingQueryHistoryInterval  = meta.SettingQueryHistoryInterval
	SettingQueryHistoryRate      = meta.SettingQueryHistoryRate
)

// The requests of these commands.
type (
	CreateInternal = meta.CreateInternal
	ResetTotals    = meta.ResetTotals
)

// IsInternal reports whether an id is that of a table of the query history.
func IsInternal(id catalog.TableID) bool { return meta.IsInternal(id) }
