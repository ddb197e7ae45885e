// Package disk works on the files in a store's directory, bypassing Badger. It locks
// the directory, writes the checkpoint, verifies the files and repairs them after a
// crash. It allocates the files that Badger maps, and gives I/O errors SQLSTATEs.
//
// Badger's compaction loses the keys of a table that it cannot create, so the creation of a
// table must wait for room instead of failing.
//
// The package parses Badger's log, table and manifest formats. Review it when upgrading
// Badger.
package disk
