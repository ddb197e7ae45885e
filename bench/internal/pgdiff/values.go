package pgdiff

import (
	"regexp"
	"strings"
)

func list(s string) []string { return strings.Split(s, "¦") }

// values holds valid edge values of each type, in text form.
var values = map[string][]string{
	"boolean":          list("true¦false"),
	"smallint":         list("0¦1¦-1¦2¦7¦-13¦255¦32767¦-32768"),
	"integer":          list("0¦1¦1¦2¦2¦3¦-1¦-2¦5¦12¦31¦64¦-100¦2024¦2147483647¦-2147483648"),
	"bigint":           list("0¦1¦-1¦2¦10¦-7¦4294967296¦9007199254740993¦9223372036854775807¦-9223372036854775808"),
	"real":             list("0¦-0¦1¦-1.5¦0.1¦2.5¦16777216¦3e38¦1e-37¦NaN¦Infinity¦-Infinity"),
	"double precision": list("0¦-0¦1¦-1¦0.5¦-0.5¦0.1¦2.5¦3.5¦30¦45¦90¦-180¦1234.5678¦1e15¦1e-7¦1e308¦-1e308¦1e-300¦NaN¦Infinity¦-Infinity"),
	"decimal":          list("0¦1¦-1¦0.5¦-0.5¦2.50¦0.001¦10¦99.995¦-1234.5678¦1234567.89¦999999999999999999¦12345678901234567890.12345"),
	"numeric":          list("0¦1.0¦1.00¦-2.5¦0.33333333333333333333¦1e-45¦-1e45¦NaN¦Infinity¦-Infinity"),
	"text":             list(`¦ ¦a¦b¦,¦abc¦ABC¦abcabc¦a,b,,c¦  pad  ¦Hello wORLD¦it's¦a"b¦a\b¦50%_¦größe¦日本語¦😀x¦12¦ab12 cd345¦select¦` + "one\ntwo"),
	"bytea":            list(`¦\x00¦\xff¦abc¦\x00ff10005c27¦\xc3a4¦a`),
	"date":             list("1970-01-01¦1969-12-31¦2000-02-29¦2023-01-01¦2024-01-31¦2024-03-10¦2024-12-30¦1900-03-01¦0001-01-01¦9999-12-31"),
	"time":             list("00:00¦00:00:00.000001¦09:05:07¦12:00¦13:45:30.5¦23:59:59.999999"),
	"timestamp":        list("1970-01-01¦1969-12-31 23:59:59.5¦2000-02-29 12:00¦2021-01-03 00:30¦2024-01-31 13:45:30.123456¦2024-03-10 02:30¦2024-11-03 01:30¦0001-01-01¦9999-12-31 23:59:59.999999"),
	"timestamptz":      list("1970-01-01 00:00+00¦1969-12-31 23:59:59.5+00¦2000-02-29 12:00+05:30¦2024-01-31 23:45:30.123456-08¦2024-03-10 07:00+00¦2024-11-03 05:30+00¦2100-07-01 00:00+00"),
	"interval":         list("0 seconds¦1 microsecond¦15 minutes¦-90 minutes¦25 hours¦1 day¦-35 days¦1 month¦-14 months¦1 month -1 day¦-1 day 2 hours¦1 year 2 months 3 days 04:05:06.789¦200000000 days"),
	"uuid":             list("00000000-0000-0000-0000-000000000000¦ffffffff-ffff-ffff-ffff-ffffffffffff¦3f2b8c1e-9d4a-4c6b-8e7f-0a1b2c3d4e5f¦c232ab00-9414-11ec-b3c8-9f6bdeced846"),
	"json":             documents,
	"jsonb":            documents,
	"integer[]":        list("{}¦{1}¦{1,2,3}¦{3,1,1,2}¦{NULL}¦{2,NULL,-1}"),
	"numeric[]":        list("{}¦{1.0}¦{-2.50,1,1.00,1e45}¦{NaN,NULL,0.0}"),
	"text[]":           list(`{}¦{a}¦{b}¦{a,b}¦{b,0}¦{-1}¦{a,NULL}¦{"",abc,"x y","NULL"}`),
}

