package source

import (
	"io/fs"
	"syscall"
	"time"
)

// Stamp distinguishes local files of equal size and modification time by their ctime, which no program can set. Only
// Changed is the same on all machines that share a file.
type Stamp struct {
	Changed       int64 // in Unix nanoseconds
	Device, Inode uint64
	// A change of these also updates Changed, but not the content.
	links          uint64
	mode, uid, gid uint32
}

// StampOf returns the stamp of a result of os.Stat.
func StampOf(info fs.FileInfo) Stamp {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Stamp{}
	}
	return Stamp{changeTime(s), uint64(s.Dev), s.Ino, uint64(s.Nlink), uint32(s.Mode), s.Uid, s.Gid}
}

// Rewritten reports whether a later stamp of the same path shows another content. A different
// inode alone does not, because some network file systems renumber their files.
func (s Stamp) Rewritten(now Stamp) bool {
	return s.Changed != now.Changed && (s.Inode != now.Inode || s.links == now.links && s.mode == now.mode && s.uid == now.uid && s.gid == now.gid)
}

// AwaitTick waits until another write would give the file a different stamp. File systems take their times from a clock
// with ticks of some milliseconds, or round them to seconds. A reader that has waited sees all writes that the stamp
// covers.
func (s Stamp) AwaitTick() {
	end, longest := s.Changed+1, 50*time.Millisecond
	if s.Changed%int64(time.Second) == 0 {
		end, longest = s.Changed+int64(time.Second), longest+time.Second
	}
	for {
		// A longer wait means that the clock of a file server is ahead.
		left := time.Duration(end - fileClock())
		if left <= 0 || left > longest {
			return
		}
		time.Sleep(max(left, time.Millisecond/2))
	}
}
