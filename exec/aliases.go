package exec

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/exchange"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// EvalInPieces computes expressions over the selected rows of b, for as many rows at
// a time as have results of bounded size. emit gets one column for each evaluator,
// with b's length and a part of its selection. The batch is valid during the call.
func EvalInPieces(ctx context.Context, budget *Budget, evaluators []*Evaluator, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	return operator.EvalInPieces(ctx, budget, evaluators, b, emit)
}

// Operator is a pull-based stream of batches. See [operator.Operator].
type Operator = operator.Operator

// TableReader opens scans over tablets; the worker implements it. See
// [operator.TableReader].
type TableReader = operator.TableReader

// ExchangeReader opens the consuming end of an exchange. See [operator.ExchangeReader].
type ExchangeReader = operator.ExchangeReader

// Env holds the resources and settings of a running fragment. See [operator.Env].
type Env = operator.Env

// MaxKeyWords is 1 MiB of words, an eighth of what one message of KeySets holds.
const MaxKeyWords = operator.MaxKeyWords

// KeySet is a dynamic filter on one column of an exchange: the values that the consumer's join can match. See
// [operator.KeySet].
type KeySet = operator.KeySet

// NoKeys returns dynamic filters that reject every row of an exchange with the given schema.
func NoKeys(schema *arrow.Schema) []KeySet { return operator.NoKeys(schema) }

// KeyAwaiter is an exchange whose producer waits, up to a timeout, for its consumers' dynamic filters. See
// [operator.KeyAwaiter].
type KeyAwaiter = operator.KeyAwaiter

// KeyUnion is the union of the dynamic filters of a fragment's consumers. See [operator.KeyUnion].
type KeyUnion = operator.KeyUnion

// NewKeyUnion returns an empty union for a fragment with the given output schema. Close it after the fragment, to
// release its memory.
func NewKeyUnion(schema *arrow.Schema, budget *Budget) *KeyUnion {
	return operator.NewKeyUnion(schema, budget)
}

// Profile measures the operators of one Build when Env has one. See [operator.Profile].
type Profile = operator.Profile

// NewProfile returns a profile for one Build. Without timing it only counts, which is nearly free. With timing, each
// operator is locked to its OS thread during Next.
func NewProfile(timing bool) *Profile { return operator.NewProfile(timing) }

// ScanReporter is a scan operator that reports how much of the tablet it read. See [operator.ScanReporter].
type ScanReporter = operator.ScanReporter

// Guard runs f and converts a panic or memory fault to an internal error (XX000). The
// message includes doing and the operator that panicked.
func Guard(doing string, f func() error) (err error) { return execerr.Guard(doing, f) }

// Budget bounds the memory that operators hold. See [mem.Budget].
type Budget = mem.Budget

// NewBudget returns a budget of limit bytes below parent, which may be nil. A
// limit of 0 or less leaves the bounding to the ancestors. The name appears in
// errors, for instance "query" or "node".
func NewBudget(name string, limit int64, parent *Budget) *Budget {
	return mem.NewBudget(name, limit, parent)
}

// Account tracks one operator's reservations, so that they can be released together. See [mem.Account].
type Account = mem.Account

// VariableBytes bounds the size of the variable-length values in the selected rows
// of a batch. Constants and dictionary entries count once for each row.
func VariableBytes(b *columnar.Batch) int { return vec.VariableBytes(b) }

// CanCast reports whether values of one public type convert to another:
// implicitly, as in expressions, or also by an explicit CAST.
func CanCast(from, to arrow.DataType, explicit bool) bool { return casts.CanCast(from, to, explicit) }

// CanAssign reports whether a value converts when it is stored into a column of
// the other type: as CanCast, and between all numbers, from timestamps to
// their parts, and to text.
//
// Deprecated: Skein does not use CanAssign to check assignments. Use [CanCast].
func CanAssign(from, to arrow.DataType) bool { return casts.CanAssign(from, to) }

// FormatValue prints one non-null value as CAST(value AS TEXT) does; false for
// types without a text form.
func FormatValue(dst []byte, v *columnar.Vector, row int) ([]byte, bool) {
	return casts.FormatValue(dst, v, row)
}

// ExtractFunction names the registry function for EXTRACT(field FROM ...): the
// whole fields are BIGINT, second, millisecond and epoch are DECIMAL(18,6).
func ExtractFunction(field string) (string, error) { return timefn.ExtractFunction(field) }

// Volatility says when a function may be evaluated ahead of execution. See
// [scalar.Volatility].
type Volatility = scalar.Volatility

// Immutable functions always give the same result for the same arguments and
// are folded over constants; Stable ones give the same result within one
// statement; Volatile ones are evaluated for every row, see planner.Volatile.
const (
	Immutable = scalar.Immutable
	Stable    = scalar.Stable
	Volatile  = scalar.Volatile
)

// Signature is one function or operator resolved for the types of its arguments. See
// [scalar.Signature].
type Signature = scalar.Signature

// FunctionDoc is one line of the function reference. See [scalar.FunctionDoc].
type FunctionDoc = scalar.FunctionDoc

// ScalarNames lists the canonical names and the aliases, sorted.
func ScalarNames() []string { return scalar.Names() }

// FunctionDocs describes every function, sorted by name, operators first.
func FunctionDocs() []FunctionDoc { return scalar.FunctionDocs() }

