package planner

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
	"skein/planner/internal/rewrite"
)

// CommonID names a common table, and the working table of a recursion, within one tree.
type CommonID = logical.CommonID

// With is the rows of Main, in which CommonScans may refer to the Commons. See
// [logical.With].
type With = logical.With

// Common is a subtree that is computed once, however often it is read.
type Common = logical.Common

// CommonScan reads a Common. See [logical.CommonScan].
type CommonScan = logical.CommonScan

// Recursive is a recursive CTE. See [logical.Recursive].
type Recursive = logical.Recursive

// WorkingScan reads the rows of a recursion's last round, within its Step.
type WorkingScan = logical.WorkingScan

// UnknownTableError reports a table that the Locator or the Metadata does not know,
// usually because it was dropped after the query was bound.
type UnknownTableError = logical.UnknownTableError

// EmptyLayoutError reports a table whose layout has no tablet to scan.
type EmptyLayoutError = logical.EmptyLayoutError

// InvalidPlanError reports an input tree or a computed plan that is not well-formed: a
// defect of the caller or of this package, not of the user.
type InvalidPlanError = logical.InvalidPlanError

// ExplainLite prints a tree, one node a line, inputs indented below. See
// [explain.ExplainLite].
func ExplainLite(root Node) string { return explain.ExplainLite(root) }

// Explain prints a plan fragment by fragment: where it runs, what it is expected to
// yield, its operators, and where its output goes.
func Explain(p *Plan) string { return explain.Explain(p) }

// ActualStage holds the run-time statistics of a stage.
type ActualStage = explain.ActualStage

// ActualFragment holds the run-time statistics of one fragment.
type ActualFragment = explain.ActualFragment

// ActualOperator holds an operator's run-time statistics over all fragments of its stage.
type ActualOperator = explain.ActualOperator

// ActualScan counts how much of its tablets a scan has read.
type ActualScan = explain.ActualScan

// Spread summarises one number over the fragments of a stage.
type Spread = explain.Spread

// Explained is a plan as EXPLAIN shows it, grouped into stages. See [explain.Explained].
type Explained = explain.Explained

// ExplainedStage is fragments that run the same operators.
type ExplainedStage = explain.ExplainedStage

// ExplainedExchange is the edges from one stage to an input of another.
type ExplainedExchange = explain.ExplainedExchange

// ExplainedOperator is an operator of a stage with those it reads.
type ExplainedOperator = explain.ExplainedOperator

// ExplainOptions choose what an explanation has.
type ExplainOptions = explain.ExplainOptions

// ExplainStages arranges a valid plan by stages.
func ExplainStages(p *Plan, o ExplainOptions) *Explained { return explain.ExplainStages(p, o) }

// Expr is a bound, typed scalar expression over the columns of one input. See
// [logical.Expr].
type Expr = logical.Expr

// Column reads column Index of the input.
type Column = logical.Column

// Literal is a constant. See [logical.Literal].
type Literal = logical.Literal

// Call applies a function or operator of the registry, named as there: operators by
// symbol ("+", "=", "and", "not", "is null", "like"), functions by name. See
// [logical.Call].
type Call = logical.Call

// Cast converts Arg to DataType, failing at run time when a value does not fit.
type Cast = logical.Cast

// Case is the searched CASE: the Then of the first When that is true, else Else (never
// nil; a missing ELSE is a NULL literal).
type Case = logical.Case

// When is one branch of a Case.
type When = logical.When

// InList is "Arg [NOT] IN (constants)"; the list holds literals of Arg's type.
type InList = logical.InList

// Param is a statement parameter, numbered from 1, before a value is bound.
type Param = logical.Param

// AggFunc is the SQL name of an aggregate function. Not every function needs a constant.
type AggFunc = logical.AggFunc

// The aggregate functions. See [logical.Count].
const (
	Count          = logical.Count
	Sum            = logical.Sum
	Min            = logical.Min
	Max            = logical.Max
	Avg            = logical.Avg
	BoolAnd        = logical.BoolAnd
	BoolOr         = logical.BoolOr
	StddevSamp     = logical.StddevSamp
	StddevPop      = logical.StddevPop
	VarSamp        = logical.VarSamp
	VarPop         = logical.VarPop
	AnyValue       = logical.AnyValue
	StringAgg      = logical.StringAgg
	ArrayAgg       = logical.ArrayAgg
	PercentileCont = logical.PercentileCont
)

