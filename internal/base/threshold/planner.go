package threshold

// The usual values of the thresholds that the planner exports as constants.
const (
	UsualBroadcastBytes = 8 << 20
	UsualGatheredRows   = 1 << 16
	UsualAwaitingRows   = 1 << 17
	UsualFrequentRows   = 1 << 16
)

// The thresholds of the optimizer. At their smallest, a rule applies wherever it is legal.
var (
	// RewrittenRows is the fewest rows for which a rule that depends on estimates applies.
	// Below it, no rule saves a noticeable time.
	RewrittenRows = Size{1 << 16, 0}
	// Reduction is the factor by which a join must shrink its input to move below another one.
	// It is also the factor between what a CTE or a subplan reads and yields, to be copied or shared.
	Reduction = Size{2, 0}
	// EagerReduction is the factor by which joined rows must exceed their groups for eager aggregation.
	EagerReduction = Size{16, 0}
	// EagerTextReduction replaces it if the join adds text to the group keys, which is costly to copy and to compare.
	EagerTextReduction = Size{3, 0}
	// EagerGroups is the most groups that an eager aggregate may make to avoid a join with at most EagerSmallInput rows.
	EagerGroups     = Size{1 << 16, 1 << 16}
	EagerSmallInput = Size{1 << 14, 1 << 14}
	// ListedPairs and ListedGroups: with so many pairs of a group and a value, and so many groups, one worker
	// computes count(DISTINCT) in one operator.
	ListedPairs  = Size{1 << 16, 0}
	ListedGroups = Size{4, 0}
	// SurrogateReduction is the factor by which the rows of an aggregate must exceed those of a table
	// for that table's text keys to be numbered first.
	SurrogateReduction = Size{16, 0}
	// SortedTopValues is the least n for which min(x, n) may sort all rows.
	SortedTopValues = Size{32, 3}
	// OffsetSums is the fewest sums of one value plus constants that are derived from its plain sum.
	OffsetSums = Size{4, 1}
	// PivotEntries is the fewest combinations of values for which a PIVOT numbers them, and does not test each.
	PivotEntries = Size{16, 1}
	// PairsPerRow is how many pairs per input row the keys of a join may leave to its residual
	// before a rewrite of that residual pays.
	PairsPerRow = Size{16, 0}
	// SharedBytes is how much a subplan must read for sharing it to be worth an exchange.
	SharedBytes = Size{4 << 20, 0}
	// SearchedJoinInputs is the most inputs that an exhaustive search orders. There are up to 2^n
	// sets of n inputs, and 3^n/2 ways to make one of two others.
	SearchedJoinInputs = Size{10, 3}
	// CachedBuildRows is the most rows of a build side that cost no more than their bytes.
	CachedBuildRows = Size{1 << 14, 0}
	// BoundedScanRows is the least size of a table for which a scalar subquery runs first, so that its value skips rows.
	BoundedScanRows = Size{100_000, 0}
	// LimitedGroups is the largest limit, with its offset, that is passed to the grouping below it.
	LimitedGroups = Size{1 << 16, 1 << 6}
	// LimitReduction is the factor by which the rows or the groups must exceed such a limit.
	LimitReduction = Size{16, 0}
	// EarlyReduction is the factor by which joined rows must exceed those of an input for it to compute their expressions.
	EarlyReduction = Size{8, 0}
	// EarlyWork is the least work of such an expression, counted in additions.
	EarlyWork = Size{6, 1}
	// LateColumnBytes is the least width of a row's columns that are worth a second join to fetch them late.
	LateColumnBytes = Size{48, 0}
)

