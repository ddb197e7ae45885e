package plantest

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// TPCH returns the TPC-H tables with statistics.
func TPCH(t testing.TB, tablets int) *Catalog {
	next := catalog.TabletID(100)
	spread := func(n int) []catalog.TabletID {
		next = next/100*100 + 100
		var out []catalog.TabletID
		for i := range n {
			out = append(out, next+catalog.TabletID(i))
		}
		return out
	}
	return NewCatalog(t,
		Table{Name: "lineitem", Key: []string{"l_orderkey", "l_linenumber"}, Hash: []string{"l_orderkey"}, Tablets: spread(tablets), Rows: 6_001_215, Bytes: 700_000_000,
			Columns: []string{"l_orderkey bigint", "l_partkey bigint", "l_suppkey bigint", "l_linenumber integer", "l_quantity decimal(15,2)",
				"l_extendedprice decimal(15,2)", "l_discount decimal(15,2)", "l_tax decimal(15,2)", "l_returnflag text", "l_linestatus text",
				"l_shipdate date", "l_commitdate date", "l_receiptdate date", "l_shipinstruct text", "l_shipmode text", "l_comment text"}},
		Table{Name: "orders", Key: []string{"o_orderkey"}, Hash: []string{"o_orderkey"}, Tablets: spread(tablets), Rows: 1_500_000, Bytes: 160_000_000,
			Columns: []string{"o_orderkey bigint", "o_custkey bigint", "o_orderstatus text", "o_totalprice decimal(15,2)", "o_orderdate date",
				"o_orderpriority text", "o_clerk text", "o_shippriority integer", "o_comment text"}},
		Table{Name: "customer", Key: []string{"c_custkey"}, Hash: []string{"c_custkey"}, Tablets: spread(tablets), Rows: 150_000, Bytes: 24_000_000,
			Columns: []string{"c_custkey bigint", "c_name text", "c_address text", "c_nationkey integer", "c_phone text", "c_acctbal decimal(15,2)", "c_mktsegment text", "c_comment text"}},
		Table{Name: "part", Key: []string{"p_partkey"}, Hash: []string{"p_partkey"}, Tablets: spread(tablets), Rows: 200_000, Bytes: 26_000_000,
			Columns: []string{"p_partkey bigint", "p_name text", "p_brand text", "p_type text", "p_size integer", "p_container text"}},
		Table{Name: "supplier", Key: []string{"s_suppkey"}, Hash: []string{"s_suppkey"}, Tablets: spread(tablets), Rows: 10_000, Bytes: 1_500_000,
			Columns: []string{"s_suppkey bigint", "s_name text", "s_address text", "s_nationkey integer", "s_phone text", "s_acctbal decimal(15,2)", "s_comment text"}},
		Table{Name: "nation", Key: []string{"n_nationkey"}, Tablets: spread(1), Rows: 25, Bytes: 3000,
			Columns: []string{"n_nationkey integer", "n_name text", "n_regionkey integer", "n_comment text?"}},
		Table{Name: "region", Key: []string{"r_regionkey"}, Tablets: spread(1), Rows: 5, Bytes: 500,
			Columns: []string{"r_regionkey integer", "r_name text", "r_comment text?"}},
	)
}

func date(s string) *logical.Literal {
	at, err := time.Parse(time.DateOnly, s)
	if err != nil {
		panic(err)
	}
	return &logical.Literal{Value: at.Unix() / 86400, DataType: catalog.Date}
}

func integer(v int64) *logical.Literal { return &logical.Literal{Value: v, DataType: catalog.Integer} }

var (
	money  = catalog.Decimal(18, 4)
	totals = catalog.Decimal(38, 4)
)

// revenue is l_extendedprice * (1 - l_discount).
func revenue(in logical.Node) logical.Expr {
	rest := TypedCall(catalog.Decimal(16, 2), "-", &logical.Cast{Arg: integer(1), DataType: catalog.Decimal(15, 2)}, Col(in, "l_discount"))
	return TypedCall(money, "*", Col(in, "l_extendedprice"), rest)
}

func summed(in logical.Node, arg, as string) logical.AggCall {
	return logical.AggCall{Func: logical.Sum, Arg: Ordinal(in, arg), DataType: totals, Name: as}
}

