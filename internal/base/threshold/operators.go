package threshold

// Batches.
var (
	// BatchRows is the most rows that an operator emits at a time. It is at most columnar.BatchRows.
	BatchRows = Size{4096, 3}
	// BatchBytes is the most variable-length bytes in a batch of several rows. It is at most vec.BatchBytes.
	BatchBytes = Size{1 << 20, 256}
	// CompactedRows is the size to which small batches are coalesced. A batch of half that size passes unchanged.
	CompactedRows = Size{2048, 4}
	// ReorderBytes is how much one part of an ordered stream may buffer while earlier rows are still to come.
	ReorderBytes = Size{32 << 20, 2048}
	// DictionaryEntries is the most entries of a dictionary that a row store or a grouper keeps as codes.
	DictionaryEntries = Size{1 << 10, 4}
	// PoolEntries is the most entries of a stored column's own dictionary. It is at least DictionaryEntries.
	PoolEntries = Size{1 << 12, 6}
	// SortedDictionaryFactor multiplies both for the rows of a large sort or a window.
	SortedDictionaryFactor = Size{8, 2}
	// PoolBytes is the most bytes of either dictionary.
	PoolBytes = Size{256 << 10, 32}
)

// Hash tables.
var (
	// TagBits is how many bits of two hashes must agree before a grouper compares stored key columns. Large tables have false matches.
	TagBits = Size{32, 0}
	// MinSlots is the size of the smallest hash table. It is a power of two, and at least one bucket.
	MinSlots = Size{64, 8}
	// CachedTableBytes is the size above which a probe prefetches its slots.
	CachedTableBytes = Size{512 << 10, 0}
	// CachedTextBytes is the size above which a comparison prefetches stored strings.
	CachedTextBytes = Size{256 << 10, 0}
	// ColumnTableGroups is how many packed keys make a grouper compare its stored columns instead.
	ColumnTableGroups = Size{1 << 17, 1}
	// DenseSpan is the range of integer keys that always gets an array instead of a hash table.
	DenseSpan = Size{1 << 12, 2}
	// DenseSpanPerGroup is how much each group adds to that range.
	DenseSpanPerGroup = Size{16, 2}
	// DenseSpanForRows is the range that many rows justify, even if they have few groups.
	DenseSpanForRows = Size{1 << 20, 0}
	// PagedGroups is how many groups with distant keys are worth a paged array.
	PagedGroups = Size{1 << 10, 2}
	// KeyRunRows is the shortest batch in which a grouper looks for repeated keys. It is at least 1.
	KeyRunRows = Size{128, 2}
	// ComparedDictionaryBytes is the size, for each row of a batch, up to which a dictionary is recognized by its content.
	ComparedDictionaryBytes = Size{64, 1}
	// CellWarmUpRows is how many rows a grouper sees before it tries its cache of cells.
	CellWarmUpRows = Size{1 << 10, 2}
	// CellTrialRows is after how many rows that cache is kept or suspended.
	CellTrialRows = Size{1 << 16, 16}
	// CellLayoutRows is the fixed cost of laying out the cells, in rows.
	CellLayoutRows = Size{1 << 8, 0}
	// CellRestRows is the longest suspension of the cache of cells, in rows.
	CellRestRows = Size{1 << 18, 64}
	// Cells is the most cells.
	Cells = Size{1 << 19, 256}
	// CellRange is the range of integers below which their offsets are their codes. Others are listed.
	CellRange = Size{1 << 13, 4}
)

