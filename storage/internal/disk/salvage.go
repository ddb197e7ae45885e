package disk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// Remains describes the view that Inspection.Salvage has written.
type Remains struct {
	// Version is the last one of which the view has all keys, except in Gaps. So has any earlier version down to Floor.
	Version, Floor uint64
	// Unsynced is set if the versions after Floor were not synced, so that their values may be missing.
	Unsynced bool
	// AtCheckpoint is set if Version is the checkpoint's, and Older if it is known to be an earlier one.
	AtCheckpoint, Older bool
	Gaps                []KeyRange // in which keys may be missing or out of date
	Findings            []string   // sentences for the operator
}

// Salvage is Mirror for a damaged store. With latest, the view may go past the checkpoint. It uses up the Inspection.
func (c *Inspection) Salvage(ctx context.Context, target string, latest bool) (*Remains, error) {
	r := new(Remains)
	lacksTable := slices.ContainsFunc(c.tables, func(t *tableFile) bool { return !slices.Contains(c.files.Tables, t.name) })
	lostRecords := c.manifest.torn && (lacksTable || c.short)
	if c.manifest.tables == nil || lostRecords {
		if err := c.adoptTables(ctx); err != nil {
			return nil, err
		}
		r.Findings = append(r.Findings, fmt.Sprintf("MANIFEST is rebuilt from the %d SSTables in the folder.", len(c.tables)))
	}
	for _, t := range c.tables {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if t.whole {
			continue
		}
		gaps, err := c.rewriteTable(t, target)
		if err != nil {
			return nil, err
		}
		r.Gaps = append(r.Gaps, gaps...)
	}
	c.tables = slices.DeleteFunc(c.tables, func(t *tableFile) bool { return t.version == 0 })
	if c.checkpoint == nil {
		c.logs, c.reach = map[string]int64{}, c.flushed()
		c.followMemLogs()
		r.Findings = append(r.Findings, "Without SYNCED, the store keeps the writes that its files hold without a gap.")
	} else {
		c.verifyMemLogs()
	}
	r.Version, r.Floor = min(c.reach, c.Version()), c.flushed()
	r.AtCheckpoint, r.Older = c.checkpoint != nil && !c.short, c.short
	if latest && r.AtCheckpoint && c.checkpoint.Running {
		c.reach, c.pastCheckpoint = max(c.reach, c.checkpoint.Version), true
		c.followMemLogs()
		r.Version, r.Floor, r.AtCheckpoint, r.Unsynced = c.reach, c.checkpoint.Version, false, true
	}
	r.Findings = append(c.describeDamage(), r.Findings...)
	return r, errors.Join(c.failure, c.Mirror(target))
}

func (c *Inspection) describeDamage() (sentences []string) {
	for _, err := range c.Damage {
		if file, ok := errors.AsType[*fileError](err); ok {
			sentences = append(sentences, fmt.Sprintf("The store's file %s is damaged: %v.", file.name, file.cause))
		}
	}
	slices.Sort(sentences)
	return slices.Compact(sentences)
}

// adoptTables takes the tables in the folder for those of the manifest. They all go to level 0, where they may overlap.
// It fails if a crash has left both inputs and outputs of a compaction, which share entries: an input could bring back
// keys whose deletions the compaction has dropped.
func (c *Inspection) adoptTables(ctx context.Context) error {
	c.tables = nil
	var hashes []uint64
	for _, name := range c.files.Tables {
		data, err := os.ReadFile(c.path(name))
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if unwritten := len(bytes.TrimLeft(data, "\x00")) == 0; unwritten && c.Interrupted() {
			continue
		}
		entries, _ := readBlocks(data)
		for _, e := range entries {
			hashes = append(hashes, xxhash.Sum64(e.key))
		}
		c.tables = append(c.tables, &tableFile{name: name})
	}
	slices.Sort(hashes)
	if all := len(hashes); len(slices.Compact(hashes)) < all && !c.synced().Closed {
		return damagedFile(c.dir, manifestName, errors.New("it cannot be rebuilt, because the node stopped during a compaction, so restore a backup"))
	}
	c.verifyTables()
	return nil
}

// rewriteTable writes the intact blocks of a damaged table into target, and returns the ranges of the others.
func (c *Inspection) rewriteTable(t *tableFile, target string) ([]KeyRange, error) {
	data, err := os.ReadFile(c.path(t.name))
	if err != nil && !isLost(err) {
		return nil, err
	}
	entries, gaps := readBlocks(data)
	if len(entries) == 0 {
		return []KeyRange{{}}, nil
	}
	builder := table.NewTableBuilder(table.Options{BlockSize: blockBytes, TableSize: uint64(len(data))})
	defer builder.Close()
	for _, e := range entries {
		var value y.ValueStruct
		value.Decode(e.value)
		builder.Add(e.key, value, 0)
		t.version = max(t.version, y.ParseTs(e.key))
	}
	// The tables of a level other than 0 do not overlap, so the neighbours bound a gap at either end.
	for _, other := range c.tables {
		if t.level == 0 || other.level != t.level || !other.whole {
			continue
		}
		before := bytes.Compare(other.smallest, y.ParseKey(entries[0].key)) < 0
		for i, gap := range gaps {
			if before && bytes.Compare(other.biggest, gap.First) > 0 {
				gaps[i].First = other.biggest
			} else if !before && (gap.Last == nil || bytes.Compare(other.smallest, gap.Last) < 0) {
				gaps[i].Last = other.smallest
			}
		}
	}
	return gaps, os.WriteFile(filepath.Join(target, t.name), builder.Finish(), 0o600)
}

// followMemLogs keeps the memtable logs that no checkpoint describes, as far as their versions are consecutive.
func (c *Inspection) followMemLogs() {
	for _, name := range c.files.MemLogs {
		end := c.scan(name, math.MaxUint64)
		if end.last <= c.reach {
			continue
		}
		// A compaction may have dropped the last versions before the first log, if they were deletions.
		mayFollow := c.checkpoint == nil && name == c.files.MemLogs[0]
		if end.first > c.reach+1 && !mayFollow {
			return
		}
		c.logs[name], c.reach = end.offset, end.last
	}
}
