package consensus

import (
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/metastore/jointoken"
	"skein/internal/metastore/machine"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/sequences"
)

// This file exists only for callers outside this module. It keeps the names that releases 0.1 to 0.3
// exported from this package and that packages hlc and metastore now declare. It gets no new entries.
// Skein's own code, this package included, uses the names of those packages.

// The hybrid logical clock and its options. See [hlc.Clock].
type (
	Clock       = hlc.Clock
	ClockOption = hlc.ClockOption
)

// DefaultMaxAhead is how far ahead of the wall clock an observed timestamp may be.
const DefaultMaxAhead = hlc.DefaultMaxAhead

// ErrClockAhead reports that Clock.Observe refused a timestamp.
var ErrClockAhead = hlc.ErrClockAhead

// NewClock returns a clock that reads the system's wall clock.
func NewClock(options ...ClockOption) *Clock { return hlc.NewClock(options...) }

// WithWall replaces the wall clock.
func WithWall(now func() time.Time) ClockOption { return hlc.WithWall(now) }

// WithMaxAhead replaces DefaultMaxAhead.
func WithMaxAhead(d time.Duration) ClockOption { return hlc.WithMaxAhead(d) }

// TimestampOf returns the smallest timestamp at t.
func TimestampOf(t time.Time) uint64 { return hlc.TimestampOf(t) }

// TimeOf returns the wall-clock part of a timestamp.
func TimeOf(ts uint64) time.Time { return hlc.TimeOf(ts) }

// TokenClaims is the content of a join token.
type TokenClaims = jointoken.TokenClaims

// ParseToken decodes a join token. It does not verify the signature.
func ParseToken(text string) (TokenClaims, error) { return jointoken.Parse(text) }

// MetaSnapshot is an immutable view of the cluster's metadata. See
// [metastore.MetaSnapshot].
type MetaSnapshot = metastore.MetaSnapshot

// MetaCommand is the name and the JSON request of a command.
type MetaCommand = machine.MetaCommand

// TableReply is the answer to a command.
type TableReply = metastore.TableReply

// Wire names of the commands about tables, schemas and sessions.
const (
	MetaAddTablets   = metastore.CmdAddTablets
	MetaAlterTable   = metastore.CmdAlterTable
	MetaCreateSchema = metastore.CmdCreateSchema
	MetaDropSchema   = metastore.CmdDropSchema
	MetaLeaseGateway = metastore.CmdLeaseGateway
	MetaEndSessions  = metastore.CmdEndSessions
	MetaCreateTable  = metastore.CmdCreateTable
	MetaPublishTable = metastore.CmdPublishTable
	MetaDropTable    = metastore.CmdDropTable
)

// Requests and records about tables, schemas and sessions. Package [metastore] documents
// them.
type (
	AddTablets   = metastore.AddTablets
	AlterTable   = metastore.AlterTable
	AlterKind    = metastore.AlterKind
	AlterAction  = metastore.AlterAction
	Schema       = metastore.Schema
	CreateSchema = metastore.CreateSchema
	DropSchema   = metastore.DropSchema
	LeaseGateway = metastore.LeaseGateway
	EndSessions  = metastore.EndSessions
	CreateTable  = metastore.CreateTable
	PublishTable = metastore.PublishTable
	DropTable    = metastore.DropTable
	HiddenTable  = metastore.HiddenTable
)

// The kinds of AlterAction.
const (
	AlterAddColumn        = metastore.AlterAddColumn
	AlterDropColumn       = metastore.AlterDropColumn
	AlterRenameColumn     = metastore.AlterRenameColumn
	AlterRenameTable      = metastore.AlterRenameTable
	AlterSetSchema        = metastore.AlterSetSchema
	AlterAutoSplit        = metastore.AlterAutoSplit
	AlterHistoryRetention = metastore.AlterHistoryRetention
	AlterTTL              = metastore.AlterTTL
	AlterReplicas         = metastore.AlterReplicas
)

// MaxTableBytes is the total size of table descriptions from which new tables are
// refused.
const MaxTableBytes = metastore.MaxTableBytes

// GatewayLeaseLife is how long temporary tables outlive their gateway's last
// renewal.
const GatewayLeaseLife = metastore.GatewayLeaseLife

// Wire names of the commands about nodes.
const (
	MetaAddToken      = membership.CmdAddToken
	MetaRedeemToken   = membership.CmdRedeemToken
	MetaRegisterNode  = membership.CmdRegisterNode
	MetaSetNodeState  = membership.CmdSetNodeState
	MetaSetSeat       = membership.CmdSetSeat
	MetaHeartbeat     = membership.CmdHeartbeat
	MetaReportTablets = membership.CmdReportTablets
)