// Aggregates.
var (
	// FlushGroups is how many groups a partial aggregate holds before it emits those of clustered input.
	FlushGroups = Size{1 << 14, 3}
	// RecentGroups is how many of the newest groups the rows of clustered input fall into.
	RecentGroups = Size{1 << 13, 3}
	// BypassGroups is how many groups a partial aggregate holds before it may emit a state per row.
	BypassGroups = Size{1 << 16, 2}
	// BypassSampleRows is how many rows that decision is made on.
	BypassSampleRows = Size{1 << 13, 2}
	// SentSampleRows is BypassSampleRows for states that go to another fragment.
	SentSampleRows = Size{1 << 11, 2}
	// SummedRowsPerGroup is how many rows a batch must have for each group, to be summed in 64 bits first.
	SummedRowsPerGroup = Size{16, 1}
	// PartitionTrialRows is how many rows each input of a sharded aggregate keeps by partition, even if their keys repeat.
	PartitionTrialRows = Size{1 << 16, 24}
	// PartitionedRowsPerKey is the mean number of rows per key up to which it keeps more.
	PartitionedRowsPerKey = Size{8, 1}
	// PartitionBlockRows is the most rows in one block of them.
	PartitionBlockRows = Size{1 << 18, 8}
	// PartitionTaskRows is how many rows of small partitions are grouped together.
	PartitionTaskRows = Size{1 << 14, 2}
	// SpilledBlockBytes is the least memory for a block of those rows with which they are spilled by partition.
	SpilledBlockBytes = Size{1 << 20, 1 << 10}
	// SieveCounters is the most counters that bound the sizes of a partition's groups. It is a power of two.
	SieveCounters = Size{1 << 22, 64}
	// GrainRows is the shortest batch from which to judge whether integer keys come in runs.
	GrainRows = Size{1 << 10, 2}
	// ListChunkWords is the longest chunk in a group's list of values. It is below 512.
	ListChunkWords = Size{511, 5}
	// CopiedListWords is the longest list that a quantile copies whole.
	CopiedListWords = Size{256, 4}
	// DistinctWords is how many values count(DISTINCT) lists before it first removes duplicates.
	DistinctWords = Size{1 << 15, 16}
	// NumberedValues is how many texts or UUIDs it numbers before it may list them directly.
	NumberedValues = Size{1 << 12, 3}
	// SpareDistinctWords is up to how many values it lets its lists grow far beyond the distinct ones.
	SpareDistinctWords = Size{1 << 22, 0}
	// DistinctPieceWords is the size of the pieces of a long list, in which it looks for duplicates.
	DistinctPieceWords = Size{1 << 14, 6}
	// CountedValues is how many distinct values entropy counts in a hash table, even if few of them repeat.
	CountedValues = Size{1 << 16, 4}
	// CollectedRows is the most rows that the groups in one batch of a holistic aggregate have together.
	CollectedRows = Size{1 << 16, 4}
	// TopGarbageBytes is the size up to which min(x, n) leaves replaced rows in its memory.
	TopGarbageBytes = Size{1 << 17, 0}
)

// Joins.
var (
	// JoinArraySpan is the range of keys per build row below which the index is an array.
	JoinArraySpan = Size{4, 1}
	// JoinCachedArraySpan is the range up to which an array may have more gaps, because it fits the cache.
	JoinCachedArraySpan = Size{1 << 18, 0}
	// JoinBitmapSpan is the range of keys per build row below which the index is a ranked bitmap.
	JoinBitmapSpan = Size{128, 2}
	// JoinCachedBitmapSpan is JoinCachedArraySpan for that bitmap.
	JoinCachedBitmapSpan = Size{1 << 19, 0}
	// JoinSizingRows is after how many build rows a hash table of mostly unique keys is sized for all rows.
	JoinSizingRows = Size{1 << 14, 1}
	// JoinSlotBits is how many bits a packed key and its row may have together, and how many of a hash make its tag.
	JoinSlotBits = Size{64, 10}
	// ParallelBuildRows is how many build rows all cores index together, or emit together.
	ParallelBuildRows = Size{1 << 15, 2}
	// SmallProbeRows is the size below which a join gathers its probe batches into larger ones.
	SmallProbeRows = Size{384, 2}
	// IndexedCandidates is how many candidates per probe row are worth a range index, or an index of rows with NULL keys.
	IndexedCandidates = Size{16, 1}
	// NullIndexesPerRow bounds the entries of the latter indexes. Beyond it, all rows of a group are candidates.
	NullIndexesPerRow = Size{64, 2}
	// FirstCandidates is how many candidates a probe row that needs one match is paired with at first.
	FirstCandidates = Size{8, 1}
	// LoopBlocks is how many blocks of build rows a nested loop tries for one batch of output.
	LoopBlocks = Size{64, 2}
)

