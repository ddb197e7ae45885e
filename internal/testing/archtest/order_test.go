package archtest

import "strings"

// order lists the packages of the product from the bottom up. A package may
// import only the packages before it.
var order = strings.Fields(`
	internal/base/invariants internal/base/errtext sqlstate merge internal/base/abspath internal/base/consumername internal/base/durationtext internal/base/wire internal/base/lru internal/base/parallel internal/base/notice internal/base/retention internal/base/batchsize internal/base/threshold internal/base/writepath internal/base/rules internal/base/raftapi internal/base/memdisk internal/base/reserve internal/base/compat internal/base/certfiles internal/base/signon internal/base/sqllex internal/base/cmpop internal/base/fingerprint
	internal/base/rawconn internal/base/fairshare internal/base/cpusched internal/base/usage internal/base/cadence internal/base/walltime internal/base/growstack internal/base/alloc internal/base/nullslot internal/base/bitmap internal/base/simd internal/base/floats internal/base/i128 internal/types/numeric internal/base/jsondoc internal/base/netaddr internal/base/timetz internal/types/coltype internal/types/pgtypes columnar internal/types/docpath internal/types/pathstats internal/types/numericvec internal/types/datum internal/types/keyimage internal/privilege catalog internal/types/widening internal/types/fixednumeric internal/semantics internal/schema/formerfiles internal/proto/staging internal/types/numericconv internal/types/arrowtype internal/schema/roworigin internal/schema/sortkey internal/schema/tableoption internal/schema/minversion
	internal/base/cowtree internal/base/sorted internal/base/keyrange internal/base/fastpath internal/base/hll internal/base/hlc internal/base/clocksync internal/base/strictjson internal/types/rowid internal/proto/lockmode internal/proto/vitals internal/base/ngram internal/schema/opclass

	internal/metastore/recordset internal/metastore/colocation internal/metastore/covers internal/metastore/jointoken internal/metastore/tablecheck internal/metastore/spread internal/metastore/historylimit internal/metastore/sequences
	internal/metastore/advisory internal/metastore/sessionrecord internal/metastore/access internal/metastore/membership internal/metastore/jobs internal/metastore/sweepstate internal/metastore internal/proto/archiveproto internal/proto/backupproto internal/proto/consistency internal/proto/lockmove
	internal/metastore/journal internal/metastore/cataloglog internal/metastore/tableset internal/metastore/definitions internal/metastore/machine

	storage/internal/fsst storage/internal/encoding storage/internal/shred storage/internal/bucket storage/internal/segment storage/internal/idlist storage/internal/manifest
	storage/internal/command storage/internal/cache storage/internal/resident storage/internal/valuelog storage/internal/disk
	storage/internal/kv storage/internal/records storage/internal/chunks storage/internal/patch
	storage/internal/hashrun storage/internal/keysearch storage/internal/hashindex
	storage/internal/scan storage/internal/sortmerge storage/internal/compaction storage/internal/rowsum storage

	internal/exec/execerr internal/exec/mem internal/files/source internal/files/tableformat internal/files/store internal/files/coldstore

	consensus/placement consensus/internal/syncutil consensus/internal/proposals consensus/internal/raftlogger consensus/internal/groupcommit consensus/internal/nodehost consensus/internal/raftdir consensus/internal/datadir
	consensus/internal/generation consensus/internal/logcheck consensus/internal/sleep consensus/internal/ledger consensus/internal/checker consensus/internal/sweep
	consensus/internal/metagroup consensus/internal/transport consensus/internal/scheduler consensus/internal/recovery consensus/internal/salvage consensus

	internal/exec/vec internal/exec/shorttext internal/exec/calendar
	internal/exec/kernel internal/exec/textsearch internal/exec/rowstore internal/exec/regex internal/exec/numformat internal/exec/doubledouble internal/exec/numericmath

	internal/exec/aggregate

	internal/exec/scalar internal/exec/scalar/casts internal/exec/scalar/arrayfn internal/exec/scalar/listfn internal/exec/scalar/operators internal/exec/scalar/mathfn
	internal/exec/scalar/textfn internal/exec/scalar/regexfn internal/exec/scalar/timefn internal/exec/scalar/seqfn internal/exec/scalar/sessionfn internal/exec/scalar/objectfn
	internal/exec/scalar/netfn internal/exec/scalar/urlfn internal/exec/scalar/duckfn internal/exec/scalar/dateorder internal/exec/scalar/numbermarks

	internal/exec/hashing internal/exec/scalar/hashfn internal/exec/jsonpath internal/exec/shapefit internal/exec/scalar/jsonfn internal/exec/scalar/families

	planner/internal/logical planner/internal/cost planner/internal/physical planner/internal/explain
	planner/internal/rewrite planner

	internal/exec/eval internal/exec/monotonic internal/exec/pathscan internal/exec/viewdelta

	internal/files/unpack internal/files/avroread internal/files/variant internal/files/parquetread internal/files/textenc
	internal/files/xlsx internal/files/writer

	internal/files/lake internal/files/iceberg internal/files/icebergrest

	internal/exec/cutoff internal/exec/partition internal/exec/operator internal/exec/spill internal/exec/sorting internal/exec/splitter internal/exec/agg
	internal/exec/window internal/exec/rangeindex internal/exec/keyindex internal/exec/join internal/exec/querycache internal/exec/reuse internal/exec/exchange exec

	internal/files/zonemap internal/files/export

	flightproto/pb flightproto/internal/wire flightproto/internal/arrowipc flightproto/internal/plancodec flightproto

	sql/internal/dialect sql/parse sql/internal/syntax sql/internal/sqltype sql/internal/ir sql/internal/decorrelate
	sql/internal/typecheck sql/internal/inline sql/internal/duckbind sql/internal/opbind sql/internal/funcbind sql/internal/jsonbind sql/internal/bindenv sql/internal/infobind sql/internal/windowframe sql/internal/pivotbind
	sql/internal/extension sql/internal/querybind sql/internal/ddltext sql/internal/tabledef sql/internal/datesurvey sql/internal/funcdef sql/bind sql

	internal/exec/assign internal/files/textrows internal/files/textcol internal/files/csvsniff internal/files/xlsxtable internal/files/reader internal/files/frames internal/files/lakescan internal/files/delta

	internal/exec/indexkey internal/exec/rowrules internal/proto/peercall worker/internal/delivery worker/internal/encoders worker/internal/rowbuffer worker/internal/locktable worker/internal/pushdown worker/internal/statuslog worker/internal/barrier worker/internal/tabletscan worker

	gateway/internal/presence gateway/internal/caller gateway/internal/callheader gateway/internal/redact gateway/internal/audit gateway/internal/activity gateway/internal/provider gateway/auth gateway/session
	gateway/internal/valueset gateway/system gateway/internal/systemscan
	gateway/internal/batchutil gateway/internal/effects gateway/internal/retry gateway/internal/arrowconv gateway/internal/pgcodec gateway/internal/admission gateway/internal/stmtstate
	gateway/internal/cluster gateway/internal/twophase gateway/internal/constraint gateway/internal/tablewrite
	gateway/internal/readset gateway/internal/txn gateway/internal/lookup gateway/internal/replay gateway/internal/sentrows gateway/internal/sharedrun gateway/internal/routing gateway/internal/coordinator gateway/internal/sessiontrack gateway/internal/sessionctx gateway/internal/advisorylock gateway/internal/backend gateway/internal/fileset
	gateway/internal/compiler gateway/internal/ddl gateway/internal/ownchanges gateway/internal/sequence gateway/internal/dml gateway/internal/rollup gateway/internal/mirrorstate gateway/internal/completeness gateway/internal/matview gateway/internal/viewschedule gateway/internal/expiry gateway/internal/queryhistory gateway/internal/ingest
	gateway/internal/procedure gateway/internal/ipcstream gateway/internal/define gateway/internal/plpgsql gateway/internal/routine gateway/internal/statement gateway/internal/engine gateway/internal/feed gateway/internal/flightserver
	gateway/internal/pgserver gateway

	internal/base/pacer internal/cli/config internal/cli/embedded internal/cli/client internal/cli/render

	cmd/skein/internal/sqlwords cmd/skein/internal/signin cmd/skein/internal/console cmd/skein/internal/ops cmd/skein/internal/kube cmd/skein/internal/certs cmd/skein/internal/app
	cmd/skein/internal/outfile cmd/skein/internal/progress cmd/skein/internal/load cmd/skein/internal/backupstore cmd/skein/internal/archive cmd/skein/internal/replay cmd/skein/internal/backup cmd/skein/internal/follow cmd/skein/internal/pgsource cmd/skein/internal/mirror cmd/skein/internal/demo cmd/skein/internal/shell
	cmd/skein/internal/records/connect cmd/skein/internal/records/registry cmd/skein/internal/records
	cmd/skein/internal/consume/topic cmd/skein/internal/consume/sink cmd/skein/internal/consume
	cmd/skein
`)

