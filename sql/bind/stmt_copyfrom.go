package bind

import pgquery "github.com/pganalyze/pg_query_go/v6"

func (b *binder) copyFrom(*pgquery.CopyStmt, []copyOption) (Statement, error) {
	return nil, b.Unsupported(-1, "COPY FROM")
}