// Runtime filters.
var (
	// FilterKeys is the most build rows that get a filter.
	FilterKeys = Size{1 << 23, 64}
	// ExactFilterSpan is the range of keys that always gets a bitmap instead of a Bloom filter.
	ExactFilterSpan = Size{1 << 20, 2}
	// CachedFilterSpan is the range up to which a sparse bitmap is accepted, because it fits the cache.
	CachedFilterSpan = Size{1<<23 - 64, 0}
	// LargestFilterSpan is the range up to which a dense bitmap is accepted.
	LargestFilterSpan = Size{1 << 27, 3}
	// HashedFilterKeys is FilterKeys for keys that are not integers.
	HashedFilterKeys = Size{1 << 16, 32}
	// SoughtKeys is the most such keys that a scan compares with the zone maps of its blocks.
	SoughtKeys = Size{256, 8}
	// FilterWindowSpan is the range of a batch's keys, per row, up to which a bitmap of that range stands in for a Bloom filter.
	FilterWindowSpan = Size{64, 1 << 10}
	// FilterOrderBatches is on how many batches each order of a condition and the runtime filters above it is timed.
	FilterOrderBatches = Size{5, 1}
	// BloomBitsPerKey is the least size of a Bloom filter.
	BloomBitsPerKey = Size{16, 2}
	// SentKeyWords is the largest bitmap or list of keys that a worker sends. A larger one becomes a Bloom filter.
	SentKeyWords = Size{1 << 20, 8}
	// OfferedKeyBytes is the size from which a set of keys is offered by its digest before it is sent.
	OfferedKeyBytes = Size{32 << 10, 0}
	// TicketKeyBytes is the size up to which a consumer's keys go with its ticket, and need no call of their own.
	TicketKeyBytes = Size{32 << 10, 32}
	// FilterTrialRows is after how many rows filters are reordered, and dropped if they remove few.
	FilterTrialRows = Size{1 << 15, 4}
)

// Sorts and top-k.
var (
	// RadixRows is how many rows are sorted by radix instead of by insertion.
	RadixRows = Size{32, 2}
	// RadixWords is how many words of the keys are sorted by radix before whole keys are compared.
	RadixWords = Size{6, 2}
	// CachedSortRows is the most rows that are sorted from the least significant digit on. More are first divided by the highest.
	CachedSortRows = Size{1 << 16, 8}
	// SortBlockRows is how many rows of a sort's input are stored and divided into buckets together.
	SortBlockRows = Size{1 << 15, 8}
	// SortBucketRows is how many rows a bucket should have, so that it is sorted in the cache.
	SortBucketRows = Size{1 << 14, 3}
	// SortBucketBudget is the least memory budget with which a sort divides its rows into buckets.
	SortBucketBudget = Size{64 << 20, 0}
	// SortSpanRows is the fewest rows that must lie together on average, for a sort to read its input in another order.
	SortSpanRows = Size{1 << 10, 1}
	// SortListedValues is the most sampled strings of a key that are numbered, so that later keys can choose the bucket too.
	SortListedValues = Size{64, 3}
	// SortAheadBatches is how many batches of a sorted bucket are gathered before they are asked for.
	SortAheadBatches = Size{8, 2}
	// SelectionRows is the most rows that a quantile sorts to find one rank. It is at least 4.
	SelectionRows = Size{8 << 10, 4}
	// MergeFanIn is the most spilled runs in one merge. It is at least 4.
	MergeFanIn = Size{64, 4}
	// FetchedRows is the largest k for which a top-k over a table reads its other columns afterwards.
	FetchedRows = Size{1 << 15, 10}
	// TopKSortRows is the k from which a top-k is a full sort.
	TopKSortRows = Size{1 << 30, 8}
	// TopKSampledRows is the k from which a top-k drops candidates by a sample of their keys.
	TopKSampledRows = Size{2000, 4}
	// TopKBatchSurplus is the multiple of k above which only a batch's own best rows are copied.
	TopKBatchSurplus = Size{4, 1}
	// TopKSurplusRows is the fewest candidates beyond k that are worth a sort.
	TopKSurplusRows = Size{8, 1}
	// TopKBoundBytes is where the bound of a page of a distributed top-k is cut short.
	TopKBoundBytes = Size{1 << 10, 9}
)

