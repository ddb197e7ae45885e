package plancodec

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/planner"
)

// maxLayoutBytes bounds the layouts of one scan after decompression.
const maxLayoutBytes = 256 << 20

func encodeFileScan(op *planner.FileScan) (*pb.Operator, error) {
	schema, schemaErr := EncodeSchema(op.Schema)
	projection, projectionErr := encodeOrdinals(op.Projection)
	filter, filterErr := EncodeExpr(op.Filter)
	var layouts bytes.Buffer
	packer, err := flate.NewWriter(&layouts, flate.BestSpeed)
	if err = errors.Join(schemaErr, projectionErr, filterErr, err); err != nil {
		return nil, err
	}
	out := &pb.FileScan{Schema: schema, Projection: projection, Filter: filter, InOrder: op.InOrder}
	for _, f := range op.Files {
		file := &pb.File{Url: []byte(f.URL), Size: f.Size, Version: []byte(f.Version), LayoutBytes: uint32(len(f.Layout))}
		for _, p := range f.Parts {
			file.Parts = append(file.Parts, &pb.FilePart{Index: uint32(p.Index), Rows: p.Rows, Bytes: p.Bytes})
		}
		out.Files = append(out.Files, file)
		if op.PacksPaths {
			if _, err := packer.Write(file.Url); err != nil {
				return nil, err
			}
			file.Url, file.UrlBytes = nil, uint32(len(f.URL))
		}
		if _, err := packer.Write(f.Layout); err != nil {
			return nil, err
		}
	}
	if err := packer.Close(); err != nil {
		return nil, err
	}
	out.Layouts = layouts.Bytes()
	return &pb.Operator{Kind: &pb.Operator_FileScan{FileScan: out}}, nil
}

func decodeFileScan(p *pb.FileScan) (planner.Operator, error) {
	out := &planner.FileScan{InOrder: p.GetInOrder()}
	var err error
	out.Schema, err = DecodeSchema(p.GetSchema())
	if err != nil {
		return nil, err
	}
	if out.Schema == nil {
		return nil, wire.Malformed("file scan without a schema")
	}
	for _, c := range p.GetProjection() {
		if int64(c) >= int64(out.Schema.NumFields()) {
			return nil, wire.Malformed("scan of column %d of files that have %d", c, out.Schema.NumFields())
		}
		out.Projection = append(out.Projection, int(c))
	}
	out.Filter, err = DecodeExpr(p.GetFilter())
	if err != nil {
		return nil, err
	}
	layouts, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(p.GetLayouts())), maxLayoutBytes))
	if err != nil {
		return nil, wire.Malformed("the layouts of a file scan are damaged: %v", err)
	}
	for _, f := range p.GetFiles() {
		url, packed, n := f.GetUrl(), int64(f.GetUrlBytes()), int64(f.GetLayoutBytes())
		if packed+n > int64(len(layouts)) || f.GetSize() < 0 || len(f.GetParts()) == 0 {
			return nil, wire.Malformed("file %s has no layout, size or parts", f.GetUrl())
		}
		if packed > 0 {
			url, layouts, out.PacksPaths = layouts[:packed], layouts[packed:], true
		}
		file := planner.File{URL: string(url), Size: f.GetSize(), Version: string(f.GetVersion()), Layout: layouts[:n:n]}
		for _, part := range f.GetParts() {
			file.Parts = append(file.Parts, planner.FilePart{Index: int(part.GetIndex()), Rows: part.GetRows(), Bytes: part.GetBytes()})
		}
		out.Files, layouts = append(out.Files, file), layouts[n:]
	}
	return out, nil
}
