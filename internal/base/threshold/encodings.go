package threshold

// Encodings of stored values. With the smallest thresholds, a hash of the sizes also replaces each comparison of two encodings.
var (
	// CascadedValues is the fewest numbers for which runs, differences, a dictionary and the like are tried. It is at least 2.
	CascadedValues = Size{64, 2}
	// ResidentBytes is the least size of the rows of a temporary table's segment that stays in memory.
	ResidentBytes = Size{256 << 10, 1}
	// PlainEntries is the most entries of a dictionary that the rows of a temporary table keep. It is at most 32,768.
	PlainEntries = Size{1 << 14, 4}
	// PlainEntryBytes is the most bytes of such a dictionary.
	PlainEntryBytes = Size{512 << 10, 32}
	// PartBufferBytes is the least write memory for each buffer of a temporary table's rows. With less, parts share buffers.
	PartBufferBytes = Size{8 << 20, 1}
	// ShreddedRows is the fewest jsonb documents of a segment that are stored by their paths.
	ShreddedRows = Size{32, 1}
	// FrequentKeyCount is the fewest occurrences in a sample of documents that give a key its own columns.
	FrequentKeyCount = Size{4, 2}
	// DecimalRows is the fewest doubles that repay the search for a decimal scale.
	DecimalRows = Size{256, 2}
	// CompressedBytes is the least text of a block for which zstd is tried.
	CompressedBytes = Size{1 << 10, 1}
	// SymbolTableBytes is the least text of a chunk that repays the training of a symbol table.
	SymbolTableBytes = Size{1 << 20, 1}
	// SymbolEntriesBytes is SymbolTableBytes for the entries of a dictionary, all of which each read decodes.
	SymbolEntriesBytes = Size{256 << 10, 1}
)