// Windows.
var (
	// WindowReachRows is the longest ROWS frame for which partitions are divided into batches.
	WindowReachRows = Size{1 << 12, 2}
	// WindowSpareBytes is the most memory that an emptied store keeps for the next rows.
	WindowSpareBytes = Size{1 << 20, 0}
	// ShortFrameRows is the longest frame whose floats are summed in row order, and not from suffix sums.
	ShortFrameRows = Size{16, 1}
	// SegmentTreeBits is the binary logarithm of the children of a segment tree's node.
	SegmentTreeBits = Size{4, 1}
	// SegmentTreeGroups is the most nodes or frames that are computed together.
	SegmentTreeGroups = Size{256, 2}
	// TopNRanks is the highest rank for which the rows of a partition are filtered before the sort.
	TopNRanks = Size{1 << 10, 3}
	// TopNScoreWords is how many words of scores that filter holds before it emits and starts afresh.
	TopNScoreWords = Size{1 << 23, 16}
	// TopNPartitions is from how many partitions that filter costs more than the sort, unless it drops many rows.
	TopNPartitions = Size{1 << 17, 5}
	// TopNCompactBytes is the least size at which that filter drops outranked candidates.
	TopNCompactBytes = Size{1 << 20, 0}
)

// Expressions.
var (
	// LinearListValues is the longest IN list that is searched value by value.
	LinearListValues = Size{8, 1}
	// ListTableSpan is the range of integers per value of an IN list below which the list becomes a table.
	ListTableSpan = Size{64, 2}
	// FailureProbeRows is how many rows of a failed batch are tried together before each is tried alone.
	FailureProbeRows = Size{16, 2}
	// CachedDayRows is the shortest batch for which calendar fields are cached by day.
	CachedDayRows = Size{256, 1}
	// PeriodRows is how many timestamps are tested together for lying in one day or bucket.
	PeriodRows = Size{512, 2}
	// MemoRows is the shortest batch for which a function is computed once per value, or a CASE returns a dictionary.
	MemoRows = Size{64, 1}
	// MemoValues is the most fixed-width arguments, and the most text results, that a call remembers.
	MemoValues = Size{4000, 5}
	// MemoEntries is the largest dictionary for whose entries a call remembers its results.
	MemoEntries = Size{1 << 15, 8}
	// MaskedRows is the shortest batch whose comparisons are combined as bitmaps.
	MaskedRows = Size{64, 1}
	// SharedPaths is the fewest jsonpaths into one column that share a parse, and do not each search the document.
	SharedPaths = Size{3, 2}
	// UnshapedDocuments is how many JSON documents are parsed before the shape of one is learned.
	UnshapedDocuments = Size{32, 0}
	// ShapeRestDocuments is how many JSON documents are parsed in full after too few have matched a shape.
	ShapeRestDocuments = Size{1 << 13, 2}
	// QuickRegexSearches is the number of uses after which a pattern gets its faster matchers.
	QuickRegexSearches = Size{8, 1}
)

// Exchanges and stored rows.
var (
	// RoutedRows is how many rows of a partition are gathered before they are sent.
	RoutedRows = Size{8192, 4}
	// FewPartitions is up to how many partitions a batch is read once for each, and not sorted by counting.
	FewPartitions = Size{6, 2}
	// RunSampleRows is how many rows of a batch tell whether its keys come in runs.
	RunSampleRows = Size{64, 2}
	// LongRunRows is how many rows with one key are copied in one piece.
	LongRunRows = Size{32, 2}
	// QueuedBatches is how many batches may wait for each consumer of a fragment.
	QueuedBatches = Size{8, 1}
	// ResultMessageBytes is the size up to which the batches of a large result share a message. Go clients clear
	// a buffer of 1 MiB for each message above 32 KiB.
	ResultMessageBytes = Size{1<<20 - 8<<10, 512}
	// JoinedAfterRows is how many rows of a result are sent before its batches share messages.
	JoinedAfterRows = Size{1 << 13, 2}
	// RowLogBytes is how much of a shared result, or of a recursion's round, stays in memory if it can spill.
	RowLogBytes = Size{64 << 20, 1 << 10}
	// SpilledRows is how many rows of a spilled partition are gathered before they are written.
	SpilledRows = Size{1024, 2}
)