// The thresholds of distributed plans.
var (
	// BroadcastBytes, GatheredRows, AwaitingRows and FrequentRows are the defaults of planner.Options.
	BroadcastBytes = Size{UsualBroadcastBytes, 1}
	GatheredRows   = Size{UsualGatheredRows, 1}
	AwaitingRows   = Size{UsualAwaitingRows, 1}
	FrequentRows   = Size{UsualFrequentRows, 1}
	// AwaitedSelectivity is the factor by which a join must shrink its probe side for that side to wait for its keys.
	AwaitedSelectivity = Size{4, 0}
	// RepartitionedRows is the fewest rows of a side for which a repartition replaces its broadcast.
	RepartitionedRows = Size{1 << 14, 0}
	// UncachedRows is the size of a hash table from which a row costs more to insert than to send.
	UncachedRows = Size{1 << 17, 0}
	// PulledRows is the most rows that move to the coordinator for a join without keys, however
	// well they are compressed. No runtime filter can drop them on the way.
	PulledRows = Size{1 << 16, 0}
	// ShuffleBytes is the fixed cost of a shuffle, which sends many small messages. It makes a
	// broadcast cheaper for a small input.
	ShuffleBytes = Size{128 << 10, 0}
	// SpreadingValues is the fewest values per partition of a group key that is hashed alone.
	SpreadingValues = Size{1 << 10, 0}
	// KeyRuns is the fewest runs of neighbouring keys per partition that a repartition keeps together.
	KeyRuns = Size{1 << 8, 1}
	// SpreadRows is the fewest rows for which the workers share a DISTINCT aggregate, a quantile or a window that
	// would otherwise run in one process.
	SpreadRows = Size{1 << 17, 0}
	// GroupsPerWorker is the number of groups from which hashing them gives the workers even shares.
	GroupsPerWorker = Size{16, 16}
	// SampledKeys is the least size of the sample that divides the rows of all workers into ranges.
	SampledKeys = Size{1 << 11, 8}
	// QuantileRanges is the number of ranges whose rows are counted to find a quantile.
	QuantileRanges = Size{1 << 9, 4}
	// EdgeRows is the most rows that a window reads one by one from each end of another worker's range.
	EdgeRows = Size{1 << 12, 4}
	// RefilledRows is the largest k of a top-k with refill, whose coordinator keeps the candidates.
	// Above it, sorted streams are merged.
	RefilledRows = Size{1 << 20, 8}
	// UnaskedRows is the most rows in the first page of each producer, if a top-k has several.
	UnaskedRows = Size{1 << 20, 1}
	// CoalescedRows is the size of a table that one worker scans in about a millisecond.
	CoalescedRows = Size{1 << 17, 4}
	// PackedBranches and UnpackedFragments: a plan with at least so many branches of unions, and
	// with more fragments than that, is packed.
	PackedBranches    = Size{32, 3}
	UnpackedFragments = Size{512, 0}
	// PackedOperators is the size at which a packed fragment takes no further branch.
	PackedOperators = Size{512, 4}
	// ScannedRowsPerWorker is the fewest rows of a scan for which a further worker pays.
	ScannedRowsPerWorker = Size{1 << 17, 1}
	// PartitionRows is the fewest rows of a repartition for which a further worker pays.
	PartitionRows = Size{1 << 14, 1}
	// LocallyReadRows is the most rows of a table that each worker of a join reads from its own replica.
	LocallyReadRows = Size{1 << 18, 1 << 10}
	// RangedTabletRows is the fewest rows of a tablet that reports the key ranges of its columns.
	RangedTabletRows = Size{1 << 13, 0}
	// RangedRows is the fewest rows that a scan must yield to be partitioned by key ranges.
	RangedRows = Size{1 << 14, 0}
	// MisplacedShare is the factor by which one worker's rows must exceed all rows that lie outside their key range.
	MisplacedShare = Size{8, 0}
	// DenseKeys is the narrowest range of a group key that indexes the partial states directly.
	DenseKeys = Size{1 << 14, 0}
	// RelayedStreams is the fewest streams that sending an exchange through one fragment must save.
	RelayedStreams = Size{8, 1}
	// WriteExchanges bounds the exchanges between a query and the tablets that it writes.
	WriteExchanges = Size{1024, 1}
)

// ListedKeys is the most keys that an upsert looks up by lists of literals, and not by a join.
var ListedKeys = Size{128, 0}

// The thresholds of the bounds by which queries skip tablets.
var (
	// BoundedTablets is the fewest tablets of a table whose tablets get bounds.
	BoundedTablets = Size{8, 2}
	// BoundsPauseMillis is the pause between a worker's searches for such tablets.
	BoundsPauseMillis = Size{1000, 50}
)
