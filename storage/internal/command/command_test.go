package command

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/types/rowid"
	"skein/sqlstate"
)

func TestCommandRoundTrip(t *testing.T) {
	for _, c := range []Command{
		Stage{Txn: "a", Seq: 1, Part: 2, Parts: 3, Data: []byte("data")},
		Prepare{Txn: "b", Segments: 4, Primary: 5, Floor: 6},
		Commit{Txn: "c", Segments: 7, Timestamp: 1 << 60, Inline: []byte("inline")},
		Abort{Txn: "d"},
		Resolve{Txn: "e"},
		Stage{Txn: "f", Parts: 1, Data: []byte("x"), OnConflict: OnConflictReplace},
		StageDelete{Txn: "g", Seq: 3, Snapshot: 1 << 61, Rows: []uint64{5, 4, 1 << 63, 0}},
		StageDelete{Txn: "g", Seq: 4, Snapshot: 2, Set: []byte("set")},
		Truncate{Txn: "h", Timestamp: 9},
		Prepare{Txn: "i", Deletes: 2},
		Commit{Txn: "j", Timestamp: 1, OnConflict: OnConflictIgnore, Deletes: 8, InlineDelete: []uint64{1, 2}},
		Prepare{Txn: "k", Since: 1 << 62, Bounds: Bounds{Ordered: true}},
		Commit{Txn: "l", Timestamp: 2, Since: 1, Participants: []catalog.TabletID{100, 1 << 40}},
		InlinePrepare{Prepare{Txn: "t", Segments: 1, Deletes: 1, Primary: 2, Floor: 3, Epoch: 4, Since: 5, Bounds: Bounds{Session: 6}}, []byte("rows"), OnConflictIgnore, []uint64{7, 1 << 61}, 8},
		Abort{Txn: "m", Since: 3, Now: 4},
		Resolve{Txn: "n", Now: 5},
		Release{Txns: []string{"o", "p"}},
		Adopt{Txn: "q", Forgotten: 6, Finished: []FinishedTxn{{Txn: "r", Stamp: 7}}, Records: []CommitRecord{{Txn: "s", Participants: []catalog.TabletID{8}}}},
	} {
		b, err := Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(b)
		if err != nil || fmt.Sprint(got) != fmt.Sprint(c) {
			t.Errorf("%T: %+v, %v", c, got, err)
		}
		for i := range b {
			damaged := slices.Clone(b)
			damaged[i] ^= 4
			if _, err := Decode(damaged); err == nil {
				t.Errorf("%T: damage at byte %d is not noticed", c, i)
			}
			if _, err := Decode(b[:i]); err == nil {
				t.Errorf("%T: truncation to %d bytes is not noticed", c, i)
			}
		}
	}
	for _, bad := range []Command{
		Abort{}, Stage{Txn: "a", OnConflict: 3}, StageDelete{Txn: "a", Rows: make([]uint64, MaxDeleteRows+1)},
		StageDelete{Txn: "a", Rows: []uint64{1}, Set: []byte("set")}, StageDelete{Txn: "a", Set: make([]byte, rowid.MaxPieceBytes+1)},
		Release{Txns: make([]string, MaxRelease+1)},
	} {
		if _, err := Encode(bad); err == nil {
			t.Errorf("%T was encoded", bad)
		}
	}
}

// The entries are fixtures. Release 0.3 reads the first form, and only a set needs version 8.
func TestStageDeleteFormats(t *testing.T) {
	ids := []uint64{3, 4, 5, 6, 7, 1 << 16, rowid.Locked | 9}
	set := rowid.NewSet(ids)
	for _, form := range []struct {
		command StageDelete
		entry   string
	}{
		{StageDelete{Txn: "t", Seq: 1, Snapshot: 2, Rows: ids},
			"050600000000000000000174010000000200000000000000070602020202f2ff079280f8ffffffffff3fd4ec8e0f"},
		{StageDelete{Txn: "t", Seq: 1, Snapshot: 2, Set: slices.Collect(rowid.Pieces(&set))[0]},
			"08060000000000000000017401000000020000000000000000370200000000000000000000003b30010001000004" +
				"00010000000100030004000000000000203a300000010000000000000010000000090017e1aed6"},
	} {
		if got, err := Encode(form.command); err != nil || hex.EncodeToString(got) != form.entry {
			t.Errorf("the entry is %x: %v", got, err)
		}
		entry, _ := hex.DecodeString(form.entry)
		c, err := Decode(entry)
		d, _ := c.(StageDelete)
		rows, _ := rowid.Decode(d.Set)
		if rows.AddMany(d.Rows); err != nil || !rows.Equals(&set) {
			t.Errorf("%s has the rows %v: %v", form.entry, rows.ToArray(), err)
		}
	}
}

func TestResultRoundTrip(t *testing.T) {
	for _, r := range []Result{
		{Outcome: Committed, Timestamp: 1 << 50, Rows: 9, Inserted: 4, Replaced: 5, Ignored: 6, Deleted: 7},
		{Outcome: Aborted, Err: sqlstate.New(sqlstate.UniqueViolation, "m").WithDetail("d").WithHint("h")},
	} {
		got, err := DecodeResult(EncodeResult(r))
		if err != nil || fmt.Sprint(got) != fmt.Sprint(r) {
			t.Errorf("%+v, %v; want %+v", got, err, r)
		}
	}
}

func FuzzDecodeCommand(f *testing.F) {
	for _, c := range []Command{Stage{Txn: "a", Parts: 1, Data: []byte("x")}, Prepare{Txn: "b"}, Commit{Txn: "c"}, Abort{Txn: "d"}, StageDelete{Txn: "e", Rows: []uint64{3, 1}}, Truncate{Txn: "f"}} {
		b, err := Encode(c)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := Encode(c); err != nil || string(again) != string(b) {
			t.Fatalf("%+v encodes to other bytes: %v", c, err)
		}
	})
}
