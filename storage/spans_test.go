package storage

import (
	"reflect"
	"testing"

	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

var spanCommands = []Command{
	command.Cut{DropUpTo: 5, Add: true},
	command.Claim{ClaimID: command.ClaimID{Number: 1, Token: 1 << 63}, First: 3, End: 9, Object: "c/1/2/1-0", Size: 77, Items: 2},
	command.StageItem{ClaimID: command.ClaimID{Number: 1, Token: 2}, Item: 1, Part: 3, Data: []byte("part"), Returns: true},
	command.Offer{ClaimID: command.ClaimID{Number: 1, Token: 2}, Parts: 4, Verifier: 3, Horizon: 99},
	command.Install{ClaimID: command.ClaimID{Number: 1, Token: 2}},
	command.Abandon{ClaimID: command.ClaimID{Number: 1, Token: 2}, Reason: "why"},
}

func TestSpanCommandsAreEncoded(t *testing.T) {
	for _, c := range spanCommands {
		entry, err := command.Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := command.Decode(entry); err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("%+v is decoded as %+v: %v", c, got, err)
		}
	}
}

// FuzzSpanRecords gives each decoder a body with a valid checksum. A state that is accepted must survive its own encoding.
func FuzzSpanRecords(f *testing.F) {
	body := func(record []byte) []byte { return record[:len(record)-4] }
	open := &claim{Claim: spanCommands[1].(command.Claim), parts: []uint32{1, 2}, offer: new(spanCommands[3].(command.Offer))}
	entry := manifest.NewEntry(4, &segment.Meta{Rows: 5}, 7, []manifest.CommitRun{{TS: 1}})
	f.Add(body((&spanState{cuts: []uint64{4, 9}, claims: 1, open: open}).encode()))
	f.Add(body(open.encode()))
	f.Add(body(coldSpan{1, 5, 2, Object{Name: "o", Size: 9}}.encode()))
	f.Add(body(manifest.EncodeLayout([]*manifest.Entry{entry}, func(id uint64) uint64 { return id })))
	for _, c := range spanCommands {
		encoded, _ := command.Encode(c)
		f.Add(body(encoded))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		record := manifest.AppendChecksum(append([]byte(nil), data...))
		_, _ = command.Decode(record)
		_, _ = manifest.DecodeLayout(record)
		_, _ = new(spanState).loadCold(nil, record), new(localState).loadInstalled(nil, record)
		var first, second spanState
		if first.load(nil, record) == nil && (second.load(nil, first.encode()) != nil || !reflect.DeepEqual(first, second)) {
			t.Errorf("%+v becomes %+v", first, second)
		}
	})
}
