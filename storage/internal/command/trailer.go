package command

import (
	"encoding/binary"
	"slices"

	"skein/internal/base/wire"
)

// Command version 7 is version 6 followed by a trailer. The trailer holds the Patch of a Stage, and the fields that
// keep a tablet from mistaking an evicted outcome for an abort.

// needsVersion7 reports whether a command uses the trailer, or exists only in that version.
func needsVersion7(c Command) bool {
	switch c := c.(type) {
	case Release:
		return true
	case Stage:
		return len(c.Patch) > 0
	case Prepare:
		return c.Since != 0
	case Commit:
		return c.Since != 0 || len(c.Participants) > 0
	case Abort:
		return c.Since != 0 || c.Now != 0
	case Resolve:
		return c.Since != 0 || c.Now != 0
	case Adopt:
		return c.Forgotten != 0 || len(c.Records) > 0 || slices.ContainsFunc(c.Finished, func(f FinishedTxn) bool { return f.Stamp != 0 })
	}
	return false
}

func appendTrailer(dst []byte, c Command) []byte {
	switch c := c.(type) {
	case Stage:
		return wire.AppendBytes(dst, c.Patch)
	case Prepare:
		return binary.AppendUvarint(appendFlag(dst, c.Ordered), c.Since)
	case Commit:
		return appendTablets(binary.AppendUvarint(appendFlag(dst, c.Ordered), c.Since), c.Participants)
	case Abort:
		return binary.AppendUvarint(binary.AppendUvarint(dst, c.Since), c.Now)
	case Resolve:
		return binary.AppendUvarint(binary.AppendUvarint(dst, c.Since), c.Now)
	case Adopt:
		dst = binary.AppendUvarint(dst, c.Forgotten)
		for _, f := range c.Finished {
			dst = binary.AppendUvarint(dst, f.Stamp)
		}
		dst = binary.AppendUvarint(dst, uint64(len(c.Records)))
		for _, record := range c.Records {
			dst = record.append(dst)
		}
	}
	return dst
}

func appendFlag(dst []byte, set bool) []byte {
	if set {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// readTrailer returns a command with the fields of its trailer.
func readTrailer(r *wire.Reader, c Command) Command {
	switch c := c.(type) {
	case Stage:
		c.Patch = r.Bytes()
		return c
	case Prepare:
		c.Ordered, c.Since = r.Byte() == 1, r.Uvarint()
		return c
	case Commit:
		c.Ordered, c.Since, c.Participants = r.Byte() == 1, r.Uvarint(), readTablets(r)
		return c
	case Abort:
		c.Since, c.Now = r.Uvarint(), r.Uvarint()
		return c
	case Resolve:
		c.Since, c.Now = r.Uvarint(), r.Uvarint()
		return c
	case Adopt:
		c.Forgotten = r.Uvarint()
		for i := range c.Finished {
			c.Finished[i].Stamp = r.Uvarint()
		}
		for range r.Count(uint64(r.Len())) {
			c.Records = append(c.Records, readCommitRecord(r))
		}
		return c
	}
	return c
}

// StagesPatch reports whether an encoded command is a Stage with a Patch. No other Stage has a trailer.
func StagesPatch(b []byte) bool {
	b = unwrap(b)
	return len(b) > 1 && b[0] > orderedCommandVersion && commandKind(b[1]) == kindStage
}