// TPCHQueries returns unoptimized trees by name. Like the binder's, they filter cross
// joins of whole tables.
func TPCHQueries(w *Catalog) map[string]logical.Node {
	return map[string]logical.Node{
		"q1": tpchQ1(w), "q3": tpchQ3(w), "q5": tpchQ5(w), "q6": tpchQ6(w), "q7": tpchQ7(w), "q19": tpchQ19(w),
		"point": &logical.Project{Input: Where(w.Scan("orders"), Call("=", Col(w.Scan("orders"), "o_orderkey"), Lit(42))),
			Exprs: []logical.Expr{Col(w.Scan("orders"), "o_totalprice")}, Names: []string{"o_totalprice"}},
		"order": tpchOrderLines(w),
		"page":  tpchPage(w),
		"count": &logical.Aggregate{Input: w.Scan("lineitem"), Calls: []logical.AggCall{CountStar()}},
	}
}

func tpchQ1(w *Catalog) logical.Node {
	l := w.Scan("lineitem")
	f := Where(l, Call("<=", Col(l, "l_shipdate"), date("1998-09-02")))
	p := Compute(f, "disc_price", revenue(f), "l_returnflag", "l_linestatus", "l_quantity", "l_discount")
	a := &logical.Aggregate{Input: p, GroupBy: Ordinals(p, "l_returnflag", "l_linestatus"), Calls: []logical.AggCall{
		{Func: logical.Sum, Arg: Ordinal(p, "l_quantity"), DataType: catalog.Decimal(38, 2), Name: "sum_qty"},
		summed(p, "disc_price", "sum_disc_price"),
		{Func: logical.Avg, Arg: Ordinal(p, "l_discount"), DataType: catalog.Double, Name: "avg_disc"},
		{Func: logical.Count, Arg: -1, DataType: catalog.BigInt, Name: "count_order"},
	}}
	return &logical.Sort{Input: a, Keys: []logical.SortKey{{Column: 0}, {Column: 1}}, Limit: -1}
}

func tpchQ3(w *Catalog) logical.Node {
	from := CrossJoin(w.Scan("customer"), w.Scan("orders"), w.Scan("lineitem"))
	f := Where(from, Call("=", Col(from, "c_mktsegment"), Lit("BUILDING")), Eq(from, "c_custkey", "o_custkey"), Eq(from, "l_orderkey", "o_orderkey"),
		Call("<", Col(from, "o_orderdate"), date("1995-03-15")), Call(">", Col(from, "l_shipdate"), date("1995-03-15")))
	p := Compute(f, "volume", revenue(f), "l_orderkey", "o_orderdate", "o_shippriority")
	a := &logical.Aggregate{Input: p, GroupBy: Ordinals(p, "l_orderkey", "o_orderdate", "o_shippriority"), Calls: []logical.AggCall{summed(p, "volume", "revenue")}}
	out := logical.SelectColumns(a, []int{0, 3, 1, 2})
	sorted := &logical.Sort{Input: out, Keys: []logical.SortKey{{Column: 1, Descending: true, NullsFirst: true}, {Column: 2}}, Limit: -1}
	return &logical.Limit{Input: sorted, Limit: 10}
}

func tpchQ5(w *Catalog) logical.Node {
	from := CrossJoin(w.Scan("customer"), w.Scan("orders"), w.Scan("lineitem"), w.Scan("supplier"), w.Scan("nation"), w.Scan("region"))
	f := Where(from, Eq(from, "c_custkey", "o_custkey"), Eq(from, "l_orderkey", "o_orderkey"), Eq(from, "l_suppkey", "s_suppkey"),
		Eq(from, "c_nationkey", "s_nationkey"), Eq(from, "s_nationkey", "n_nationkey"), Eq(from, "n_regionkey", "r_regionkey"),
		Call("=", Col(from, "r_name"), Lit("ASIA")), Call(">=", Col(from, "o_orderdate"), date("1994-01-01")), Call("<", Col(from, "o_orderdate"), date("1995-01-01")))
	p := Compute(f, "volume", revenue(f), "n_name")
	a := &logical.Aggregate{Input: p, GroupBy: Ordinals(p, "n_name"), Calls: []logical.AggCall{summed(p, "volume", "revenue")}}
	return &logical.Sort{Input: a, Keys: []logical.SortKey{{Column: 1, Descending: true, NullsFirst: true}}, Limit: -1}
}

