package backup

import (
	"cmp"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

const (
	// A file with at most smallRows rows and smallBytes bytes is written again after any change of its chunk. That costs
	// hardly more than a file of deletions, so it gets no list of ids.
	smallRows  = 4096
	smallBytes = 1 << 20
	// A file is written again once more than one in deletedShare of its rows is deleted.
	deletedShare = 3
	// A new file takes in each file that has at most mergeFactor times its rows. A chunk thus has a logarithmic number of
	// files, and a row is copied a logarithmic number of times.
	mergeFactor = 2
)

func isSmall(f file) bool { return f.Rows <= smallRows && f.Bytes <= smallBytes }

// storedFile is an intact file with the ids of its stored rows.
type storedFile struct {
	candidate
	ids []uint32

	live *roaring.Bitmap // those of ids that the chunk has now
}

func (s storedFile) liveRows() int64 { return int64(s.live.GetCardinality()) }

func (s storedFile) overlaps(first, last uint32) bool {
	return s.Source.First <= last && first <= s.Source.Last
}

// idRange is all rows of a chunk whose ids are from first to last, and how many they are.
type idRange struct {
	first, last uint32
	rows        int64
}

// chooseFiles divides the live ids of a chunk between the files that stay, and one range that must be copied.
//
// The files that stay and that range do not overlap. So each row is in exactly one of them, and their order is that of
// the ids. Without mayDelete, no file with a deleted row stays.
func chooseFiles(files []storedFile, live *roaring.Bitmap, mayDelete bool) (kept []storedFile, _ idRange) {
	for i := range files {
		files[i].live = roaring.BitmapOf(files[i].ids...)
		files[i].live.And(live)
	}
	// Files overlap only if an interrupted backup has left some. The fullest is then the one to keep.
	slices.SortFunc(files, func(a, b storedFile) int {
		return cmp.Or(cmp.Compare(b.liveRows(), a.liveRows()), cmp.Compare(a.Path, b.Path))
	})
	missing := live.Clone()
	for _, f := range files {
		deleted := int64(len(f.ids)) - f.liveRows()
		worthKeeping := deleted == 0 || mayDelete && !f.overtaken && deleted*deletedShare <= int64(len(f.ids))
		if worthKeeping && !slices.ContainsFunc(kept, func(k storedFile) bool { return k.overlaps(f.Source.First, f.Source.Last) }) {
			kept = append(kept, f)
			missing.AndNot(f.live)
		}
	}
	for !missing.IsEmpty() {
		wanted := idRange{missing.Minimum(), missing.Maximum(), int64(missing.GetCardinality())}
		at := slices.IndexFunc(kept, func(f storedFile) bool {
			return f.overlaps(wanted.first, wanted.last) || f.liveRows() <= mergeFactor*wanted.rows
		})
		if at < 0 {
			return kept, wanted
		}
		missing.Or(kept[at].live)
		kept = slices.Delete(kept, at, at+1)
	}
	return kept, idRange{}
}
