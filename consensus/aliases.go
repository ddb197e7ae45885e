package consensus

import (
	"time"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/hlc"
	"skein/consensus/internal/jointoken"
	"skein/consensus/internal/meta"
	"skein/consensus/internal/meta/jobs"
	"skein/consensus/internal/transport"
)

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

// The identity of a node and the addresses of its peers. See [datadir.Identity].
type (
	Peer         = datadir.Peer
	Identity     = datadir.Identity
	IdentityNode = datadir.IdentityNode
)

// Reasons to refuse a data directory: it is locked, belongs to another node, or is
// empty.
var (
	ErrDirectoryInUse   = datadir.ErrDirectoryInUse
	ErrForeignDirectory = datadir.ErrForeignDirectory
	ErrNotProvisioned   = datadir.ErrNotProvisioned
)

// Founder returns the identity of a node that bootstraps a cluster. See
// [datadir.Founder].
func Founder(cluster, clusterID string, node catalog.NodeID, members map[catalog.NodeID]Peer) (Identity, error) {
	return datadir.Founder(cluster, clusterID, node, members)
}

// Provision assigns an empty directory to a node. See [datadir.Provision].
func Provision(dir string, id Identity) (err error) { return datadir.Provision(dir, id) }

// ReadIdentity returns the identity in a data directory. See [datadir.ReadIdentity].
func ReadIdentity(dir string) (Identity, error) { return datadir.ReadIdentity(dir) }

// Certificates provides the TLS configuration between nodes. See
// [transport.Certificates].
type Certificates = transport.Certificates

// TokenClaims is the content of a join token.
type TokenClaims = jointoken.TokenClaims

// ParseToken decodes a join token. It does not verify the signature.
func ParseToken(text string) (TokenClaims, error) { return jointoken.Parse(text) }

// MetaSnapshot is an immutable view of the cluster's metadata. See
// [meta.MetaSnapshot].
type MetaSnapshot = meta.MetaSnapshot

// MetaCommand is the name and the JSON request of a command.
type MetaCommand = meta.MetaCommand

// TableReply is the answer to a command.
type TableReply = meta.TableReply

// Wire names of the commands about tables, schemas and sessions.
const (
	MetaAddTablets   = meta.CmdAddTablets
	MetaAlterTable   = meta.CmdAlterTable
	MetaCreateSchema = meta.CmdCreateSchema
	MetaDropSchema   = meta.CmdDropSchema
	MetaLeaseGateway = meta.CmdLeaseGateway
	MetaEndSessions  = meta.CmdEndSessions
	MetaCreateTable  = meta.CmdCreateTable
	MetaPublishTable = meta.CmdPublishTable
	MetaDropTable    = meta.CmdDropTable
)

// Requests and records about tables, schemas and sessions. Package [meta] documents
// them.
type (
	AddTablets   = meta.AddTablets
	AlterTable   = meta.AlterTable
	AlterKind    = meta.AlterKind
	AlterAction  = meta.AlterAction
	Schema       = meta.Schema
	CreateSchema = meta.CreateSchema
	DropSchema   = meta.DropSchema
	LeaseGateway = meta.LeaseGateway
	EndSessions  = meta.EndSessions
	CreateTable  = meta.CreateTable
	PublishTable = meta.PublishTable
	DropTable    = meta.DropTable
	HiddenTable  = meta.HiddenTable
)

// The kinds of AlterAction.
const (
	AlterAddColumn        = meta.AlterAddColumn
	AlterDropColumn       = meta.AlterDropColumn
	AlterRenameColumn     = meta.AlterRenameColumn
	AlterRenameTable      = meta.AlterRenameTable
	AlterSetSchema        = meta.AlterSetSchema
	AlterAutoSplit        = meta.AlterAutoSplit
	AlterHistoryRetention = meta.AlterHistoryRetention
	AlterTTL              = meta.AlterTTL
	AlterReplicas         = meta.AlterReplicas
)

// MaxTableBytes is the total size of table descriptions from which new tables are
// refused.
const MaxTableBytes = meta.MaxTableBytes

// GatewayLeaseLife is how long temporary tables outlive their gateway's last
// renewal.
const GatewayLeaseLife = meta.GatewayLeaseLife

// Wire names of the commands about nodes.
const (
	MetaAddToken      = meta.CmdAddToken
	MetaRedeemToken   = meta.CmdRedeemToken
	MetaRegisterNode  = meta.CmdRegisterNode
	MetaSetNodeState  = meta.CmdSetNodeState
	MetaSetSeat       = meta.CmdSetSeat
	MetaHeartbeat     = meta.CmdHeartbeat
	MetaReportTablets = meta.CmdReportTablets
)

