"""Writes a cluster's rows as COPY TO writes CSV.

The server turns the values into text. pyarrow's writer would quote all of it.
"""

from collections.abc import Sequence

import pyarrow as pa
import pyarrow.compute as pc

from .exceptions import refusal


def as_text(value: str, column: pa.DataType) -> str:
    """Return SQL for the text of a value. A struct is a JSON object."""
    return f"{_with_json(value, column)}::text"


def _with_json(value: str, column: pa.DataType) -> str:
    if pa.types.is_struct(column):
        return f"to_json({value})::text"
    if column.num_fields and (item := _with_json("x", column.field(0).type)) != "x":
        return f"list_transform({value}, lambda x: {item})"
    return value


def write(
    reader: pa.RecordBatchReader, sink: pa.NativeFile, delimiter: str, header: bool
) -> None:
    """Write columns of text."""
    if len(delimiter) != 1 or delimiter in '"\r\n':
        raise refusal(
            "22023",
            f"the delimiter cannot be {delimiter!r}",
            "Pass one character other than a quote or a line end.",
        )
    if header:
        sink.write(_lines([pa.array([n]) for n in reader.schema.names], delimiter))
    for batch in reader:
        sink.write(_lines(batch.columns, delimiter))


def _lines(columns: Sequence[pa.Array], delimiter: str) -> pa.Buffer:
    # A reader that detects the delimiter could mistake the other usual ones for it.
    special = rf'^$|^\s|^\\\.$|["\r\n,;\t|\x{{feff}}\x{{{ord(delimiter):x}}}]'
    text = pa.large_string()
    empty, quote, between, end = pa.array(["", '"', delimiter, "\n"], text)
    join, fields = pc.binary_join_element_wise, []
    for column in columns:
        field = column.cast(text)
        needs_quotes = pc.match_substring_regex(field, special)
        if needs_quotes.true_count:
            quoted = join(quote, pc.replace_substring(field, '"', '""'), quote, empty)
            field = pc.if_else(needs_quotes, quoted, field)
        fields.append(field.fill_null(empty))
    lines = join(join(*fields, between), end, empty)
    whole = pa.LargeListArray.from_arrays([0, len(lines)], lines)
    return pc.binary_join(whole, empty)[0].as_buffer()