// Requests and records about nodes. Package [metastore] documents them.
type (
	JoinToken     = metastore.JoinToken
	AddToken      = metastore.AddToken
	RedeemToken   = metastore.RedeemToken
	NodeState     = metastore.NodeState
	NodeInfo      = metastore.NodeInfo
	RegisterNode  = metastore.RegisterNode
	SetNodeState  = metastore.SetNodeState
	SetSeat       = metastore.SetSeat
	Heartbeat     = metastore.Heartbeat
	ReportTablets = metastore.ReportTablets
	TabletReport  = metastore.TabletReport
)

// The values of NodeState.
const (
	NodeJoining  = metastore.NodeJoining
	NodeActive   = metastore.NodeActive
	NodeDraining = metastore.NodeDraining
	NodeRemoved  = metastore.NodeRemoved
)

// The limits of one join token.
const (
	MaxTokenLife = metastore.MaxTokenLife
	MaxTokenUses = metastore.MaxTokenUses
)

// Wire names of the commands about users, signing keys and settings.
const (
	MetaAddKey     = metastore.CmdAddKey
	MetaSetSetting = metastore.CmdSetSetting
	MetaPutUser    = metastore.CmdPutUser
	MetaDropUser   = metastore.CmdDropUser

	MetaChangeAccess = metastore.CmdChangeAccess
	MetaRecordBackup = metastore.CmdRecordBackup
)

// Requests and records about users, signing keys and settings. Package [metastore]
// documents them.
type (
	AddKey     = metastore.AddKey
	SetSetting = metastore.SetSetting
	Setting    = metastore.Setting
	User       = metastore.User
	PutUser    = metastore.PutUser
	DropUser   = metastore.DropUser

	Access       = metastore.Access
	ChangeAccess = metastore.ChangeAccess
	RecordBackup = metastore.RecordBackup
)

// MinSecretBytes is the minimum length of a signing key's secret.
const MinSecretBytes = metastore.MinSecretBytes

// NewSecret returns a random secret for a signing key.
func NewSecret() []byte { return metastore.NewSecret() }

// Names of the cluster settings. Settings returns their descriptions.
const (
	SettingMetaVoters     = metastore.SettingMetaVoters
	SettingRebalance      = metastore.SettingRebalance
	SettingRebalanceMoves = metastore.SettingRebalanceMoves
	SettingRepairAfter    = metastore.SettingRepairAfter
	SettingAutoSplit      = metastore.SettingAutoSplit
	SettingSplitBytes     = metastore.SettingSplitBytes
	SettingSplitLoad      = metastore.SettingSplitLoad
	SettingReshapePause   = metastore.SettingReshapePause
	SettingSpreadRows     = metastore.SettingSpreadRows
	SettingSpreadBytes    = metastore.SettingSpreadBytes

	SettingHistoryRetention = metastore.SettingHistoryRetention
)

// Settings lists the cluster settings in order of name.
func Settings() []Setting { return metastore.Settings() }

// Wire names of the commands about jobs, splits and merges.
const (
	MetaCreateJob      = jobs.CmdCreateJob
	MetaClaimJob       = jobs.CmdClaimJob
	MetaAdvanceJob     = jobs.CmdAdvanceJob
	MetaEndJob         = jobs.CmdEndJob
	MetaCancelJob      = jobs.CmdCancelJob
	MetaReshape        = metastore.CmdReshape
	MetaPublishReshape = metastore.CmdPublishReshape
)

// Requests and records about jobs, splits and merges. Package [metastore] documents them.
type (
	JobKind        = metastore.JobKind
	JobState       = metastore.JobState
	Job            = metastore.Job
	CreateJob      = metastore.CreateJob
	ClaimJob       = metastore.ClaimJob
	AdvanceJob     = metastore.AdvanceJob
	EndJob         = metastore.EndJob
	CancelJob      = metastore.CancelJob
	ReshapeTablets = metastore.ReshapeTablets
	SplitTablet    = metastore.SplitTablet
	PublishReshape = metastore.PublishReshape
	Reshape        = metastore.Reshape
	Successor      = metastore.Successor
)

// The values of JobKind and JobState.
const (
	JobSplit   = metastore.JobSplit
	JobMerge   = metastore.JobMerge
	JobMove    = metastore.JobMove
	JobRunning = metastore.JobRunning
	JobDone    = metastore.JobDone
	JobAborted = metastore.JobAborted
)