// support lists the directories of test helpers, tools and examples. Packages
// whose name ends in "test" belong to them too. The product imports none of them.
var support = []string{"e2e", "examples", "internal/testing"}

const (
	grpc       = "google.golang.org/grpc"
	badger     = "github.com/dgraph-io/badger"
	dragonboat = "github.com/lni/dragonboat"
	// stateMachine is imported by every package of the meta group's state machine.
	stateMachine = module + "/internal/metastore/journal"
)

// forbidden lists what the packages in a directory must not depend on, even
// through other packages.
var forbidden = map[string][]string{
	"gateway":                  {module + "/worker", module + "/consensus", module + "/storage", stateMachine, badger, dragonboat},
	"internal/metastore":       {grpc, badger, dragonboat},
	"internal":                 {module + "/gateway", module + "/worker", module + "/consensus", module + "/storage"},
	"internal/cli/client":      {stateMachine},
	"cmd/skein/internal/shell": {stateMachine},
	"sql":                      {grpc, badger, dragonboat},
	"exec":                     {grpc, badger, dragonboat},
	"internal/exec":            {grpc, badger, dragonboat},
	"planner":                  {grpc, badger, dragonboat},
	"storage":                  {grpc, dragonboat},
	"catalog":                  {grpc, badger, dragonboat},
	"columnar":                 {grpc, badger, dragonboat},
	"merge":                    {grpc, badger, dragonboat},
}

// protocolNeutral lists the packages that every client protocol shares. They import nothing of
// flightPackages. They reach the workers through flightproto.
var protocolNeutral = strings.Fields(`
	gateway/session gateway/internal/caller gateway/internal/txn gateway/internal/sessionctx gateway/internal/compiler
	gateway/internal/ddl gateway/internal/dml gateway/internal/ingest gateway/internal/sequence gateway/internal/procedure
	gateway/internal/define gateway/internal/routine gateway/internal/statement gateway/internal/engine
`)

var flightPackages = []string{
	grpc, "github.com/apache/arrow-go/v18/arrow/flight",
	module + "/gateway/internal/callheader", module + "/gateway/internal/feed", module + "/gateway/internal/flightserver",
}