var documents = list(`null¦true¦1¦-1.50¦1e3¦"a"¦"x\n\u00e4\""¦[]¦{}¦[1, 2,3]¦["a",null,{"a":null}]¦{"a":1}¦{"b":[1,"abc"], "a":{"b":2}}¦{"abc":1,"b":null,"abc":2}¦12345678901234567890`)

// inputs holds further spellings for each type's input function. Some are invalid.
var inputs = map[string][]string{
	"boolean":  list("t¦ F ¦yes¦n¦on¦of¦o¦1¦0¦2¦tru¦"),
	"smallint": numbers, "integer": numbers, "bigint": numbers, "real": numbers, "double precision": numbers, "decimal": numbers,
	"date": moments, "timestamp": moments, "timestamptz": moments,
	"time":  list("4:05¦040506¦04:05 PM¦12:00 AM¦13:00 PM¦24:00¦23:59:60¦04:05:06.7891239¦04:05:06+02¦allballs¦2024-03-05 04:05¦T04:05¦4¦25:00"),
	"bytea": list(`\x¦\xA¦\xDE AD¦\xzz¦a\\b¦\001\377¦\400¦a\b¦ä`),
	"uuid":  list("3F2B8C1E9D4A4C6B8E7F0A1B2C3D4E5F¦{3f2b8c1e-9d4a-4c6b-8e7f-0a1b2c3d4e5f}¦3f2b-8c1e-9d4a-4c6b-8e7f-0a1b-2c3d-4e5f¦3f2b¦"),
	"interval": list("2 03:00:00¦-2 03:00¦1-2¦-1-2 +3 -4:05:06¦1.1 years¦1.5 months¦1.75 weeks¦0.5 days¦@ 1 min ago¦1 day 2 hours ago¦5¦1:30¦1:30.5¦100:00:00¦" +
		"P1Y2M3DT4H5M6.5S¦P2W¦PT-5M¦P0001-02-03T04:05:06¦P¦1h30m¦3 decades¦1 century¦2 ms¦1 day 1 day¦1 fortnight¦1:60¦2147483648 days¦"),
	"json": oddDocuments, "jsonb": oddDocuments,
	"integer[]": list(`{ 1 , 2 }¦{"1",null}¦{1,}¦{1¦1,2¦{a}¦{1}x¦`),
	"text[]":    list(`{ a b , c }¦{"a\"b",c\,d}¦{null,"null"}¦{a"b}¦{,}`),
}

var (
	fields  = list("microseconds¦milliseconds¦second¦minute¦hour¦day¦week¦month¦quarter¦year¦decade¦century¦millennium¦dow¦isodow¦doy¦isoyear¦epoch¦julian¦timezone¦DAYS¦nothing")
	numbers = list(" 12 ¦+5¦-0¦007¦1.¦.5¦1.5¦1e2¦1E-2¦1e¦1_000¦1__0¦0x1F¦0o17¦0b101¦1,000¦- 1¦32768¦2147483648¦9223372036854775808¦1e400¦1e-400¦inf¦nan¦")
	moments = list("2024-3-5¦20240305¦2024/03/05¦3/5/2024¦3/5/24¦March 5, 2024¦5 Mar 2024¦05-Mar-2024¦2024-Mar-05¦2024.065¦J2460375¦epoch¦2023-02-29¦13/13/2024¦0000-01-01¦" +
		"2024-03-05T10:20:30Z¦20240305T102030¦2024-03-05 10:20:30.1234567¦2024-03-05 10:20 PM¦2024-03-05 24:00¦2024-03-05 23:59:60¦2024-03-05 10:20+0530¦" +
		"2024-03-05 10:20 -8¦2024-03-05 10:20 PST¦2024-07-05 10:20 Europe/Berlin¦Tue Mar 5 10:20:30 2024¦0044-03-15 BC¦infinity¦2024-03¦")
	oddDocuments = list(`¦ 1 ¦01¦1.¦-0¦1E+2¦0.10e-2¦NaN¦[1,]¦{"a"}¦{a:1}¦1 2¦"\ud83d\ude00"¦"\ud83d"¦"\u0000"¦"\q"¦"\/"¦TRUE`)
)

