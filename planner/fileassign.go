package planner

import (
	"hash/crc32"
	"math/rand/v2"
	"slices"
)

// maxLoad is the load, relative to the average, up to which a slot takes the parts of the files that prefer it.
const maxLoad = 1.05

// fileShares divides the remaining files of a set among workers. The shares belong to
// consecutive slots from first on. Without files, there is one empty share.
func fileShares(set *FileSet, files []File, workers int) (shares [][]File, first int) {
	// Scans of single files start at different slots, so that they do not all use one worker.
	first = int(crc32.ChecksumIEEE([]byte(set.Source)) % uint32(workers))
	switch {
	case len(files) == 0:
		return [][]File{nil}, first
	case set.Snapshot != "":
		return assignFiles(files, workers), 0
	}
	return divideFiles(files, workers), first
}

func partWeight(p FilePart) float64 { return float64(max(p.Bytes, 1)) }

func totalWeight(files []File) (total float64) {
	for _, f := range files {
		for _, part := range f.Parts {
			total += partWeight(part)
		}
	}
	return total
}

// assignFiles returns the share of each of n slots, by rendezvous hashing with bounded loads. A file
// thus keeps its slot across filters and commits, unless that slot is full. Shares may be empty.
func assignFiles(files []File, n int) [][]File {
	shares, loads, scores := make([][]File, n), make([]float64, n), make([]uint64, n)
	limit := maxLoad * totalWeight(files) / float64(n)
	for _, f := range files {
		random := rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(f.URL))), 0)
		for slot := range scores {
			scores[slot] = random.Uint64()
		}
		previous := -1
		for _, part := range f.Parts {
			room, best := max(limit-partWeight(part)/2, slices.Min(loads)), -1
			for slot, load := range loads {
				if load <= room && (best < 0 || scores[slot] > scores[best]) {
					best = slot
				}
			}
			shares[best] = appendPart(shares[best], f, part, best != previous)
			loads[best], previous = loads[best]+partWeight(part), best
		}
	}
	return shares
}

// divideFiles cuts the sequence of all parts into at most n shares of
// about equal size. A share is a run of parts, so that few workers open each file.
func divideFiles(files []File, n int) (shares [][]File) {
	total, before, current := totalWeight(files), 0.0, -1
	for _, f := range files {
		for i, part := range f.Parts {
			at := min(int((before+partWeight(part)/2)/total*float64(n)), n-1)
			before += partWeight(part)
			if at != current {
				shares = append(shares, nil)
			}
			last := len(shares) - 1
			shares[last], current = appendPart(shares[last], f, part, at != current || i == 0), at
		}
	}
	return shares
}

// appendPart adds a part of a file to a share. Unless the part starts a run, the file is the share's last.
func appendPart(share []File, f File, part FilePart, starts bool) []File {
	if starts {
		f.Parts = nil
		share = append(share, f)
	}
	last := &share[len(share)-1]
	last.Parts = append(last.Parts, part)
	return share
}
