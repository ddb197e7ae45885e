package parquetread

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/sqlstate"
)

func TestChecksumOfEveryChunk(t *testing.T) {
	for _, name := range []string{"codecs.v1.parquet", "codecs.v2.parquet", "nested.v2.parquet"} {
		f := open(t, fixture(name))
		for i, c := range f.groups[0].chunks {
			data := fixture(name)
			data[c.offset+c.size-1] ^= 1
			_, _, err := readTexts(t, data, 2)
			want := `x.parquet, row group 0, column "` + f.leaves[i].path + `": the checksum`
			if sqlstate.CodeOf(err) != sqlstate.DataCorrupted || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", name, err, want)
			}
		}
	}
}

func TestRandomDamage(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for _, name := range fixtureNames() {
		for range 150 {
			data := fixture(name)
			for range 1 + rng.IntN(3) {
				data[rng.IntN(len(data))] ^= 1 << rng.IntN(8)
			}
			readAnything(t, data)
		}
	}
}

func TestFilesThatAreNotReadable(t *testing.T) {
	good := fixture("half.default.parquet")
	for name, c := range map[string]struct {
		data string
		code sqlstate.Code
	}{
		"empty":       {"", sqlstate.DataCorrupted},
		"cut":         {string(good[:len(good)-9]), sqlstate.DataCorrupted},
		"long footer": {"PAR1....\xff\xff\xff\x7fPAR1", sqlstate.DataCorrupted},
		"huge list":   {"PAR1\x29\xfc\xff\xff\xff\xff\x07\x07\x00\x00\x00PAR1", sqlstate.DataCorrupted},
		"encrypted":   {"PARE....\x04\x00\x00\x00PARE", sqlstate.FeatureNotSupported},
	} {
		if _, _, err := readTexts(t, []byte(c.data), 1); sqlstate.CodeOf(err) != c.code || !strings.Contains(err.Error(), "x.parquet") {
			t.Errorf("%s: got %v, want %s", name, err, c.code)
		}
	}
}

func TestUnknownLogicalTypeIsIgnored(t *testing.T) {
	// Field 15 of the union LogicalType is FLOAT16. Field 9 is reserved.
	data := fixture("half.default.parquet")
	at := bytes.Index(data, []byte("half\x6c\xfc\x00\x00"))
	if at < 0 {
		t.Fatal("the fixture has no FLOAT16 annotation")
	}
	data[at+5] = 0x9c
	f, columns, err := readTexts(t, data, 1)
	if err != nil {
		t.Fatal(err)
	}
	if f.fields[0].Type != catalog.Bytea || columns[0][2] != `\x003c` || f.RowGroups()[0].Bounds[0].Range != nil {
		t.Errorf("type %s, values %v, bounds %v", f.fields[0].Type, columns, f.RowGroups())
	}
}

func TestValuesOutsideTheirTypeAreRefused(t *testing.T) {
	for _, c := range []struct {
		column   string
		from, to string
		code     sqlstate.Code
	}{
		{"text", "grün", "gr\xfc\xfcn", sqlstate.InvalidByteSequence},
		{"text", "prefix", "pre\x00ix", sqlstate.InvalidByteSequence},
		{"d5", "\x61\x79\xfe\xff", "\x60\x79\xfe\xff", sqlstate.NumericOutOfRange},
		{"i8", "\x80\xff\xff\xff", "\x80\xff\x00\x00", sqlstate.NumericOutOfRange},
		{"time_s", "\x18\x58\x26\x05", "\x18\x58\x26\x06", sqlstate.DatetimeOverflow},
	} {
		data := fixture("flat.plain.parquet")
		f := open(t, data)
		chunk := f.groups[0].chunks[slices.IndexFunc(f.leaves, func(l *leaf) bool { return l.path == c.column })]
		stored := data[chunk.offset:][:chunk.size]
		copy(stored, bytes.ReplaceAll(stored, []byte(c.from), []byte(c.to)))
		if _, _, err := readTexts(t, data, 1); sqlstate.CodeOf(err) != c.code || !strings.Contains(err.Error(), `column "`+c.column) {
			t.Errorf("%s: got %v, want %s", c.column, err, c.code)
		}
	}
}
