package session

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"skein/catalog"
	"skein/internal/exec/scalar/dateorder"
	"skein/sql"
	"skein/sqlstate"
)

// The settings that reflect the state of a transaction or a login. Setting one makes the gateway change that state.
const (
	ReadOnlySetting      = "transaction_read_only"
	AuthorizationSetting = "session_authorization"
)

// ForPostgreSQL returns the defaults of a PostgreSQL client, where s has those of a Flight client.
func (s *Settings) ForPostgreSQL() *Settings {
	out := *s
	out.PostgreSQL, out.PostgreSQLTransactions, out.NoCopyHeader = true, true, true
	out.NumericRules, out.DefaultIsolation = catalog.PostgreSQLNumerics.String(), ReadCommitted
	out.SearchPath, out.defaults = []string{UserSchema, catalog.DefaultSchema}, &out
	return &out
}

// Sends reports whether client_min_messages lets a message of a level through, such as "notice" or "warning".
func (s *Settings) Sends(level string) bool {
	return slices.Index(messageLevels, level) >= slices.Index(messageLevels, cmp.Or(s.text("client_min_messages"), "notice"))
}

// ISOIntervals reports whether IntervalStyle is iso_8601.
func (s *Settings) ISOIntervals() bool { return s.text("IntervalStyle") == "iso_8601" }

// EscapeBytea reports whether bytea_output is escape.
func (s *Settings) EscapeBytea() bool { return s.text("bytea_output") == "escape" }

// DateOrder returns skein.date_order, or "" for auto.
func (s *Settings) DateOrder() string {
	if order := s.text(dateorder.Setting); order != string(dateorder.Auto) {
		return order
	}
	return ""
}

// FloatDigits returns extra_float_digits.
func (s *Settings) FloatDigits() int {
	n, _ := strconv.Atoi(cmp.Or(s.text("extra_float_digits"), "1")) // Set has checked it.
	return n
}

// Reported lists the names and values that a PostgreSQL server reports whenever they change, in a fixed order.
func (s *Settings) Reported() [][2]string {
	out := make([][2]string, len(reported))
	for i, v := range reported {
		out[i] = [2]string{v.name, v.show(s)}
	}
	return out
}

var reported = func() (list []*variable) {
	for name := range strings.FieldsSeq(`application_name client_encoding datestyle default_transaction_read_only in_hot_standby integer_datetimes
		intervalstyle is_superuser server_encoding server_version session_authorization standard_conforming_strings timezone`) {
		list = append(list, byName[name])
	}
	return list
}()

var messageLevels = []string{"debug5", "debug4", "debug3", "debug2", "debug1", "debug", "log", "info", "notice", "warning", "error"}

const noEffect = "has no effect"