// Requests and records about nodes. Package [meta] documents them.
type (
	JoinToken     = meta.JoinToken
	AddToken      = meta.AddToken
	RedeemToken   = meta.RedeemToken
	NodeState     = meta.NodeState
	NodeInfo      = meta.NodeInfo
	RegisterNode  = meta.RegisterNode
	SetNodeState  = meta.SetNodeState
	SetSeat       = meta.SetSeat
	Heartbeat     = meta.Heartbeat
	ReportTablets = meta.ReportTablets
	TabletReport  = meta.TabletReport
)

// The values of NodeState.
const (
	NodeJoining  = meta.NodeJoining
	NodeActive   = meta.NodeActive
	NodeDraining = meta.NodeDraining
	NodeRemoved  = meta.NodeRemoved
)

// The limits of one join token.
const (
	MaxTokenLife = meta.MaxTokenLife
	MaxTokenUses = meta.MaxTokenUses
)

// Wire names of the commands about users, signing keys and settings.
const (
	MetaAddKey     = meta.CmdAddKey
	MetaSetSetting = meta.CmdSetSetting
	MetaPutUser    = meta.CmdPutUser
	MetaDropUser   = meta.CmdDropUser

	MetaChangeAccess = meta.CmdChangeAccess
	MetaRecordBackup = meta.CmdRecordBackup
)

// Requests and records about users, signing keys and settings. Package [meta]
// documents them.
type (
	AddKey     = meta.AddKey
	SetSetting = meta.SetSetting
	Setting    = meta.Setting
	User       = meta.User
	PutUser    = meta.PutUser
	DropUser   = meta.DropUser

	Access       = meta.Access
	ChangeAccess = meta.ChangeAccess
	RecordBackup = meta.RecordBackup
)

// MinSecretBytes is the minimum length of a signing key's secret.
const MinSecretBytes = meta.MinSecretBytes

// NewSecret returns a random secret for a signing key.
func NewSecret() []byte { return meta.NewSecret() }

// Names of the cluster settings. Settings returns their descriptions.
const (
	SettingMetaVoters     = meta.SettingMetaVoters
	SettingRebalance      = meta.SettingRebalance
	SettingRebalanceMoves = meta.SettingRebalanceMoves
	SettingRepairAfter    = meta.SettingRepairAfter
	SettingAutoSplit      = meta.SettingAutoSplit
	SettingSplitBytes     = meta.SettingSplitBytes
	SettingSplitLoad      = meta.SettingSplitLoad
	SettingReshapePause   = meta.SettingReshapePause
	SettingSpreadRows     = meta.SettingSpreadRows
	SettingSpreadBytes    = meta.SettingSpreadBytes

	SettingHistoryRetention = meta.SettingHistoryRetention
)

// Settings lists the cluster settings in order of name.
func Settings() []Setting { return meta.Settings() }

// Wire names of the commands about jobs, splits and merges.
const (
	MetaCreateJob      = meta.CmdCreateJob
	MetaClaimJob       = meta.CmdClaimJob
	MetaAdvanceJob     = meta.CmdAdvanceJob
	MetaEndJob         = meta.CmdEndJob
	MetaCancelJob      = meta.CmdCancelJob
	MetaReshape        = meta.CmdReshape
	MetaPublishReshape = meta.CmdPublishReshape
)

// Requests and records about jobs, splits and merges. Package [meta] documents them.
type (
	JobKind        = meta.JobKind
	JobState       = meta.JobState
	Job            = meta.Job
	CreateJob      = meta.CreateJob
	ClaimJob       = meta.ClaimJob
	AdvanceJob     = meta.AdvanceJob
	EndJob         = meta.EndJob
	CancelJob      = meta.CancelJob
	ReshapeTablets = meta.ReshapeTablets
	SplitTablet    = meta.SplitTablet
	PublishReshape = meta.PublishReshape
	Reshape        = meta.Reshape
	Successor      = meta.Successor
)

// The values of JobKind and JobState.
const (
	JobSplit   = meta.JobSplit
	JobMerge   = meta.JobMerge
	JobMove    = meta.JobMove
	JobRunning = meta.JobRunning
	JobDone    = meta.JobDone
	JobAborted = meta.JobAborted
)

