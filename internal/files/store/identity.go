package store

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"skein/internal/files/source"
)

// lastUnversioned numbers the entries of objects without an ETag.
var lastUnversioned atomic.Uint64

// objectEntry describes an object. Without an ETag nothing shows that the object has stayed the
// same, so the entry equals no other.
func objectEntry(url string, size int64, etag string, modified int64) Entry {
	e := Entry{URL: url, Size: size, Version: version(etag), Modified: modified}
	if e.Version == "" {
		e.stamp.Inode = lastUnversioned.Add(1)
	}
	return e
}

// Key names the file's content in the caches of this process.
func (e Entry) Key() string {
	return fmt.Sprintf("%q %d %q %d %d %d", e.URL, e.Size, e.Version, e.stamp.Changed, e.stamp.Device, e.stamp.Inode)
}

// LocalKey returns the Key of a local file. It returns "" for an object, where that would take a
// request, and for a file that cannot be described.
func (s *Store) LocalKey(ctx context.Context, url string) string {
	if !IsObject(url) {
		if e, err := s.Stat(ctx, url); err == nil {
			return e.Key()
		}
	}
	return ""
}

// The ends of a file have its header, or the footer with its columns, statistics and checksums.
const (
	headBytes = 4 << 10
	tailBytes = 32 << 10
)

// SharedVersion returns the version by which Adopt recognizes a file on another node. For a local
// file it adds the time of the status change, and a checksum of the file's ends.
func (s *Store) SharedVersion(ctx context.Context, e Entry) (string, error) {
	if IsObject(e.URL) {
		return e.Version, nil
	}
	sum, err := s.checksumEnds(ctx, e)
	return e.Version + " " + changeText(e.stamp) + " " + sum, err
}

// Adopt returns this node's entry for a file that another node has described, with its plain version or a
// SharedVersion. It fails if the file has been replaced. This node may see the file under another inode, or have a copy
// of it. The checksum then distinguishes it from a different file.
func (s *Store) Adopt(ctx context.Context, e Entry) (Entry, error) {
	if IsObject(e.URL) {
		return e, nil
	}
	own, err := s.Stat(ctx, e.URL)
	if isMissing(err) {
		return Entry{}, missingHere(e.URL)
	} else if err != nil {
		return Entry{}, err
	}
	modified, rest, _ := strings.Cut(e.Version, " ")
	changeTime, want, _ := strings.Cut(rest, " ")
	sum := want
	if want != "" && changeTime != changeText(own.stamp) {
		if sum, err = s.checksumEnds(ctx, own); err != nil {
			return Entry{}, err
		}
	}
	if own.Size != e.Size || own.Version != modified || sum != want {
		return Entry{}, changed(e.URL)
	}
	return own, nil
}

func changeText(s source.Stamp) string { return strconv.FormatInt(s.Changed, 36) }

func (s *Store) checksumEnds(ctx context.Context, e Entry) (string, error) {
	f, err := s.File(e)
	if err != nil {
		return "", err
	}
	ranges := [][2]int64{{0, e.Size}}
	if e.Size > headBytes+tailBytes {
		ranges = [][2]int64{{0, headBytes}, {e.Size - tailBytes, tailBytes}}
	}
	sum := crc32.NewIEEE()
	for _, r := range ranges {
		content, err := f.OpenRange(ctx, r[0], r[1])
		if err != nil {
			return "", err
		}
		_, err = io.CopyN(sum, content, r[1])
		if content.Close(); err != nil {
			return "", err
		}
	}
	return strconv.FormatUint(uint64(sum.Sum32()), 36), nil
}
