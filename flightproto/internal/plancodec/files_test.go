package plancodec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/flightproto/internal/wiretest"
	"skein/flightproto/pb"
	"skein/planner"
)

func sampleFileScan(files int) *planner.FileScan {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Boolean, Nullable: true}, {Name: "b", Type: catalog.JSON}, {Name: "c", Type: catalog.Decimal(12, 2)}}, nil)
	scan := &planner.FileScan{Schema: schema, Projection: []int{0, 2}, Filter: planner.ColumnOf(schema, 0)}
	for i := range files {
		scan.Files = append(scan.Files, planner.File{
			URL: fmt.Sprintf("s3://b/day=%d/\xff", i), Size: int64(i), Version: `"etag"`,
			Layout: fmt.Appendf(nil, `{"columns":[%s],"day":%d}`, strings.Repeat(`"a name",`, 300), i),
			Parts:  []planner.FilePart{{Index: 0, Rows: 5, Bytes: 7}, {Index: 3, Rows: 1 << 40, Bytes: 1 << 41}},
		})
	}
	return scan
}

func TestFileScanRoundTrip(t *testing.T) {
	for _, files := range []int{0, 1, 50, 51} {
		scan := sampleFileScan(files)
		scan.PacksPaths = files == 51
		encoded, err := encodeOperator(scan)
		if err != nil {
			t.Fatal(err)
		}
		if size := proto.Size(encoded); size > 500+150*files {
			t.Errorf("%d files take %d bytes", files, size)
		}
		back, err := decodeOperator(encoded, nil)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(planner.Operator(scan), back, wiretest.SamePlan()); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestMalformedFileScansAreRefused(t *testing.T) {
	for name, damage := range map[string]func(*pb.FileScan){
		"no schema":        func(p *pb.FileScan) { p.Schema = nil },
		"unknown column":   func(p *pb.FileScan) { p.Projection[0] = 3 },
		"truncated layout": func(p *pb.FileScan) { p.Layouts = p.Layouts[:len(p.Layouts)/2] },
		"layout too long":  func(p *pb.FileScan) { p.Files[1].LayoutBytes++ },
		"path too long":    func(p *pb.FileScan) { p.Files[1].UrlBytes++ },
		"negative size":    func(p *pb.FileScan) { p.Files[0].Size = -1 },
		"no parts":         func(p *pb.FileScan) { p.Files[0].Parts = nil },
	} {
		encoded, err := encodeOperator(sampleFileScan(2))
		if err != nil {
			t.Fatal(err)
		}
		damage(encoded.GetFileScan())
		if _, err := decodeOperator(encoded, nil); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