// The phases of a split or merge.
const (
	PhasePlanned   = meta.PhasePlanned
	PhaseBuilding  = meta.PhaseBuilding
	PhaseCatching  = meta.PhaseCatching
	PhasePublished = meta.PhasePublished
)

// The size of a table, and the policy that derives a number of tablets from it.
type (
	Size         = meta.Size
	SpreadPolicy = meta.SpreadPolicy
)

// Wire names of the commands that move and repair replicas.
const (
	MetaMoveReplica   = meta.CmdMoveReplica
	MetaAdvanceMove   = meta.CmdAdvanceMove
	MetaAskMove       = meta.CmdAskMove
	MetaVouchMove     = meta.CmdVouchMove
	MetaAbortMove     = meta.CmdAbortMove
	MetaFinishMove    = meta.CmdFinishMove
	MetaRepairReplica = meta.CmdRepairReplica
	MetaAskRepair     = meta.CmdAskRepair
	MetaVouchRepair   = meta.CmdVouchRepair
	MetaFinishRepair  = meta.CmdFinishRepair
)

// Requests and records about moves and repairs. Package [meta] documents them.
type (
	MovePhase     = meta.MovePhase
	Move          = meta.Move
	MoveReplica   = meta.MoveReplica
	AdvanceMove   = meta.AdvanceMove
	AskMove       = meta.AskMove
	VouchMove     = meta.VouchMove
	AbortMove     = meta.AbortMove
	FinishMove    = meta.FinishMove
	Repair        = meta.Repair
	RepairReplica = meta.RepairReplica
	AskRepair     = meta.AskRepair
	VouchRepair   = meta.VouchRepair
	FinishRepair  = meta.FinishRepair
	Vouching      = meta.Vouching
)

// The values of MovePhase.
const (
	MoveJoining   = meta.MoveJoining
	MovePromoting = meta.MovePromoting
	MoveLeaving   = meta.MoveLeaving
	MoveAborting  = meta.MoveAborting
)

// IdentityFile is the name of the file that marks a data directory.
const IdentityFile = datadir.IdentityFile

// The commands of transactions that change the catalog.
const (
	MetaPreviewChanges     = meta.CmdPreviewChanges
	MetaCommitTransaction  = meta.CmdCommitTransaction
	MetaResolveTransaction = meta.CmdResolveTransaction
	MetaReleaseCommits     = meta.CmdReleaseCommits
)

// Their requests and parts. Package [meta] documents them.
type (
	CatalogChange      = meta.CatalogChange
	Preview            = meta.Preview
	PreviewChanges     = meta.PreviewChanges
	CommitTransaction  = meta.CommitTransaction
	ResolveTransaction = meta.ResolveTransaction
	ReleaseCommits     = meta.ReleaseCommits
	CommitRecord       = meta.CommitRecord
	DroppedTable       = meta.DroppedTable
)

// DatedRequest keeps the meta group from running a request twice. See [meta.Dated].
func DatedRequest(request any, version uint64) any { return meta.Dated(request, version) }

// SettingAnnounceTransactions makes SqlInfo announce transactions to every client.
const SettingAnnounceTransactions = meta.SettingAnnounceTransactions

// ParentLocks names the caller's write locks on the tables that new foreign keys reference.
type ParentLocks = meta.ParentLocks

// ReportExpiry is the request of MetaReportExpiry, by which a gateway drives the job that removes
// a table's expired rows.
type ReportExpiry = jobs.ReportExpiry

// The command, kind, steps, phase and lease of expiry jobs.
const (
	MetaReportExpiry = meta.CmdReportExpiry
	JobExpiry        = jobs.JobExpiry
	ExpiryBegins     = jobs.ExpiryBegins
	ExpiryGoesOn     = jobs.ExpiryGoesOn
	ExpiryEnds       = jobs.ExpiryEnds
	ExpiryFailed     = jobs.PhaseFailed
	ExpiryLease      = jobs.ExpiryLease
)

// The commands about versions.
const (
	MetaAnnounceGateway = meta.CmdAnnounceGateway
	MetaFinalizeUpgrade = meta.CmdFinalizeUpgrade
)

// Their requests, and the record of a gateway.
type (
	AnnounceGateway = meta.AnnounceGateway
	FinalizeUpgrade = meta.FinalizeUpgrade
	GatewayInfo     = meta.GatewayInfo
)

// GatewayLife is for how long a gateway's record outlives its last announcement.
const GatewayLife = meta.GatewayLife