// unlisted are the settings that only a PostgreSQL client's SHOW ALL lists. Any client may use them. Each accepts only
// the values that Skein implements, or that cannot change a result. The list is never written to.
var unlisted = slices.Concat([]variable{
	mirror,
	dumpRollups,
	definitionScales,
	fixed("array_nulls", "whether NULL in the text of an array is a null element", "on"),
	constant("block_size", "size of the unit that relpages counts", "8192"),
	choice("bytea_output", "form of bytea in a result that is sent as text", "hex", "escape"),
	choice("client_min_messages", "lowest level of the messages that a PostgreSQL client gets", append([]string{"notice"}, messageLevels...)...),
	stored("DateStyle", "form of dates as text, and order of the fields in their input", "ISO, MDY", "string", readDateStyle).asList(),
	choice("default_table_access_method", "access method of new tables", "heap"),
	choice("default_tablespace", "tablespace of new tables", "", "pg_default"),
	fixed("default_with_oids", "whether new tables have a column oid", "off"),
	number("extra_float_digits", "digits of floats in a result that is sent as text; above 0, as many as are needed", "1", -15, 3),
	fixed("idle_session_timeout", "idle connections are closed after this time, 0 for never", "0"),
	constant("in_hot_standby", "whether the server is a standby", "off"),
	constant("integer_datetimes", "whether timestamps are integers", "on"),
	choice("IntervalStyle", "form of intervals in a result that is sent as text", "postgres", "iso_8601"),
	readOnly("is_superuser", "whether the current role is a superuser", func(s *Settings) string { return onOff(s.Superuser) }),
	constant("lc_collate", "order of texts, which is that of their bytes", "C"),
	constant("lc_ctype", "classification of characters", "C.UTF-8"),
	locale("lc_messages", "language of messages", "en_US.UTF-8", "en_US.utf8"),
	locale("lc_monetary", "locale of currency symbols in to_char"),
	locale("lc_numeric", "locale of numbers in to_char"),
	locale("lc_time", "locale of the names of months and days in to_char", "en_US.UTF-8", "en_US.utf8"),
	readOnly("max_connections", "sessions that the gateway has at most", func(s *Settings) string { return strconv.Itoa(s.maxSessions) }),
	constant("max_function_args", "arguments that a client may assume a function to take", "100"),
	constant("max_identifier_length", "bytes of the longest name", "63"),
	constant("max_index_keys", "columns that a client may assume an index to take", "32"),
	constant("max_prepared_transactions", "transactions that PREPARE TRANSACTION can keep", "0"),
	choice("password_encryption", "form in which a client may send a new password", "scram-sha-256"),
	fixed("quote_all_identifiers", "whether generated SQL quotes every name", "off"),
	readOnly("server_version_num", "version of PostgreSQL as a number", func(s *Settings) string {
		return sql.PostgresVersionFor(s.PostgreSQL)[:2] + "0000"
	}),
	{
		name: AuthorizationSetting, doc: "user who has logged in",
		set: func(s *Settings, v []string) error {
			if v[0] != s.User {
				return sqlstate.New(sqlstate.FeatureNotSupported, "SET SESSION AUTHORIZATION to another user is not supported").WithHint("Use SET ROLE.")
			}
			return nil
		},
		copy: func(_, _ *Settings) {},
		show: func(s *Settings) string { return s.User },
	},
	{
		name: "query_cache", doc: "whether queries may reuse the partial aggregates of earlier ones", kind: "bool",
		set: func(s *Settings, v []string) error {
			on, err := boolean("query_cache", v[0])
			if err != nil {
				return invalidValue("query_cache", v[0]).WithHint("Use on, or off or 0. The size is a setting of each worker.")
			}
			s.NoQueryCache = !on
			return nil
		},
		copy: func(to, from *Settings) { to.NoQueryCache = from.NoQueryCache },
		show: func(s *Settings) string { return onOff(!s.NoQueryCache) },
	},
	{
		name: "row_security", doc: "off makes a statement fail if row-level security would apply to it", kind: "bool",
		set: func(s *Settings, v []string) error {
			on, err := boolean("row_security", v[0])
			s.NoRowSecurity = !on
			return err
		},
		copy: func(to, from *Settings) { to.NoRowSecurity = from.NoRowSecurity },
		show: func(s *Settings) string { return onOff(!s.NoRowSecurity) },
	},
	replicationRole(),
	readOnly("skein.backend_pid", "number of a PostgreSQL client's connection, or 0", func(s *Settings) string { return fmt.Sprint(s.ProcessID) }),
	{
		name: "skein.copy_header", doc: "default of HEADER in COPY TO a CSV file", kind: "bool",
		set: func(s *Settings, v []string) error {
			header, err := boolean("skein.copy_header", v[0])
			s.NoCopyHeader = !header
			return err
		},
		copy: func(to, from *Settings) { to.NoCopyHeader = from.NoCopyHeader },
		show: func(s *Settings) string { return onOff(!s.NoCopyHeader) },
	},
	choice(dateorder.Setting, "order of day, month and year in the casts of DuckDB's dialect", "auto", "dmy", "mdy", "ymd"),
	readOnly("skein.token_life", "seconds for which the gateway's login tokens are valid", func(s *Settings) string {
		return strconv.Itoa(int(s.TokenLife.Seconds()))
	}),
	transactionRules,
	readOnly("skein_version", "version of the gateway", func(s *Settings) string { return s.ServerVersion }),
	choice("temp_tablespaces", "tablespaces of temporary tables", "", "pg_default"),
	choice("timezone_abbreviations", "set of the abbreviations of time zones", "Default"),
	transactionReadOnly,
	fixed("transaction_timeout", "transactions that last longer are aborted, 0 for never", "0"),
	fixed("transform_null_equals", "whether x = NULL means x IS NULL", "off"),

	choice("backslash_quote", noEffect, "safe_encoding", "on"),
	choice("synchronous_commit", noEffect+": a commit is always durable", "on", "off", "local", "remote_write", "remote_apply"),
	choice("xmlbinary", noEffect, "base64", "hex"),
	choice("xmloption", noEffect, "content", "document"),
}, serverFacts, monitored, tuning, ignored(`check_function_bodies=on default_transaction_deferrable=off escape_string_warning=on
	transaction_deferrable=off tcp_keepalives_count=0 tcp_keepalives_idle=0 tcp_keepalives_interval=0`))

