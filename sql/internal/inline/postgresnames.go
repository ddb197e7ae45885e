package inline

import (
	"slices"
	"strings"
)

// IsPostgresName reports whether PostgreSQL also has a built-in function with the name. Only such a built-in function
// takes precedence over a user's function. Programs for PostgreSQL define their own year or median, and must get their
// own. A new built-in function that is not listed here therefore changes the meaning of no existing call.
func IsPostgresName(name string) bool {
	return slices.Contains(postgresNames, name) || slices.ContainsFunc(postgresPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

var postgresPrefixes = []string{"has_", "jsonb_", "pg_", "regr_", "to_reg"}

var postgresNames = strings.Fields(`
	abs acos acosd acosh age any_value array_agg array_append array_cat array_dims array_fill array_length array_lower array_ndims
	array_position array_positions array_prepend array_remove array_replace array_sample array_shuffle array_to_json array_to_string
	array_upper ascii asin asind asinh atan atan2 atan2d atand atanh avg bit_and bit_count bit_length bit_or bit_xor bool_and bool_or
	btrim cardinality cbrt ceil ceiling char_length character_length chr clock_timestamp col_description concat concat_ws convert
	convert_from convert_to corr cos cosd cosh cot cotd count covar_pop covar_samp cume_dist current_database current_schema
	current_setting currval date_add date_bin date_part date_subtract date_trunc decode degrees dense_rank div encode enum_first enum_last
	enum_range erf erfc every exp extract factorial first_value floor format format_type gcd gen_random_uuid generate_series
	generate_subscripts get_bit get_byte hashtext initcap is_normalized isfinite json_agg json_array_elements json_array_elements_text
	json_array_length json_build_array json_build_object json_each json_each_text json_extract_path json_extract_path_text json_object
	json_object_agg json_object_keys json_populate_record json_populate_recordset json_strip_nulls json_to_record json_to_recordset
	json_typeof justify_days justify_hours justify_interval lag last_value lastval lcm lead left length like ln log log10 lower lpad ltrim
	make_date make_interval make_time make_timestamp make_timestamptz max md5 min min_scale mod mode nextval normalize now nth_value ntile
	num_nonnulls num_nulls obj_description octet_length overlaps overlay parse_ident percent_rank percentile_cont percentile_disc pi
	position pow power quote_ident quote_literal quote_nullable radians random random_normal rank regexp_count regexp_instr regexp_like
	regexp_match regexp_matches regexp_replace regexp_split_to_array regexp_split_to_table regexp_substr repeat replace reverse right
	round row_number row_to_json rpad rtrim scale set_bit set_byte setseed setval sha224 sha256 sha384 sha512 shobj_description sign
	similar_to_escape sin sind sinh split_part sqrt starts_with statement_timestamp stddev stddev_pop stddev_samp string_agg
	string_to_array string_to_table strpos substr substring sum tan tand tanh timeofday timezone to_ascii to_bin to_char to_date to_hex
	to_json to_jsonb to_number to_oct to_timestamp transaction_timestamp translate trim_array trim_scale trunc unicode_assigned unistr
	unnest upper uuid_extract_timestamp uuid_extract_version var_pop var_samp variance version width_bucket xmlexists`)