// Writes.
var (
	// CollectedRowIDs is how many successive row ids of one block go into a bitmap before they join their set.
	CollectedRowIDs = Size{128, 2}
	// DenseDeleteRows is from how many rows of one segment a commit checks and deletes them as a bitmap.
	DenseDeleteRows = Size{1024, 2}
	// CoalescedDeletes is from how many expired delete timestamps in one segment compaction forgets them.
	CoalescedDeletes = Size{1024, 1}
	// SortedMemberRows is how many rows a merge puts into one segment of a sorted run.
	SortedMemberRows = Size{1 << 17, 8}
	// HashRunRows is from how many rows a tablet adds a run to its key index, or checks staged keys ahead of their commit.
	HashRunRows = Size{1 << 15, 4}
	// HashRunPartPages is how many pages of such a run are stored as one value.
	HashRunPartPages = Size{1 << 12, 2}
	// SpilledKeyMatches is from how many existing keys of a staged segment their list waits for the commit on disk.
	SpilledKeyMatches = Size{1 << 10, 3}
	// KeysBySegment is from how many keys a tablet searches them segment by segment, and not key by key.
	KeysBySegment = Size{16, 2}
	// SpooledRows is from how many changed rows of a table in one transaction a mirror collects them in a temporary table.
	SpooledRows = Size{48 << 10, 1}
	// UncachedSourceBytes is the size from which the scan of a write's source adds nothing to the cache.
	UncachedSourceBytes = Size{32 << 20, 0}
)

// Scans and the coordinator.
var (
	// RowsPerKeyLookup is how many rows a tablet must have per sought key, for lookups to replace a scan.
	RowsPerKeyLookup = Size{64, 0}
	// RowsPerRunProbe is RowsPerKeyLookup for keys that are searched together, in the runs of a unique key.
	RowsPerRunProbe = Size{16, 0}
	// SingleRowMatches is up to how many matches of an index in a segment are read one by one, and not in blocks.
	SingleRowMatches = Size{16, 1}
	// ScatteredBlocks is the most blocks of a query whose batches a worker gathers into one message.
	ScatteredBlocks = Size{8, 1}
	// StealAfterMillis is how long a scan must have run before replicas take rows from each other.
	StealAfterMillis = Size{15, 0}
	// StolenRows is the fewest rows of a segment that another replica may take.
	StolenRows = Size{1 << 14, 1}
	// BriefRows is the most estimated rows of a fragment that the gateway treats as brief.
	BriefRows = Size{1000, 1}
	// FileRangeBytes is the least size of the ranges into which a CSV or JSON file is divided among workers.
	FileRangeBytes = Size{512 << 10, 8}
	// RidingBytes is the largest start request that is embedded in a ticket. It is well below a ticket's limit.
	RidingBytes = Size{32 << 10, 0}
)

// The query cache.
var (
	// ReusedScanRows is the fewest rows of a scan that uses the query cache.
	ReusedScanRows = Size{1 << 18, 1}
	// ReusedSegmentRows is the fewest rows to read of a segment whose states are cached.
	ReusedSegmentRows = Size{1 << 11, 1}
	// ReusedSegmentGroups is the most states that are cached for one segment.
	ReusedSegmentGroups = Size{1 << 16, 40}
	// SettledSegmentRows is from how many rows a segment is expected to outlast an ingest's next merges.
	SettledSegmentRows = Size{1 << 16, 16}
	// MergedStates is how many entries are merged into one of the next level, on average.
	MergedStates = Size{8, 2}
	// ScannedPerReusedState is how many rows each cached state of a scan must stand for.
	ScannedPerReusedState = Size{4, 0}
	// ScannedPerDigestedRow is how many rows a scan must have for each row of a build side that becomes part of its keys.
	ScannedPerDigestedRow = Size{16, 0}
	// ScannedPerHashedRow is the same for a build side whose content, and not only its size, decides whether a query repeats.
	ScannedPerHashedRow = Size{256, 1}
)
