package flightserver

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc/metadata"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql"
	"skein/sqlstate"
)

// What SqlInfo's bit masks stand for, by the values of Flight SQL's enumerations.
const (
	groupByBits    = 1<<0 | 1<<1               // unrelated to the SELECT list, beyond it
	grammarBits    = 1<<0 | 1<<1               // minimum and core
	ansi92Bits     = 1 << 0                    // entry level
	outerJoinBits  = 1<<1 | 1<<2               // limited and full ones
	subqueryBits   = 1<<0 | 1<<1 | 1<<2 | 1<<3 // in comparisons, EXISTS, IN and quantified
	unionBits      = 1<<0 | 1<<1               // UNION and UNION ALL
	qualifierBits  = 1<<0 | 1<<1 | 1<<2        // in calls of procedures, and in definitions of indexes and privileges
	fullOuterJoins = 2                         // of levels of outer joins
	forwardOnlyBit = 1 << 1                    // of kinds of result sets
	readOnlyBit    = 1 << 1                    // of kinds of concurrency
	noIsolationBit = 1 << 0
	repeatableRead = 3                                      // of isolation levels
	isolationBits  = 1<<1 | 1<<2 | 1<<repeatableRead | 1<<4 // with read uncommitted, read committed and serializable
)

// The limits of docs/limits.md.
const (
	maxName          = 63
	maxColumnName    = 255
	maxIndexColumns  = 32
	maxSelectColumns = 1 << 16
)

// newSqlInfo declares what this server can do. Keep it accurate, because clients turn features on and off by it. A
// limit of 0 means no limit, or an unknown one.
func newSqlInfo(cfg *Config) sqlInfo {
	info := serverInfo(cfg)
	for _, group := range []sqlInfo{syntaxInfo(), supportInfo(), limitInfo(cfg)} {
		maps.Copy(info, group)
	}
	return info
}

// adjustForJDBC departs from FlightSql.proto where the JDBC driver does. That driver reads the level of outer joins as a
// bit mask, and fails unless the isolation level has 64 bits.
func (info sqlInfo) adjustForJDBC() {
	info[flightsql.SqlInfoOuterJoinsSupportLevel] = int32(outerJoinBits)
	info[flightsql.SqlInfoDefaultTransactionIsolation] = int64(info[flightsql.SqlInfoDefaultTransactionIsolation].(int32))
}

func serverInfo(cfg *Config) sqlInfo {
	return sqlInfo{
		flightsql.SqlInfoFlightSqlServerName:                        "Skein",
		flightsql.SqlInfoFlightSqlServerVersion:                     cfg.Version,
		flightsql.SqlInfoFlightSqlServerArrowVersion:                arrow.PkgVersion,
		flightsql.SqlInfoFlightSqlServerReadOnly:                    false,
		flightsql.SqlInfoFlightSqlServerSql:                         true,
		flightsql.SqlInfoFlightSqlServerSubstrait:                   false,
		flightsql.SqlInfoFlightSqlServerSubstraitMinVersion:         nil,
		flightsql.SqlInfoFlightSqlServerSubstraitMaxVersion:         nil,
		flightsql.SqlInfoFlightSqlServerTransaction:                 int32(flightsql.SqlTransactionNone),
		flightsql.SqlInfoFlightSqlServerCancel:                      true,
		flightsql.SqlInfoFlightSqlServerStatementTimeout:            int32(0), // of prepared statements, which do not expire
		flightsql.SqlInfoFlightSqlServerBulkIngestion:               true,
		flightsql.SqlInfoFlightSqlServerIngestTransactionsSupported: false,
	}
}

// transactionInfo has the entries that differ when transaction support is announced.
func transactionInfo() sqlInfo {
	return sqlInfo{
		flightsql.SqlInfoFlightSqlServerTransaction:                 int32(flightsql.SqlTransactionSavepoint),
		flightsql.SqlInfoFlightSqlServerIngestTransactionsSupported: true,
		flightsql.SqlInfoDefaultTransactionIsolation:                int32(repeatableRead),
		flightsql.SqlInfoTransactionsSupported:                      true,
		flightsql.SqlInfoSupportedTransactionsIsolationlevels:       int32(isolationBits),
		flightsql.SqlInfoSavePointsSupported:                        true,
	}
}