// The phases of a split or merge.
const (
	PhasePlanned   = metastore.PhasePlanned
	PhaseBuilding  = metastore.PhaseBuilding
	PhaseCatching  = metastore.PhaseCatching
	PhasePublished = metastore.PhasePublished
)

// The size of a table, and the policy that derives a number of tablets from it.
type (
	Size         = metastore.Size
	SpreadPolicy = metastore.SpreadPolicy
)

// Wire names of the commands that move and repair replicas.
const (
	MetaMoveReplica   = jobs.CmdMoveReplica
	MetaAdvanceMove   = jobs.CmdAdvanceMove
	MetaAskMove       = jobs.CmdAskMove
	MetaVouchMove     = jobs.CmdVouchMove
	MetaAbortMove     = jobs.CmdAbortMove
	MetaFinishMove    = jobs.CmdFinishMove
	MetaRepairReplica = jobs.CmdRepairReplica
	MetaAskRepair     = jobs.CmdAskRepair
	MetaVouchRepair   = jobs.CmdVouchRepair
	MetaFinishRepair  = jobs.CmdFinishRepair
)

// Requests and records about moves and repairs. Package [metastore] documents them.
type (
	MovePhase     = metastore.MovePhase
	Move          = metastore.Move
	MoveReplica   = metastore.MoveReplica
	AdvanceMove   = metastore.AdvanceMove
	AskMove       = metastore.AskMove
	VouchMove     = metastore.VouchMove
	AbortMove     = metastore.AbortMove
	FinishMove    = metastore.FinishMove
	Repair        = metastore.Repair
	RepairReplica = metastore.RepairReplica
	AskRepair     = metastore.AskRepair
	VouchRepair   = metastore.VouchRepair
	FinishRepair  = metastore.FinishRepair
	Vouching      = metastore.Vouching
)

// The values of MovePhase.
const (
	MoveJoining   = metastore.MoveJoining
	MovePromoting = metastore.MovePromoting
	MoveLeaving   = metastore.MoveLeaving
	MoveAborting  = metastore.MoveAborting
)

// The commands of transactions that change the catalog.
const (
	MetaPreviewChanges     = metastore.CmdPreviewChanges
	MetaCommitTransaction  = metastore.CmdCommitTransaction
	MetaResolveTransaction = metastore.CmdResolveTransaction
	MetaReleaseCommits     = metastore.CmdReleaseCommits
)

// The requests and records of those commands. Package [metastore] documents them.
type (
	CatalogChange      = metastore.CatalogChange
	Preview            = metastore.Preview
	PreviewChanges     = metastore.PreviewChanges
	CommitTransaction  = metastore.CommitTransaction
	ResolveTransaction = metastore.ResolveTransaction
	ReleaseCommits     = metastore.ReleaseCommits
	CommitRecord       = metastore.CommitRecord
	DroppedTable       = metastore.DroppedTable
)

// DatedRequest returns a copy of a request that the meta group will not run twice. See [metastore.Dated].
func DatedRequest(request any, version uint64) any { return metastore.Dated(request, version) }

// SettingAnnounceTransactions makes SqlInfo announce transactions to every client.
const SettingAnnounceTransactions = metastore.SettingAnnounceTransactions

// ParentLocks names the caller's write locks on the tables that new foreign keys reference.
type ParentLocks = metastore.ParentLocks

// ReportExpiry is the request of MetaReportExpiry, by which a gateway drives the job that removes
// a table's expired rows.
type ReportExpiry = jobs.ReportExpiry

// The command, kind, steps, phase and lease of expiry jobs.
const (
	MetaReportExpiry = jobs.CmdReportExpiry
	JobExpiry        = jobs.JobExpiry
	ExpiryBegins     = jobs.ExpiryBegins
	ExpiryGoesOn     = jobs.ExpiryGoesOn
	ExpiryEnds       = jobs.ExpiryEnds
	ExpiryFailed     = jobs.PhaseFailed
	ExpiryLease      = jobs.ExpiryLease
)

// The commands about versions.
const (
	MetaAnnounceGateway = membership.CmdAnnounceGateway
	MetaFinalizeUpgrade = membership.CmdFinalizeUpgrade
)

// The requests of the commands about versions, and the record of a gateway.
type (
	AnnounceGateway = metastore.AnnounceGateway
	FinalizeUpgrade = metastore.FinalizeUpgrade
	GatewayInfo     = metastore.GatewayInfo
)

