package tablewrite

import (
	"sync"
	"testing"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/internal/base/batchsize"
	"skein/internal/exec/mem"
)

// A worker dies when it has received its rows. The write sends all rows under a new id if it has them.
func TestRowsOfALostWorkerAreSentAgain(t *testing.T) {
	for name, tc := range map[string]struct {
		rows   int
		memory int64 // for the copy
		fails  bool
		disk   uint64
	}{
		"a small write":             {100, 1, false, 1},
		"a stream":                  {batchsize.HeldRows, 1 << 30, false, 1},
		"a stream that has no copy": {batchsize.HeldRows, 1, true, 1},
		"a copy on disk":            {batchsize.HeldRows, 1, false, 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster(t, 3)
			var mu sync.Mutex
			received, lostID := map[string]int{}, ""
			for _, w := range f.Workers {
				w.OnUpload = func(header *pb.WriteHeader, batches []flightproto.RoutedBatch) {
					mu.Lock()
					defer mu.Unlock()
					if w == f.Workers[0] {
						lostID = header.GetTransactionId()
						w.Stop()
						return
					}
					for _, b := range batches {
						received[header.GetTransactionId()] += b.Batch.Len
					}
				}
			}
			w := beginOn(t, f)
			defer w.cfg.Background.Wait()
			w.cfg.Copies = exec.NewBudget("copies", tc.memory, nil)
			w.cfg.copySpace = mem.NewSpillSpace(t.TempDir(), tc.disk, nil, nil)
			w.KeepRows()
			if err := w.Write(t.Context(), idBatch(0, tc.rows)); err != nil {
				t.Fatal(err)
			}
			_, err := w.Stage(t.Context())
			mu.Lock()
			defer mu.Unlock()
			if tc.fails && !retry.IsInterrupted(err) || !tc.fails && (err != nil || w.ID() == lostID || received[w.ID()] != tc.rows) {
				t.Errorf("error %v; %s was lost, %s is staged, and the others have received %v", err, lostID, w.ID(), received)
			}
			if used := w.cfg.Copies.Used() + w.cfg.copySpace.Used(); used != 0 {
				t.Errorf("%d bytes stay reserved", used)
			}
		})
	}
}
