package pgtypes

import (
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// characterTypes has the instances of the alias type bpchar by their lengths, and characterLengths the reverse.
var characterTypes, characterLengths sync.Map

// Character returns the alias type of CHAR(length). Its values have no trailing spaces, and are padded
// where PostgreSQL would show those. With the length 0, they are never padded.
func Character(length int) arrow.DataType {
	dt, ok := characterTypes.Load(length)
	if !ok {
		dt = text()
		characterLengths.Store(dt, length) // before another caller can get the instance
		dt, _ = characterTypes.LoadOrStore(length, dt)
	}
	return dt.(arrow.DataType)
}

// CharacterLength returns the length of a type that Character has returned, or of an array of one.
// It reports false for other types.
func CharacterLength(dt arrow.DataType) (int, bool) {
	if leaf, _ := coltype.Leaf(dt); leaf.ID() == arrow.STRING && leaf != arrow.DataType(arrow.BinaryTypes.String) {
		if length, ok := characterLengths.Load(leaf); ok {
			return length.(int), true
		}
	}
	return 0, false
}

// IsCharacter reports whether dt is a CHAR or an array of it.
func IsCharacter(dt arrow.DataType) bool {
	_, ok := CharacterLength(dt)
	return ok
}
