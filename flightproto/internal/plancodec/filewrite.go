package plancodec

import (
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/planner"
)

func encodeFileWrite(op *planner.FileWrite) (*pb.Operator, error) {
	schema, err := EncodeSchema(op.Schema)
	if err != nil {
		return nil, err
	}
	f := op.Format
	p := &pb.FileWrite{
		Url: op.URL, Id: op.ID, Loan: op.Loan, TableFields: op.TableFields, Schema: schema,
		Format: f.Name, Compression: f.Compression, Delimiter: f.Delimiter, Null: f.Null, NoHeader: f.NoHeader,
		DateFormat: f.DateFormat, TimestampFormat: f.TimestampFormat, Zone: f.Zone, Array: f.Array,
		Quote: f.Quote, Escape: f.Escape, LineEnd: f.LineEnd, ForceQuote: op.ForceQuote,
	}
	for _, column := range op.PartitionBy {
		p.PartitionBy = append(p.PartitionBy, uint32(column))
	}
	return &pb.Operator{Kind: &pb.Operator_FileWrite{FileWrite: p}}, nil
}

func decodeFileWrite(p *pb.FileWrite) (planner.Operator, error) {
	if p.GetSchema() == nil {
		return nil, wire.Malformed("file write without a schema")
	}
	schema, err := DecodeSchema(p.GetSchema())
	if err != nil {
		return nil, err
	}
	op := &planner.FileWrite{URL: p.GetUrl(), ID: p.GetId(), Loan: p.GetLoan(), TableFields: p.GetTableFields(), Schema: schema, Format: planner.FileFormat{
		Name: p.GetFormat(), Compression: p.GetCompression(), Delimiter: p.GetDelimiter(), Null: p.GetNull(), NoHeader: p.GetNoHeader(),
		DateFormat: p.GetDateFormat(), TimestampFormat: p.GetTimestampFormat(), Zone: p.GetZone(), Array: p.GetArray(),
		Quote: p.GetQuote(), Escape: p.GetEscape(), LineEnd: p.GetLineEnd(),
	}}
	op.ForceQuote = p.GetForceQuote()
	for _, column := range p.GetPartitionBy() {
		op.PartitionBy = append(op.PartitionBy, int(column))
	}
	return op, nil
}