// AggCall is one aggregate of an Aggregate node. See [logical.AggCall].
type AggCall = logical.AggCall

// SortKey orders by one input column.
type SortKey = logical.SortKey

// JoinKey is one equality "left.column = right.column" of a join, as ordinals of the
// left and of the right input. See [logical.JoinKey].
type JoinKey = logical.JoinKey

// WindowFunc names a function of a window: one of the constants below or any AggFunc.
type WindowFunc = logical.WindowFunc

// The window functions that are not aggregates. See [logical.RowNumber].
const (
	RowNumber   = logical.RowNumber
	Rank        = logical.Rank
	DenseRank   = logical.DenseRank
	PercentRank = logical.PercentRank
	CumeDist    = logical.CumeDist
	Ntile       = logical.Ntile
	Lag         = logical.Lag
	Lead        = logical.Lead
	FirstValue  = logical.FirstValue
	LastValue   = logical.LastValue
	NthValue    = logical.NthValue
)

// WindowCall is one function of a Window node. See [logical.WindowCall].
type WindowCall = logical.WindowCall

// Frame is the part of a partition that a window function sees from one row.
type Frame = logical.Frame

// DefaultFrame is the frame of a window that names none: all rows up to the current
// one's peers.
func DefaultFrame() Frame { return logical.DefaultFrame() }

// FrameMode is what the bounds of a frame count.
type FrameMode = logical.FrameMode

// The frame modes: rows, differences of the one order key, groups of peers.
const (
	RowsFrame   = logical.RowsFrame
	RangeFrame  = logical.RangeFrame
	GroupsFrame = logical.GroupsFrame
)

// BoundKind says where a frame begins or ends.
type BoundKind = logical.BoundKind

// The bounds of a frame.
const (
	UnboundedPreceding = logical.UnboundedPreceding
	Preceding          = logical.Preceding
	CurrentRow         = logical.CurrentRow
	Following          = logical.Following
	UnboundedFollowing = logical.UnboundedFollowing
)

// FrameBound is one end of a frame. See [logical.FrameBound].
type FrameBound = logical.FrameBound

// FrameExclude takes rows around the current one out of its frame.
type FrameExclude = logical.FrameExclude

// What a frame excludes.
const (
	ExcludeNothing = logical.ExcludeNothing
	ExcludeCurrent = logical.ExcludeCurrent
	ExcludeGroup   = logical.ExcludeGroup
	ExcludeTies    = logical.ExcludeTies
)

// ColumnOf is the expression that reads column i of a schema.
func ColumnOf(schema *arrow.Schema, i int) *Column { return logical.ColumnOf(schema, i) }

// MapColumns returns e with each column replaced.
func MapColumns(e Expr, replace func(*Column) Expr) Expr { return logical.MapColumns(e, replace) }

// Conjuncts splits a condition at its ANDs.
func Conjuncts(e Expr) []Expr { return logical.Conjuncts(e) }

// MarkColumns sets used[i] for each column i that an expression reads.
func MarkColumns(e Expr, used []bool) { logical.MarkColumns(e, used) }

// BoolLiteral is the constant TRUE or FALSE.
func BoolLiteral(v bool) *Literal { return logical.BoolLiteral(v) }

// And joins conditions with AND: nil for none, the condition itself for one.
func And(conds ...Expr) Expr { return logical.And(conds...) }

// Or joins conditions with OR: nil for none, the condition itself for one.
func Or(conds ...Expr) Expr { return logical.Or(conds...) }

// Equal is the comparison a = b of two expressions of one type.
func Equal(a, b Expr) *Call { return logical.Equal(a, b) }

// Volatile reports whether a function may give another result each time with the same
// arguments. See [logical.Volatile].
func Volatile(function string) bool { return logical.Volatile(function) }

// IsVolatile reports whether e calls a function that is Volatile.
//
// Deprecated: Use [IsVolatileNode] for a plan, or [Volatile] for a function.
func IsVolatile(e Expr) bool { return logical.IsVolatile(e) }