func syntaxInfo() sqlInfo {
	return sqlInfo{
		flightsql.SqlInfoDDLCatalog:                                          false,
		flightsql.SqlInfoDDLSchema:                                           true,
		flightsql.SqlInfoDDLTable:                                            true,
		flightsql.SqlInfoIdentifierCase:                                      int32(flightsql.SqlCaseSensitivityLowerCase),
		flightsql.SqlInfoIdentifierQuoteChar:                                 `"`,
		flightsql.SqlInfoQuotedIdentifierCase:                                int32(flightsql.SqlCaseSensitivityUnknown), // quoted names keep their case, for which the enumeration has no value
		flightsql.SqlInfoNullOrdering:                                        int32(flightsql.SqlNullOrderingSortHigh),
		flightsql.SqlInfoKeywords:                                            keywords(),
		flightsql.SqlInfoNumericFunctions:                                    functionsNamed(numericFunctions),
		flightsql.SqlInfoStringFunctions:                                     functionsNamed(stringFunctions),
		flightsql.SqlInfoSystemFunctions:                                     functionsNamed(systemFunctions),
		flightsql.SqlInfoDateTimeFunctions:                                   functionsNamed(datetimeFunctions),
		flightsql.SqlInfoSearchStringEscape:                                  `\`,
		flightsql.SqlInfoExtraNameChars:                                      "$",
		flightsql.SqlInfoSupportsColumnAliasing:                              true,
		flightsql.SqlInfoNullPlusNullIsNull:                                  true,
		flightsql.SqlInfoSupportsConvert:                                     conversions(),
		flightsql.SqlInfoSupportsTableCorrelationNames:                       true,
		flightsql.SqlInfoSupportsDifferentTableCorrelationNames:              false,
		flightsql.SqlInfoSupportsExpressionsInOrderBy:                        true,
		flightsql.SqlInfoSupportsOrderByUnrelated:                            true,
		flightsql.SqlInfoSupportedGroupBy:                                    int32(groupByBits),
		flightsql.SqlInfoSupportsLikeEscapeClause:                            true,
		flightsql.SqlInfoSupportsNonNullableColumns:                          true,
		flightsql.SqlInfoSupportedGrammar:                                    int32(grammarBits),
		flightsql.SqlInfoANSI92SupportedLevel:                                int32(ansi92Bits),
		flightsql.SqlInfoSupportsIntegrityEnhancementFacility:                true,
		flightsql.SqlInfoOuterJoinsSupportLevel:                              int32(fullOuterJoins),
		flightsql.SqlInfoSchemaTerm:                                          "schema",
		flightsql.SqlInfoProcedureTerm:                                       "procedure",
		flightsql.SqlInfoCatalogTerm:                                         "catalog",
		flightsql.SqlInfoCatalogAtStart:                                      true,
		flightsql.SqlInfoSchemasSupportedActions:                             int32(qualifierBits),
		flightsql.SqlInfoCatalogsSupportedActions:                            int32(qualifierBits),
		flightsql.SqlInfoSupportedPositionedCommands:                         int32(0),
		flightsql.SqlInfoSelectForUpdateSupported:                            true,
		flightsql.SqlInfoStoredProceduresSupported:                           false,
		flightsql.SqlInfoSupportedSubqueries:                                 int32(subqueryBits),
		flightsql.SqlInfoCorrelatedSubqueriesSupported:                       true,
		flightsql.SqlInfoSupportedUnions:                                     int32(unionBits),
		flightsql.SqlInfoStoredFunctionsUsingCallSyntaxSupported:             false,
		flightsql.SqlInfoNamedParametersSupported:                            false,
		flightsql.SqlInfoLocatorsUpdateCopy:                                  false,
		flightsql.SqlInfoMaxRowSizeIncludesBlobs:                             true,
		flightsql.SqlInfoSupportedResultSetTypes:                             int32(forwardOnlyBit),
		flightsql.SqlInfoSupportedConcurrenciesForResultSetUnspecified:       int32(readOnlyBit),
		flightsql.SqlInfoSupportedConcurrenciesForResultSetForwardOnly:       int32(readOnlyBit),
		flightsql.SqlInfoSupportedConcurrenciesForResultSetScrollSensitive:   int32(0),
		flightsql.SqlInfoSupportedConcurrenciesForResultSetScrollInsensitive: int32(0),
	}
}

func supportInfo() sqlInfo {
	return sqlInfo{
		flightsql.SqlInfoBatchUpdatesSupported:                 true,
		flightsql.SqlInfoDefaultTransactionIsolation:           int32(0), // none, unless transactionInfo applies
		flightsql.SqlInfoTransactionsSupported:                 false,
		flightsql.SqlInfoSupportedTransactionsIsolationlevels:  int32(noIsolationBit),
		flightsql.SqlInfoDataDefinitionCausesTransactionCommit: false,
		flightsql.SqlInfoDataDefinitionsInTransactionsIgnored:  false,
		flightsql.SqlInfoSavePointsSupported:                   false,
	}
}

func limitInfo(cfg *Config) sqlInfo {
	return sqlInfo{
		flightsql.SqlInfoMaxBinaryLiteralLen: int64(0),
		flightsql.SqlInfoMaxCharLiteralLen:   int64(0),
		flightsql.SqlInfoMaxColumnNameLen:    int64(maxColumnName),
		flightsql.SqlInfoMaxColumnsInGroupBy: int64(0),
		flightsql.SqlInfoMaxColumnsInIndex:   int64(maxIndexColumns),
		flightsql.SqlInfoMaxColumnsInOrderBy: int64(0),
		flightsql.SqlInfoMaxColumnsInSelect:  int64(maxSelectColumns),
		flightsql.SqlInfoMaxColumnsInTable:   int64(sql.MaxColumns),
		flightsql.SqlInfoMaxConnections:      int64(0),
		flightsql.SqlInfoMaxCursorNameLen:    int64(maxName),
		flightsql.SqlInfoMaxIndexLen:         int64(0),
		flightsql.SqlInfoDBSchemaNameLen:     int64(maxName),
		flightsql.SqlInfoMaxProcedureNameLen: int64(maxName),
		flightsql.SqlInfoMaxCatalogNameLen:   int64(maxName),
		flightsql.SqlInfoMaxRowSize:          int64(0),
		flightsql.SqlInfoMaxStatementLen:     int64(sql.MaxRequestBytes),
		flightsql.SqlInfoMaxStatements:       int64(cfg.MaxStatements),
		flightsql.SqlInfoMaxTableNameLen:     int64(maxName),
		flightsql.SqlInfoMaxTablesInSelect:   int64(sql.MaxTableRefs),
		flightsql.SqlInfoMaxUsernameLen:      int64(maxName),
	}
}

// The JDBC and ODBC function names that Skein uses or may come to use. Only those that exist are reported to clients.
var (
	numericFunctions = strings.Fields(`abs acos asin atan atan2 ceiling cos cot degrees exp floor log log10 mod pi power
		radians random round sign sin sqrt tan truncate`)
	stringFunctions = strings.Fields(`ascii bit_length char_length character_length chr concat initcap left length lower lpad ltrim
		octet_length position repeat replace reverse right rpad rtrim substring translate trim upper`)
	systemFunctions   = strings.Fields(`coalesce current_database current_schema current_user nullif version`)
	datetimeFunctions = strings.Fields(`age current_date current_timestamp date_part date_trunc extract localtimestamp
		make_date make_timestamp now to_char to_date to_timestamp`)
	// expressions are the functions that are part of the grammar, and so are not in the function registry.
	expressions = strings.Fields(`coalesce current_database current_date current_schema current_timestamp current_user extract
		localtimestamp now nullif position substring trim version`)
)

// functionsNamed filters names down to the functions that SQL can call.
func functionsNamed(names []string) []string {
	known := exec.ScalarNames()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(known, name)
		return !found && !slices.Contains(expressions, name)
	})
}

// sql92Keywords are reserved words that clients expect of any database.
var sql92Keywords = strings.Fields(`all and any as asc authorization both case cast check collate collation column constraint
	create cross current_date current_time current_timestamp current_user default deferrable desc distinct else end except
	false fetch for foreign from full grant group having in initially inner intersect into is join leading left like natural
	not null on only or order outer overlaps primary references right select session_user some table then to trailing true
	union unique user using when where with`)

// keywords are the reserved words beyond SQL-92's.
func keywords() []string {
	return slices.DeleteFunc(sql.ReservedWords(), func(w string) bool { return slices.Contains(sql92Keywords, w) })
}

// convertible lists the SQL types that have a code in Flight SQL's table of conversions.
var convertible = []struct {
	to flightsql.SqlSupportsConvert
	dt arrow.DataType
}{
	{flightsql.SqlConvertBigInt, catalog.BigInt},
	{flightsql.SqlConvertBinary, catalog.Bytea},
	{flightsql.SqlConvertBit, catalog.Boolean},
	{flightsql.SqlConvertChar, catalog.Text},
	{flightsql.SqlConvertDate, catalog.Date},
	{flightsql.SqlConvertDecimal, catalog.Decimal(catalog.MaxDecimalPrecision, 9)},
	{flightsql.SqlConvertFloat, catalog.Double},
	{flightsql.SqlConvertInteger, catalog.Integer},
	{flightsql.SqlConvertIntervalDayTime, catalog.Interval},
	{flightsql.SqlConvertIntervalYearMonth, catalog.Interval},
	{flightsql.SqlConvertLongVarbinary, catalog.Bytea},
	{flightsql.SqlConvertLongVarchar, catalog.Text},
	{flightsql.SqlConvertNumeric, catalog.Decimal(catalog.MaxDecimalPrecision, 9)},
	{flightsql.SqlConvertReal, catalog.Real},
	{flightsql.SqlConvertSmallInt, catalog.SmallInt},
	{flightsql.SqlConvertTime, catalog.Time},
	{flightsql.SqlConvertTimestamp, catalog.Timestamp},
	{flightsql.SqlConvertVarbinary, catalog.Bytea},
	{flightsql.SqlConvertVarchar, catalog.Text},
}

// conversions maps each source type of CAST to its possible target types.
func conversions() map[int32][]int32 {
	out := make(map[int32][]int32, len(convertible))
	for _, from := range convertible {
		for _, to := range convertible {
			if exec.CanCast(from.dt, to.dt, true) {
				out[int32(from.to)] = append(out[int32(from.to)], int32(to.to))
			}
		}
	}
	return out
}

// transactionsHeader is the request header with which a client turns the announcement of transaction support on or off.
const transactionsHeader = "skein-transactions"

// DoGetSqlInfo announces transactions only on request. Python's ADBC turns autocommit off if the server announces them,
// and a script that never commits would lose its writes.
func (s *metadataService) DoGetSqlInfo(ctx context.Context, cmd flightsql.GetSqlInfo) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	if err := s.cluster.Lease.Confirm(ctx, stmtstate.None); err != nil {
		return nil, nil, fail(ctx, s.engine, err)
	}
	announce := s.cluster.Current().Meta.SettingBool(metastore.SettingAnnounceTransactions)
	for _, value := range metadata.ValueFromIncomingContext(ctx, transactionsHeader) {
		switch strings.ToLower(value) {
		case "on", "true", "1":
			announce = true
		case "off", "false", "0":
			announce = false
		default:
			return nil, nil, fail(ctx, s.engine, sqlstate.New(sqlstate.InvalidParameter, "the header %s is %.40q", transactionsHeader, value).WithHint("It takes on or off."))
		}
	}
	batch, err := s.infoOf(ctx, announce).batch(cmd.GetInfo())
	if err != nil {
		return nil, nil, fail(ctx, s.engine, err)
	}
	chunks := make(chan flight.StreamChunk, 1)
	chunks <- flight.StreamChunk{Data: batch}
	close(chunks)
	return batch.Schema(), chunks, nil
}

// infoOf returns the entries for the caller.
func (s *metadataService) infoOf(ctx context.Context, transactions bool) sqlInfo {
	info, who := maps.Clone(s.info), s.cluster.Signer.Caller(ctx)
	info[flightsql.SqlInfoAllTablesAreASelectable] = who.Superuser || s.cluster.Current().Meta.AccessOf(who.User).Is(privilege.AllAccess)
	idle := s.sessions.Defaults(ctx, nil).Limited().IdleInTransaction
	info[flightsql.SqlInfoFlightSqlServerTransactionTimeout] = int32(min(idle.Milliseconds(), math.MaxInt32))
	if transactions {
		maps.Copy(info, transactionInfo())
	}
	if isJava(ctx) {
		info.adjustForJDBC()
	}
	return info
}