var transactionRules = variable{
	name: "skein.transaction_rules", doc: "whether errors, SET, now() and requests of several statements follow skein or postgresql",
	set: func(s *Settings, v []string) error {
		rules := strings.ToLower(v[0])
		s.PostgreSQLTransactions = rules == "postgresql"
		if rules == "skein" || s.PostgreSQLTransactions && s.PostgreSQL {
			return nil
		}
		return invalidValue("skein.transaction_rules", v[0]).WithHint("Use skein. A PostgreSQL client can also use postgresql.")
	},
	copy: func(to, from *Settings) { to.PostgreSQLTransactions = from.PostgreSQLTransactions },
	show: func(s *Settings) string {
		if s.PostgreSQLTransactions {
			return "postgresql"
		}
		return "skein"
	},
}

// replicationRole declares session_replication_role. Loaders set it to replica, so that PostgreSQL skips foreign keys.
func replicationRole() variable {
	v := choice("session_replication_role", "whether foreign keys are checked, which they always are", "origin", "local")
	set := v.set
	v.set = func(s *Settings, values []string) error {
		if !strings.EqualFold(values[0], "replica") {
			return set(s, values)
		}
		return sqlstate.New(sqlstate.InvalidParameter, "session_replication_role cannot be replica, because Skein always checks foreign keys").
			WithHint("Load the referenced tables first, or add the foreign keys after the load, or make them DEFERRABLE and use SET CONSTRAINTS ALL DEFERRED.")
	}
	return v
}

// clientEncoding takes the encodings that need no conversion. As in PostgreSQL, only letters and digits count.
var clientEncoding = stored("client_encoding", "encoding of texts", "UTF8", "string", func(text string) (string, string) {
	switch strings.Join(words(strings.ToLower(text)), "") {
	case "utf8", "unicode":
		return "UTF8", ""
	case "sqlascii":
		return "SQL_ASCII", ""
	}
	return "", "Skein does not convert text. Use UTF8, for example with PGCLIENTENCODING=UTF8."
})

func words(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
}

func readDateStyle(text string) (value, hint string) {
	for _, word := range words(strings.ToLower(text)) {
		if !slices.Contains([]string{"iso", "mdy", "us", "noneuro", "noneuropean", "default"}, word) {
			return "", "The value is always ISO, MDY. Use to_char and to_date for other formats."
		}
	}
	return "ISO, MDY", ""
}

func (v variable) asList() variable {
	v.list = true
	return v
}

func constant(name, doc, value string) variable {
	return readOnly(name, doc, func(*Settings) string { return value })
}

// choice is a setting with one of some values. The first is its default.
func choice(name, doc string, values ...string) variable {
	return stored(name, doc, values[0], "enum", func(text string) (string, string) {
		if on, err := boolean(name, text); err == nil {
			text = onOff(on)
		}
		if at := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, text) }); at >= 0 {
			return values[at], ""
		}
		return "", "Skein accepts only '" + strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), "', '") + "'."
	})
}

func locale(name, doc string, others ...string) variable {
	v := choice(name, doc, append([]string{"C", "POSIX", "C.UTF-8", "C.utf8"}, others...)...)
	v.kind = "string"
	return v
}

func number(name, doc, initial string, least, most int) variable {
	return stored(name, doc, initial, "integer", func(text string) (string, string) {
		if n, err := strconv.Atoi(strings.TrimSpace(text)); err == nil && least <= n && n <= most {
			return strconv.Itoa(n), ""
		}
		return "", "Use a whole number from " + strconv.Itoa(least) + " to " + strconv.Itoa(most) + "."
	})
}

// amount declares a time or size setting that has no effect. A number without a unit counts in the unit bare.
func amount(name, initial, bare string, units []unit) variable {
	v := stored(name, noEffect, initial, "integer", func(text string) (string, string) {
		if n, ok := readUnits(text, unitSize(bare, units), units); ok {
			return spellUnits(n, units), ""
		}
		return "", "Use an amount such as '" + initial + "'."
	})
	v.unit, v.units = bare, units
	return v
}

// ignoredReal declares a setting that has no effect, and takes a number that is not negative.
func ignoredReal(name, initial string) variable {
	return stored(name, noEffect, initial, "real", func(text string) (string, string) {
		if x, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil && x >= 0 && x <= math.MaxFloat64 {
			return strconv.FormatFloat(x, 'g', 6, 64), ""
		}
		return "", "Use a number that is not negative."
	})
}

// ignored declares settings that have no effect, from pairs of a name and a default. The default's form determines the
// type.
func ignored(pairs string) (list []variable) {
	for pair := range strings.FieldsSeq(pairs) {
		switch name, initial, _ := strings.Cut(pair, "="); {
		case initial == "on" || initial == "off":
			v := choice(name, noEffect, initial, "on", "off")
			v.kind = "bool"
			list = append(list, v)
		case strings.Contains(initial, "."):
			list = append(list, ignoredReal(name, strings.TrimSuffix(initial, ".0")))
		default:
			list = append(list, number(name, noEffect, initial, 0, math.MaxInt32))
		}
	}
	return list
}
