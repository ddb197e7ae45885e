// Package spill writes rows that do not fit in memory to temporary files.
//
// A File is read once, in order. Partitions divides rows among files by key. A Log can
// be read repeatedly. All files count against a mem.SpillSpace and do not outlive the
// process.
package spill
