package hashing

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"

	"skein/columnar"
)

// This file hashes the strings of a RowHasher.
//
// A loop over the bytes of each string would be mispredicted at its end, which costs more than the hash itself. A string
// is therefore read in a fixed number of windows of 16 bytes, which overlap if it is short.

const (
	windowBytes = 16
	// groupBytes is the windows that are read together.
	groupBytes = 4 * windowBytes
	// longText is the length above which the runtime's hash is faster.
	longText = 4 * groupBytes
)

// windowSeeds has two words for each window of a group, so that equal windows do not cancel out.
var windowSeeds = func() (seeds [2 * groupBytes / windowBytes]uint64) {
	for i := range seeds {
		seeds[i] = NewSeed().word
	}
	return seeds
}()

func foldProduct(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

func hashWindow(p *[windowBytes]byte, first, second uint64) uint64 {
	return foldProduct(binary.LittleEndian.Uint64(p[:8])^first, binary.LittleEndian.Uint64(p[8:])^second)
}

// hashTexts hashes some strings of a plain vector.
func hashTexts(words []uint64, v *columnar.Vector, rows []int32) {
	data, offsets, seeds := v.Data, v.Offsets, &windowSeeds
	var padded [windowBytes]byte
	for i, row := range rows[:len(words)] {
		start, end := int(offsets[row]), int(offsets[row+1])
		n := uint(end - start)
		switch {
		case n < windowBytes:
			p := &padded
			if start+windowBytes <= len(data) {
				p = (*[windowBytes]byte)(data[start:])
			} else {
				copy(padded[:], data[start:])
			}
			low, high := binary.LittleEndian.Uint64(p[:8])&prefixMasks[n][0], binary.LittleEndian.Uint64(p[8:])&prefixMasks[n][1]
			words[i] = foldProduct(low^seeds[0], (high|uint64(n)<<56)^seeds[1])
		case n <= longText:
			words[i] = hashWindows(data[start:end])
		default:
			words[i] = maphash.Bytes(rowSeed.bytes, data[start:end])
		}
	}
}

// hashWindows hashes a string of at least windowBytes.
func hashWindows(s []byte) uint64 {
	seeds, last := &windowSeeds, len(s)-windowBytes
	hash := foldProduct(uint64(len(s))^seeds[0], seeds[1])
	for at := 0; at < len(s); at += groupBytes {
		a := hashWindow((*[windowBytes]byte)(s[min(at, last):]), seeds[0], seeds[1]^hash)
		b := hashWindow((*[windowBytes]byte)(s[min(at+windowBytes, last):]), seeds[2], seeds[3]^hash)
		c := hashWindow((*[windowBytes]byte)(s[min(at+2*windowBytes, last):]), seeds[4], seeds[5]^hash)
		d := hashWindow((*[windowBytes]byte)(s[min(at+3*windowBytes, last):]), seeds[6], seeds[7]^hash)
		hash = a ^ b ^ c ^ d
	}
	return hash
}
