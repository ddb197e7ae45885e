package encoding

import "sync/atomic"

// readKind is an encoding that is chosen only where it pays, so that a test can miss it unawares.
type readKind uint

const (
	readSequence readKind = iota
	readFactor
	readDifferences
	readRuns
	readExceptions
	readDecimalCascade
	readHalves
	readNumberDictionary
	readCodeCascade
	readNullRuns
	readZstd
	readSymbols
	readHex
	readPrefixes
	readEntryBlocks
)

var readNames = [...]string{
	readSequence: "sequence", readFactor: "factor", readDifferences: "differences", readRuns: "runs", readExceptions: "exceptions",
	readDecimalCascade: "decimal_cascade", readHalves: "halves", readNumberDictionary: "number_dictionary",
	readCodeCascade: "code_cascade", readNullRuns: "null_runs", readZstd: "zstd", readSymbols: "symbols", readHex: "hexadecimal",
	readPrefixes: "prefixes", readEntryBlocks: "entry_blocks",
}

// kindsRead has a bit for each readKind that the process has decoded.
var kindsRead atomic.Uint32

func noteRead(kind readKind) {
	if kindsRead.Load()&(1<<kind) == 0 { // A write each time would move the cache line between cores.
		kindsRead.Or(1 << kind)
	}
}

// Reads says for the name of each such encoding whether the process has decoded it.
func Reads() map[string]bool {
	reads := make(map[string]bool, len(readNames))
	for kind, name := range readNames {
		reads[name] = kindsRead.Load()&(1<<kind) != 0
	}
	return reads
}

// Unread lists the names that Reads has as false.
func Unread() (names []string) {
	for name, read := range Reads() {
		if !read {
			names = append(names, name)
		}
	}
	return names
}

// ForgetReads resets Reads, for tests.
func ForgetReads() { kindsRead.Store(0) }