// ResolveScalar finds the overload of a function or operator for arguments of
// the given public types; catalog.Null stands for an untyped NULL or string
// literal and matches anything. As in PostgreSQL the overload with the most
// exact matches wins, then the one with the cheapest implicit casts.
//
// It fails with SQLSTATE 42883 when nothing fits (a similar name is hinted),
// with 42725 when untyped arguments leave the choice open, and with 0A000 or
// 22003 when the result type would be too wide.
func ResolveScalar(name string, args []arrow.DataType) (Signature, error) {
	return scalar.Resolve(name, args)
}

// CommonType is the type that values of all the given types convert to
// implicitly, as for the branches of CASE, VALUES rows or IN lists: untyped
// values take the others' type and are text among themselves. It fails with
// SQLSTATE 42804.
func CommonType(types ...arrow.DataType) (arrow.DataType, error) { return scalar.CommonType(types...) }

// CheckZone returns a time zone's name as it is spelled in the time zone
// database; offsets are returned as they are. An unknown one is 22023.
func CheckZone(name string) (string, error) { return casts.CheckZone(name) }

// ZoneOfOffset returns the name of the zone with a fixed offset, in seconds east of UTC.
func ZoneOfOffset(seconds int64) string { return casts.ZoneOfOffset(seconds) }

// Binder returns a function that replaces parameters by values, given by ordinal, and folds the resulting constants.
// Each value is cast to its parameter's type.
func Binder(values []*planner.Literal) planner.Binder { return eval.Binder(values) }

// Evaluator computes one expression over batches. See [eval.Evaluator].
type Evaluator = eval.Evaluator

// Compile prepares an expression over batches of the given schema, whose types
// may be public or physical. It fails for functions that the registry does not
// have and for parameters that have no value yet.
func Compile(e planner.Expr, input *arrow.Schema) (*Evaluator, error) { return eval.Compile(e, input) }

// EvalConst evaluates an expression without columns, such as a DEFAULT, and
// returns its value as a literal of the expression's type.
func EvalConst(e planner.Expr) (*planner.Literal, error) { return eval.Const(e) }

// Fold replaces constant subtrees of immutable functions by their values and
// simplifies what constants decide: AND and OR with a constant side, CASE
// branches, and comparisons of a cast column with a constant, which become
// comparisons of the column itself. A subtree whose evaluation fails stays as
// it is, so that its error is raised only if a row reaches it at run time.
// The type of the result is that of e.
func Fold(e planner.Expr) (planner.Expr, error) { return eval.Fold(e) }

// ConstVector returns a literal as a constant vector of n rows, in the physical
// type of the literal's type. It fails when the value is not of that type.
func ConstVector(l *planner.Literal, n int) (*columnar.Vector, error) { return eval.ConstVector(l, n) }

// LiteralAt returns one value of a vector as a literal of its public type. The
// literal owns its memory. It fails for list and struct values.
func LiteralAt(v *columnar.Vector, row int) (*planner.Literal, error) { return eval.LiteralAt(v, row) }

// Cursor is the consuming end of an exchange whose producer sends sorted rows in pages. See [sorting.Cursor].
type Cursor = sorting.Cursor

// RefillError reports a producer that violated the top-k protocol. See [sorting.RefillError].
type RefillError = sorting.RefillError

// Portions is the producing end of a distributed top-k. See [sorting.Portions].
type Portions = sorting.Portions

// NewPortions pages the rows of input, which top has sorted. The caller closes the Portions, and then input.
func NewPortions(input Operator, top *planner.TopK, budget *Budget) (*Portions, error) {
	return sorting.NewPortions(input, top, budget)
}

// Fanout delivers one operator's rows to several consumers through bounded queues: it is
// the producing end of a repartition or broadcast exchange. See [exchange.Fanout].
type Fanout = exchange.Fanout

// Partitioning describes how rows are partitioned. By default a hash of the key columns decides, so all producers send
// equal keys to the same partition. See [exchange.Partitioning].
type Partitioning = exchange.Partitioning

// NewPartitioner splits input into one output per partition. Backpressure begins when a consumer has queue unread
// batches. ctx governs the goroutines that run input. Queued and partly filled batches are charged to env's budget, and
// batches that overflow a queue go to env's spill space.
func NewPartitioner(ctx context.Context, input Operator, by Partitioning, queue int, env *Env) (*Fanout, error) {
	return exchange.NewPartitioner(ctx, input, by, queue, env)
}

// NewTee sends all rows of input to each of consumers outputs. The other
// arguments are those of NewPartitioner.
func NewTee(ctx context.Context, input Operator, consumers, queue int, env *Env) (*Fanout, error) {
	return exchange.NewTee(ctx, input, consumers, queue, env)
}

// Spool delivers all rows of one operator to each of several consumers, which read at
// their own pace: it is the producing end of a shared exchange. See [exchange.Spool].
type Spool = exchange.Spool

// NewSpool takes ownership of input, and delivers its rows to consumers outputs. The input runs under ctx, whichever
// consumer pulls it. Buffered rows are charged to env's budget, and may spill.
func NewSpool(ctx context.Context, input Operator, consumers int, env *Env) (*Spool, error) {
	return exchange.NewSpool(ctx, input, consumers, env)
}