// BucketOwners maps each bucket of a bucket shuffle to a partition. See [physical.BucketOwners].
func BucketOwners(exchanges []*Exchange) ([]int32, error) { return physical.BucketOwners(exchanges) }

// FrequentKeys returns the skewed keys of a fragment's outgoing exchanges. See [physical.FrequentKeys].
func FrequentKeys(exchanges []*Exchange) (spread, copied []*Literal) {
	return physical.FrequentKeys(exchanges)
}

// Ordinals of the hidden columns that a scan can project beside the table's own. See
// [logical.RowIDColumn].
const (
	RowIDColumn  = logical.RowIDColumn
	TabletColumn = logical.TabletColumn

	ChangeColumn     = logical.ChangeColumn
	CommitTimeColumn = logical.CommitTimeColumn
)

// Names of the hidden columns in schemas.
const (
	RowIDName  = logical.RowIDName
	TabletName = logical.TabletName
)

// ProjectedColumn describes the column that a projection names: one of the table's or a
// hidden one. See [logical.ProjectedColumn].
func ProjectedColumn(t *catalog.Table, ordinal int) catalog.Column {
	return logical.ProjectedColumn(t, ordinal)
}

// ValidProjection reports whether an ordinal names a column of the table, a hidden one
// included.
func ValidProjection(t *catalog.Table, ordinal int) bool { return logical.ValidProjection(t, ordinal) }

// AsKeys converts the operands of an equality to join keys. See [logical.AsKeys].
func AsKeys(x, y Expr) (left, right Expr, ok bool) { return logical.AsKeys(x, y) }

// A let expression evaluates values once for a body that uses them several times. See
// [logical.LetFunc].
const (
	LetFunc      = logical.LetFunc
	LetValueFunc = logical.LetValueFunc
)

// Let binds values for a body that reads them with LetValue.
func Let(values []Expr, body Expr) Expr { return logical.Let(values, body) }

// LetValue refers to the value at a position of the enclosing Let.
func LetValue(position int, value Expr) Expr { return logical.LetValue(position, value) }

// Node is one node of the lite IR, the tree that binding produces, rewrites transform
// and Distribute lowers. See [logical.Node].
type Node = logical.Node

// Scan reads a base table. See [logical.Scan].
type Scan = logical.Scan

// Filter keeps the rows for which Predicate is true.
type Filter = logical.Filter

// Project computes one output column per expression.
type Project = logical.Project

// Aggregate groups by input columns and computes aggregates: the output is the group
// columns, then one column per call. See [logical.Aggregate].
type Aggregate = logical.Aggregate

// JoinKind is the kind of a join.
type JoinKind = logical.JoinKind

// The kinds of join. See [logical.InnerJoin].
const (
	InnerJoin  = logical.InnerJoin
	LeftJoin   = logical.LeftJoin
	RightJoin  = logical.RightJoin
	FullJoin   = logical.FullJoin
	SemiJoin   = logical.SemiJoin
	AntiJoin   = logical.AntiJoin
	MarkJoin   = logical.MarkJoin
	SingleJoin = logical.SingleJoin
	CrossJoin  = logical.CrossJoin
)

// Join combines two inputs; JoinKind says what its output is. See [logical.Join].
type Join = logical.Join

// Union is the rows of all its branches, repetitions included. See [logical.Union].
type Union = logical.Union

// Window computes functions over the rows around each row: the output is the input's
// columns, then one column per call. See [logical.Window].
type Window = logical.Window

// Sort orders its input and, when Limit >= 0, keeps the first Limit rows.
type Sort = logical.Sort

// Limit skips Offset rows and keeps the next Limit ones (-1: all).
type Limit = logical.Limit

// Values is an inline table of constant rows.
type Values = logical.Values

// FragmentStats holds the run-time statistics of a fragment.
type FragmentStats = physical.FragmentStats

// OperatorStats holds the run-time statistics of one operator. See [physical.OperatorStats].
type OperatorStats = physical.OperatorStats

// ScanStats counts what a scan of one tablet has read. See [physical.ScanStats].
type ScanStats = physical.ScanStats