func tpchQ6(w *Catalog) logical.Node {
	l := w.Scan("lineitem")
	f := Where(l, Call(">=", Col(l, "l_shipdate"), date("1994-01-01")), Call("<", Col(l, "l_shipdate"), date("1995-01-01")),
		Call("<", Col(l, "l_quantity"), &logical.Cast{Arg: integer(24), DataType: catalog.Decimal(15, 2)}))
	p := Compute(f, "x", TypedCall(money, "*", Col(f, "l_extendedprice"), Col(f, "l_discount")))
	return &logical.Aggregate{Input: p, Calls: []logical.AggCall{summed(p, "x", "revenue")}}
}

func tpchQ7(w *Catalog) logical.Node {
	n1 := renamed(w.Scan("nation"), "n1_")
	n2 := renamed(w.Scan("nation"), "n2_")
	from := CrossJoin(w.Scan("supplier"), w.Scan("lineitem"), w.Scan("orders"), w.Scan("customer"), n1, n2)
	nations := func(a, b string) logical.Expr {
		return logical.And(Call("=", Col(from, "n1_n_name"), Lit(a)), Call("=", Col(from, "n2_n_name"), Lit(b)))
	}
	f := Where(from, Eq(from, "s_suppkey", "l_suppkey"), Eq(from, "o_orderkey", "l_orderkey"), Eq(from, "c_custkey", "o_custkey"),
		Eq(from, "s_nationkey", "n1_n_nationkey"), Eq(from, "c_nationkey", "n2_n_nationkey"), logical.Or(nations("FRANCE", "GERMANY"), nations("GERMANY", "FRANCE")),
		Call(">=", Col(from, "l_shipdate"), date("1995-01-01")), Call("<=", Col(from, "l_shipdate"), date("1996-12-31")))
	p := Compute(f, "volume", revenue(f), "n1_n_name", "n2_n_name")
	return &logical.Aggregate{Input: p, GroupBy: Ordinals(p, "n1_n_name", "n2_n_name"), Calls: []logical.AggCall{summed(p, "volume", "revenue")}}
}

func renamed(n logical.Node, prefix string) logical.Node {
	fields := logical.OutputFields(n)
	p := &logical.Project{Input: n}
	for i, f := range fields {
		p.Exprs, p.Names = append(p.Exprs, logical.ColumnAt(fields, i)), append(p.Names, prefix+f.Name)
	}
	return p
}

func tpchQ19(w *Catalog) logical.Node {
	from := CrossJoin(w.Scan("lineitem"), w.Scan("part"))
	branch := func(brand string, size int64) logical.Expr {
		return logical.And(Eq(from, "p_partkey", "l_partkey"), Call("=", Col(from, "p_brand"), Lit(brand)),
			Call("<=", Col(from, "p_size"), integer(size)), Call("=", Col(from, "l_shipinstruct"), Lit("DELIVER IN PERSON")),
			Call(">=", Col(from, "l_quantity"), &logical.Cast{Arg: integer(size), DataType: catalog.Decimal(15, 2)}))
	}
	f := Where(from, logical.Or(branch("Brand#12", 5), branch("Brand#23", 10), branch("Brand#34", 15)))
	p := Compute(f, "volume", revenue(f))
	return &logical.Aggregate{Input: p, Calls: []logical.AggCall{summed(p, "volume", "revenue")}}
}

// tpchOrderLines is one order with its lines: the constant reaches both scans.
func tpchOrderLines(w *Catalog) logical.Node {
	from := Join(w.Scan("orders"), w.Scan("lineitem"), "o_orderkey", "l_orderkey")
	f := Where(from, Call("=", Col(from, "o_orderkey"), Lit(42)))
	return logical.SelectColumns(f, Ordinals(f, "o_orderdate", "l_linenumber", "l_quantity"))
}

// tpchPage is the second page of the customers by balance.
func tpchPage(w *Catalog) logical.Node {
	c := w.Scan("customer")
	sorted := &logical.Sort{Input: c, Keys: []logical.SortKey{{Column: Ordinal(c, "c_acctbal"), Descending: true, NullsFirst: true}}, Limit: -1}
	return &logical.Limit{Input: logical.SelectColumns(sorted, Ordinals(sorted, "c_name", "c_acctbal")), Limit: 20, Offset: 20}
}
