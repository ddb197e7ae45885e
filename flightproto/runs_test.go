package flightproto

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"skein/flightproto/pb"
)

// FuzzUploadRuns announces arbitrary runs. Those that are taken give each row its tablet once,
// however the rows are cut into batches.
func FuzzUploadRuns(f *testing.F) {
	for _, list := range []*pb.WriteRuns{
		{TabletIds: []uint64{7, 8, 7}, Rows: []uint32{1, 300, 5}, MetadataVersion: 3},
		{TabletIds: []uint64{7, 8}, Rows: []uint32{1}},
		{TabletIds: []uint64{7}, Rows: []uint32{0}},
	} {
		body, err := proto.Marshal(list)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body, uint8(100))
	}
	f.Fuzz(func(t *testing.T, raw []byte, batches uint8) {
		var announced announcedRuns
		list := &pb.WriteRuns{}
		if announced.add(framedAs(t, raw)) != nil || proto.Unmarshal(raw, list) != nil {
			return
		}
		left, total := map[uint64]int{}, 0
		for i, rows := range list.GetRows() {
			left[list.GetTabletIds()[i]] += int(rows)
			total += int(rows)
		}
		for size := total/(int(batches)+1) + 1; total > 0; total -= size {
			runs, err := announced.take(min(size, total))
			if err != nil {
				t.Fatal(err)
			}
			for _, run := range runs {
				if left[uint64(run.Tablet)] -= run.Rows; run.Rows <= 0 {
					t.Fatalf("a run of %d rows", run.Rows)
				}
			}
		}
		for tablet, rows := range left {
			if rows != 0 {
				t.Fatalf("tablet %d lacks %d rows", tablet, rows)
			}
		}
		if _, err := announced.take(1); err == nil {
			t.Fatal("a row beyond the runs has a tablet")
		}
	})
}