// Locator resolves which tablets serve a table. See [logical.Locator].
type Locator = logical.Locator

// Metadata is the control-plane state that a plan is pinned to. See [logical.Metadata].
type Metadata = logical.Metadata

// TableStats is what the planner knows of a table's content. See [logical.TableStats].
type TableStats = logical.TableStats

// ColumnStats describes the values of one column. See [logical.ColumnStats].
type ColumnStats = logical.ColumnStats

// FrequentValue is a value of a column, in the literal form of its type, and about how
// many rows have it.
type FrequentValue = logical.FrequentValue

// CatalogLocator answers from table descriptors alone: the tablets, partitioning and
// replicas that the descriptors carry.
type CatalogLocator = logical.CatalogLocator

// NewCatalogLocator builds a locator over the tables of one metadata version. See
// [logical.NewCatalogLocator].
func NewCatalogLocator(tables ...*catalog.Table) *CatalogLocator {
	return logical.NewCatalogLocator(tables...)
}

// Optimize rewrites a tree into an equivalent, cheaper one. See [rewrite.Optimize].
func Optimize(root Node, metadata Metadata) (Node, error) { return rewrite.Optimize(root, metadata) }

// OptimizeContext is Optimize with cancellation: it returns the error of a context that
// has ended.
func OptimizeContext(ctx context.Context, root Node, metadata Metadata) (Node, error) {
	return rewrite.OptimizeContext(ctx, root, metadata)
}

// Origin is the table column that an output column of a plan passes on unchanged. See
// [logical.Origin].
type Origin = logical.Origin

// Origins tells where the output columns of a tree come from, one by one. See
// [logical.Origins].
func Origins(n Node) []Origin { return logical.Origins(n) }

// Binder replaces the parameters of an expression by values.
type Binder = physical.Binder

// HasParams reports whether an expression holds parameters. See [physical.HasParams].
func HasParams(e Expr) bool { return physical.HasParams(e) }

// ReplaceParams returns e with each parameter replaced. Subtrees without parameters are shared.
func ReplaceParams(e Expr, replace func(*Param) (Expr, error)) (Expr, error) {
	return physical.ReplaceParams(e, replace)
}

// OpenOperators reports whether operators hold parameters.
func OpenOperators(ops []Operator) bool { return physical.OpenOperators(ops) }

// BindOperators returns operators with the parameters replaced; those without are
// shared.
func BindOperators(ops []Operator, bind Binder) ([]Operator, error) {
	return physical.BindOperators(ops, bind)
}

// ScannedTablets returns the tablets that a scan reads when its parameters have values. bind may be nil.
func ScannedTablets(scan *Scan, bind Binder, locator Locator) ([]catalog.Tablet, error) {
	tablets, _, err := physical.ScanTablets(scan, bind, locator)
	return tablets, err
}

// PrunedTablets lists, for each scan of a tree in depth-first order, the tablets that
// are left when its parameters have values. See [physical.PrunedTablets].
func PrunedTablets(root Node, bind Binder, locator Locator) ([]catalog.TabletID, error) {
	return physical.PrunedTablets(root, bind, locator)
}

// ParamsSteer reports whether the best plan depends on the values of the parameters. See [physical.ParamsSteer].
func ParamsSteer(root Node) bool { return physical.ParamsSteer(root) }

// FragmentID is a fragment's index in its Plan.
type FragmentID = physical.FragmentID

// ExchangeID is an exchange's index in its Plan.
type ExchangeID = physical.ExchangeID

// Defaults of Options.
const (
	DefaultBroadcastThreshold = physical.DefaultBroadcastThreshold
	DefaultGatheredRows       = physical.DefaultGatheredRows
	DefaultMaxSpill           = physical.DefaultMaxSpill
	DefaultAwaitingRows       = physical.DefaultAwaitingRows
	DefaultFrequentRows       = physical.DefaultFrequentRows
)

// Assignment says where a fragment runs: on a replica of Tablet, or on the coordinator
// when Tablet is 0.
type Assignment = physical.Assignment

// Coordinator is the assignment of fragments that run in the gateway.
var Coordinator = physical.Coordinator

// Operator is one step of a fragment. See [physical.Operator].
type Operator = physical.Operator