// GatewayLife is how long a gateway's record outlives its last announcement.
const GatewayLife = metastore.GatewayLife

// NodeSpace is the state of a node's data volume. See [metastore.NodeSpace].
type NodeSpace = metastore.NodeSpace

// Wire names of the commands about sequences and write locks.
const (
	MetaDefineSequence = metastore.CmdDefineSequence
	MetaDropSequences  = metastore.CmdDropSequences
	MetaAllocateValues = sequences.CmdAllocateValues
	MetaReturnValues   = sequences.CmdReturnValues
	MetaSetSequence    = sequences.CmdSetSequence
	MetaLockTable      = metastore.CmdLockTable
	MetaUnlockTable    = metastore.CmdUnlockTable
)

// Requests and records about sequences, constraints and write locks. Package [metastore]
// documents them.
type (
	SequenceState  = metastore.SequenceState
	DefineSequence = metastore.DefineSequence
	DropSequences  = metastore.DropSequences
	AllocateValues = metastore.AllocateValues
	ValueRange     = metastore.ValueRange
	ReturnValues   = metastore.ReturnValues
	SetSequence    = metastore.SetSequence
	Definition     = metastore.Definition
	LockTable      = metastore.LockTable
	UnlockTable    = metastore.UnlockTable
)

// Wire names of the commands about views, functions, types and comments.
const (
	MetaCreateView    = metastore.CmdCreateView
	MetaDefineObject  = metastore.CmdDefineObject
	MetaDropRelations = metastore.CmdDropRelations
	MetaComment       = metastore.CmdComment
)

// The requests of these commands.
type (
	CreateView    = metastore.CreateView
	DefineObject  = metastore.DefineObject
	DropRelations = metastore.DropRelations
	Comment       = metastore.Comment
)

// The history of the catalog. Package [metastore] documents it.
type (
	RetiredTable   = metastore.RetiredTable
	PastTable      = metastore.PastTable
	NoHistoryError = metastore.NoHistoryError
	EndHistory     = metastore.EndHistory
	UndropTable    = metastore.UndropTable
	ChildKey       = metastore.ChildKey
)

// Wire names of the commands about history.
const (
	MetaEndHistory  = metastore.CmdEndHistory
	MetaUndropTable = metastore.CmdUndropTable
)

// The ways in which a table is retired.
const (
	TableDropped   = metastore.TableDropped
	TableReplaced  = metastore.TableReplaced
	TableRewritten = metastore.TableRewritten
)

// EachTable calls f for every table that has tablets: visible, hidden, retired and internal ones.
func EachTable(s *MetaSnapshot, f func(*catalog.Table)) { metastore.EachTable(s, f) }

// The commands and settings of the query history.
const (
	MetaCreateInternal = metastore.CmdCreateInternal
	MetaResetTotals    = metastore.CmdResetTotals

	SettingQueryHistoryRetention = metastore.SettingQueryHistoryRetention
	SettingQueryHistoryInterval  = metastore.SettingQueryHistoryInterval
	SettingQueryHistoryRate      = metastore.SettingQueryHistoryRate
)

// The requests of these commands.
type (
	CreateInternal = metastore.CreateInternal
	ResetTotals    = metastore.ResetTotals
)

// IsInternal reports whether an id is that of a table of the query history.
func IsInternal(id catalog.TableID) bool { return metastore.IsInternal(id) }

// MetaCloseCatalog is the command that takes a CloseCatalog and returns a TableReply.
const MetaCloseCatalog = metastore.CmdCloseCatalog

// CloseCatalog makes later metadata versions commit above a timestamp. See [metastore.CloseCatalog].
type CloseCatalog = metastore.CloseCatalog

// HeldLock names a table that a transaction has locked. See [metastore.HeldLock].
type HeldLock = metastore.HeldLock

// Wire names of the calls that a node serves itself.
const (
	MetaReadSnapshot   = metastore.CallSnapshot
	MetaReadVersion    = metastore.CallVersion
	MetaWatch          = metastore.CallWatch
	MetaAwaitLeaders   = metastore.CallAwaitLeaders
	MetaSplitTablet    = metastore.CallSplitTablet
	MetaTransferLeader = metastore.CallTransferLeader
)

// The requests and replies of the calls that a node serves itself.
type (
	SnapshotRequest = metastore.SnapshotRequest
	WatchRequest    = metastore.WatchRequest
	WatchReply      = metastore.WatchReply
	AwaitLeaders    = metastore.AwaitLeaders
	LeadersReply    = metastore.LeadersReply
	TransferLeader  = metastore.TransferLeader
)
