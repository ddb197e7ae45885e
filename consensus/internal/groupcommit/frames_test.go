package groupcommit

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
)

// fileOf returns a WAL with one frame for each list of records, and the offsets at which the frames' records end.
func fileOf(epoch uint64, frames ...[]string) (file []byte, ends []int) {
	file = encodeHeader(epoch)
	for _, records := range frames {
		var frame []byte
		for _, record := range records {
			frame = appendRecord(frame, []byte(record))
		}
		ends = append(ends, len(file)+len(frame))
		file = append(file, finishFrame(epoch, frame)...)
	}
	return file, ends
}

func recordsOf(t *testing.T, file []byte) (texts []string) {
	t.Helper()
	_, records, err := decode(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, record := range records {
		texts = append(texts, string(record))
	}
	return texts
}

func TestTornFrameIsIgnored(t *testing.T) {
	frames := [][]string{{"one", "two"}, {"three"}, {"four", "five"}}
	file, ends := fileOf(7, frames...)
	old, _ := fileOf(9, slices.Repeat([][]string{{"AN OLD"}}, 8)...)
	for cut := range len(file) + 1 {
		var want []string
		for i, end := range ends {
			if end <= cut {
				want = append(want, frames[i]...)
			}
		}
		if got := recordsOf(t, file[:cut]); !slices.Equal(got, want) {
			t.Errorf("the first %d bytes have %q, want %q", cut, got, want)
		}
		if cut >= headerBytes {
			if got := recordsOf(t, append(file[:cut:cut], old[cut:]...)); !slices.Equal(got, want) {
				t.Errorf("the first %d bytes over an old file have %q, want %q", cut, got, want)
			}
		}
	}
}

func TestDamageBeforeTheLastFrameIsReported(t *testing.T) {
	file, ends := fileOf(7, []string{"seven b"}, []string{"last"})
	for at := range ends[0] {
		damaged := bytes.Clone(file)
		damaged[at] ^= 0x10
		if _, _, err := decode(damaged); !errors.Is(err, errDamaged) {
			t.Errorf("with a flipped bit in byte %d: %v", at, err)
		}
	}
}

// format1 is a WAL of format 1. Never change it.
const format1 = "010000007533706007000000000000003400000007948911070000000000000033020000002e060301060000000802100318090100000018000000000201090202034d84736b65696e2d64650704726f77737f0000000000"

func TestFormat1(t *testing.T) {
	want := []raftpb.Update{{
		ShardID: 6, ReplicaID: 3, State: raftpb.State{Term: 2, Vote: 3, Commit: 9},
		EntriesToSave: []raftpb.Entry{{Term: 2, Index: 9, Type: raftpb.EncodedEntry, Key: 77, ClientID: DeferredClient, Cmd: []byte("rows")}},
	}}
	record, err := encodeRecord(nil, 2, append(want, raftpb.Update{ShardID: 10}))
	if written, _ := fileOf(7, []string{string(record)}); err != nil || hex.EncodeToString(written) != format1 {
		t.Errorf("the file is %x: %v", written, err)
	}
	file, err := hex.DecodeString(format1)
	if err != nil {
		t.Fatal(err)
	}
	store, got, err := decodeRecord([]byte(recordsOf(t, file)[0]))
	if err != nil || store != 2 || !reflect.DeepEqual(got, want) {
		t.Errorf("store %d, %+v: %v", store, got, err)
	}
}

func FuzzDecode(f *testing.F) {
	file, _ := fileOf(7, []string{"one", "two"}, []string{"three"})
	f.Add(file, []byte("\x03one"))
	f.Fuzz(func(t *testing.T, file, frame []byte) {
		framed := append(encodeHeader(7), finishFrame(7, append(make([]byte, frameHead), frame...))...)
		for _, file := range [][]byte{file, framed} {
			_, records, _ := decode(file)
			if total := len(bytes.Join(records, nil)); total > len(file) {
				t.Errorf("%d bytes of records in a file of %d", total, len(file))
			}
		}
	})
}