// TabletScan reads one tablet's slice of a table: the Projection columns (ordinals,
// RowIDColumn and TabletColumn among them), filtered by Filter (over the projected
// columns; nil for none).
type (
	TabletScan        = physical.TabletScan
	ValuesSource      = physical.ValuesSource
	ExchangeSource    = physical.ExchangeSource
	ExchangeSink      = physical.ExchangeSink
	FilterOp          = physical.FilterOp
	ProjectOp         = physical.ProjectOp
	PartialAggregate  = physical.PartialAggregate
	FinalAggregate    = physical.FinalAggregate
	CompleteAggregate = physical.CompleteAggregate
	WindowOp          = physical.WindowOp
	KeySample         = physical.KeySample
	RangeNumber       = physical.RangeNumber
	RangeSummary      = physical.RangeSummary
	RangeWindow       = physical.RangeWindow
	UnionAll          = physical.UnionAll
	HashJoin          = physical.HashJoin
	MergeSort         = physical.MergeSort
	TopK              = physical.TopK
	StoredSource      = physical.StoredSource
	RecursiveOp       = physical.RecursiveOp
	LimitOp           = physical.LimitOp
)

// JoinStrategy says how the inputs of a join come together.
type JoinStrategy = physical.JoinStrategy

// The join strategies, in the order they are tried.
const (
	Colocated   = physical.Colocated
	Broadcast   = physical.Broadcast
	Repartition = physical.Repartition
	Gathered    = physical.Gathered
)

// BuildSide is the input of a join that is put in the hash table.
type BuildSide = logical.BuildSide

// The two inputs.
const (
	BuildLeft  = logical.BuildLeft
	BuildRight = logical.BuildRight
)

// ExchangeKind says how rows cross an exchange.
type ExchangeKind = physical.ExchangeKind

// The ways rows cross an exchange.
const (
	HashRepartitionExchange = physical.HashRepartitionExchange
	BroadcastExchange       = physical.BroadcastExchange
	MergeExchange           = physical.MergeExchange
	SharedExchange          = physical.SharedExchange
)

// Exchange is one edge from a producing to a consuming fragment.
type Exchange = physical.Exchange

// Fragment is the unit of execution: operators that run in one place.
type Fragment = physical.Fragment

// Plan is a distributed plan, pinned to one metadata version. See [physical.Plan].
type Plan = physical.Plan

// IsVolatileNode reports whether a subtree calls a function that is Volatile.
func IsVolatileNode(n Node) bool { return logical.IsVolatileNode(n) }

// MarkColumn names the column that a mark join adds.
const MarkColumn = logical.MarkColumn

// PartialSchema is the output of a PartialAggregate over in: the group columns, then
// each call's state columns. See [logical.PartialSchema].
func PartialSchema(in *arrow.Schema, groupBy []int, calls []AggCall) *arrow.Schema {
	return logical.PartialSchema(in, groupBy, calls)
}

// SumState is the type in which values of type dt are summed up.
func SumState(dt arrow.DataType) arrow.DataType { return aggregate.SumState(dt) }

// ExprSize counts the terms of an expression: operators, columns and constants.
func ExprSize(e Expr) int { return logical.ExprSize(e) }

// Inlining returns the terms that e gains when each column i is replaced by exprs[i].
// See [logical.Inlining].
func Inlining(e Expr, exprs []Expr) (growth int, ok bool) { return logical.Inlining(e, exprs) }

// ValidatePlan checks that a plan is well-formed. See [physical.ValidatePlan].
func ValidatePlan(p *Plan) error { return physical.ValidatePlan(p) }

// ValidateLite checks that a tree is well-formed. See [logical.ValidateLite].
func ValidateLite(root Node) error { return logical.ValidateLite(root) }

// NodeExprs returns the scalar expressions of n, without those of its inputs.
func NodeExprs(n Node) []Expr { return logical.NodeExprs(n) }

// Rebuild returns a copy of n with other inputs and expressions. They correspond to
// n.Inputs() and NodeExprs(n).
func Rebuild(n Node, inputs []Node, exprs []Expr) Node { return logical.Rebuild(n, inputs, exprs) }