// hints replaces the values of arguments that have a syntax of their own, or that set
// the size of the result. A pattern matches "function(types) position type". The first match counts.
var hints = []struct {
	argument *regexp.Regexp
	values   []string
}{
	{regexp.MustCompile(`^(date_part|date_trunc|extract)\(.* 1 text$`), fields},
	{regexp.MustCompile(`^(timezone|date_trunc|date_add|date_subtract|make_timestamptz)\(.* text$`), list("UTC¦America/New_York¦Asia/Kolkata¦EST¦UTC+3¦nowhere")},
	{regexp.MustCompile(`^to_(date|timestamp)\(.* 1 text$`), list("2024-03-05¦2024-03-05 13:04:05.25¦05 Mar 2024¦20240305¦3/5/24¦2024-02-30¦2024 065¦11:30 PM")},
	{regexp.MustCompile(`^to_(date|timestamp)\(.* 2 text$`), list("YYYY-MM-DD¦YYYY-MM-DD HH24:MI:SS.MS¦DD Mon YYYY¦YYYYMMDD¦MM/DD/YY¦YYYY DDD¦HH:MI AM¦FXYYYY-MM-DD¦IYYY-IW-ID")},
	{regexp.MustCompile(`^to_char\((time|date|interval).* 2 text$`), list(`YYYY-MM-DD HH24:MI:SS¦HH HH12 AM p.m.¦MS US FF1 FF3 FF6 SSSS¦Y,YYY YYY YY Y¦IYYY IYY IY I IW ID IDDD¦BC a.d. CC¦MONTH Month mon¦FMDay, FMDDth FMMonth¦DAY Dy D DDD¦W WW Q J¦RM rm¦TZ tz TZH:TZM OF¦"at" HH24"h" x¦DDTH¦`)},
	{regexp.MustCompile(`^to_number\(.* 1 text$`), list("12¦-12.5¦1,234.56¦12-¦<12>¦$5¦ 007¦x")},
	{regexp.MustCompile(`^to_(char|number)\(.* 2 text$`), list(`999¦0000¦9,999.99¦FM9,999,990.00¦FM999.99¦9G999D9¦S999¦999S¦999MI¦PL999¦SG999¦999PR¦$999¦999th¦RN¦99V9¦9.99EEEE¦.99¦990.0%`)},
	{regexp.MustCompile(`^(regexp_\w+|!?~\*?|substring)\(.* 2 text$`), list(`¦a¦b*¦^.¦.$¦(a)(x)?¦[0-9]+¦\s+¦(\w+) (\w+)¦a|ab¦[[:upper:]]¦a.*?c¦,¦\d{2}¦(`)},
	{regexp.MustCompile(`^regexp_replace\(.* 3 text$`), list(`¦X¦<\1>¦\&\&¦$1¦\\`)},
	{regexp.MustCompile(`^regexp_\w+\(.* [3-7] text$`), list("¦g¦i¦gi¦n¦z")},
	{regexp.MustCompile(`^((not )?i?like|similar\w*)\(.* 2 text$`), list(`¦%¦_¦a%¦%b%¦_b_¦%\%%¦%C¦___¦gr__e`)},
	{regexp.MustCompile(`like\(.* 3 text$`), list(`¦\¦#¦ab`)},
	{regexp.MustCompile(`^(en|de)code\(.* 2 text$`), list("hex¦base64¦escape¦HEX¦other")},
	{regexp.MustCompile(`^(convert(_from|_to)?|length)\(.* [23] text$`), list("UTF8¦LATIN1¦other")},
	{regexp.MustCompile(`^(is_)?normalized?\(.* 2 text$`), list("NFC¦NFD¦NFKC¦NFKD¦other")},
	{regexp.MustCompile(`^format\(.* 1 text$`), list("%s¦%I¦%L¦%s and %s¦%2$s %1$s¦%5s|%-5s|¦100%%¦%d¦%")},
	{regexp.MustCompile(`^(repeat|[lr]pad|factorial|generate_series|range)\(.* (integer|bigint|decimal|numeric)$`), list("-1¦0¦1¦2¦5¦20")},
}
