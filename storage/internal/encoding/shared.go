package encoding

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/storage/internal/fsst"
)

// The first of a chunk's shared bytes says what follows.
const (
	sharedDictionary = 1 // a nested block of entries, or a nested chunk as entriesplan.go describes
	sharedSymbols    = 2 // an fsst.Table
)

// shared is what the blocks of a chunk refer to. It has one of its fields, and is immutable.
type shared struct {
	dict    *columnar.Vector // of text, whose blocks decode to codes
	numbers *columnar.Vector // a dictionary whose blocks decode to values
	symbols *fsst.Table
}

// readShared decodes chunkPlan.shared. The result does not alias src.
func readShared(dt arrow.DataType, src []byte) (*shared, error) {
	switch {
	case len(src) > 0 && src[0] == sharedSymbols:
		symbols, err := fsst.ReadTable(src[1:])
		return &shared{symbols: symbols}, err
	case len(src) > 0 && src[0] == sharedDictionary:
		sh, rest, err := readDictionary(dt, src[1:], maxDictionary)
		if err == nil && len(rest) > 0 {
			err = fmt.Errorf("%d bytes after a dictionary", len(rest))
		}
		return sh, err
	}
	return nil, errors.New("unknown kind of shared bytes")
}

// readDictionary decodes a nested block of at most limit entries, and also returns the rest of src.
func readDictionary(dt arrow.DataType, src []byte, limit int) (*shared, []byte, error) {
	if len(src) < 4 {
		return nil, nil, fmt.Errorf("dictionary header does not fit %d bytes", len(src))
	}
	n, width := int(binary.LittleEndian.Uint32(src)), columnar.Width(dt)
	if allowed := isText(dt) || width >= 2 && hasCascade(width); !allowed || n == 0 || n > limit {
		return nil, nil, fmt.Errorf("dictionary of %d entries of type %s", n, dt)
	}
	if len(src) > childHead && encoding(src[childHead]) == encBlocks {
		noteRead(readEntryBlocks)
	}
	entries, rest, err := takeChild(dt, n, src)
	switch {
	case err != nil:
		return nil, nil, err
	case entries.Valid != nil:
		return nil, nil, errors.New("a dictionary has NULLs")
	case isText(dt):
		return &shared{dict: entries}, rest, nil
	}
	return &shared{numbers: entries}, rest, nil
}

const (
	// childHead is the bytes before a nested block: its rows and its size.
	childHead = 4 + 4
	// dictionaryHead is the bytes of a shared dictionary before the block of its entries.
	dictionaryHead = 1 + childHead
)

// cutDictionary returns the number and the block of the entries in the shared bytes of a dictionary.
func cutDictionary(src []byte) (entries int, block []byte, _ error) {
	if len(src) < dictionaryHead {
		return 0, nil, fmt.Errorf("dictionary header does not fit %d bytes", len(src))
	}
	n := binary.LittleEndian.Uint32(src[1:])
	if n == 0 || n > maxDictionary {
		return 0, nil, fmt.Errorf("dictionary of %d entries", n)
	}
	return int(n), src[dictionaryHead:], nil
}

// size returns the bytes in memory.
func (s *shared) size() int {
	switch {
	case s.dict != nil:
		return cap(s.dict.Data) + 4*cap(s.dict.Offsets)
	case s.numbers != nil:
		return cap(s.numbers.Data)
	}
	return fsst.TableBytes
}
