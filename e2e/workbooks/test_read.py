"""Skein reads the workbooks that openpyxl, XlsxWriter and LibreOffice write."""

import zipfile
from datetime import date, datetime, time, timedelta

import openpyxl
import pytest
import xlsxwriter
from openpyxl.cell.rich_text import CellRichText, TextBlock
from openpyxl.cell.text import InlineFont
from openpyxl.utils.datetime import CALENDAR_MAC_1904

NAMES = ["id", "name", "price", "day", "at", "start", "paid", "zip"]
ROWS = [
    (1, "Zoë & <Bo>", 1.1, date(2024, 2, 29), datetime(2024, 3, 5, 11), time(0), True, "00501"),
    (2, " two\nlines ", -1e-7, date(1904, 1, 2), datetime(1999, 12, 31, 23, 59, 59, 250000), time(23, 59, 59), False, "12345"),
    (123456789012345, "NA", None, date(9999, 12, 31), None, time(10, 10), None, "1e5"),
]  # fmt: skip


def book_of(*rows, **options):
    book = openpyxl.Workbook(**options)
    for row in rows:
        book.active.append(row)
    return book


def report():
    """Return a workbook as a person lays it out."""
    book = book_of(
        ["Sales, first half"],
        ["Exported:", date(2024, 7, 1)],
        [],
        ["Region", "Zip", "Sales", None, "Both", "Label"],
        [None, None, "Q1", "Q2"],
        ["North", 501, 10, 0.125, "=C6+D6", '=A6&"!"'],
        [None, 12345, 20, 1234.5, "=C7+D7", '=IF(C7>5,"","x")'],
        ["Total", None, "=SUM(C6:C7)", "=SUM(D6:D7)"],
        [],
        ["Source: the ledger"],
    )
    sheet = book.active
    for cells in ["A1:F1", "A4:A5", "B4:B5", "C4:D4", "E4:E5", "F4:F5", "A6:A7"]:
        sheet.merge_cells(cells)
    for row in (6, 7):
        sheet.cell(row, 2).number_format = "00000"
        sheet.cell(row, 4).number_format = "#,##0 [$€-407]"
    sheet["A6"] = CellRichText("No", TextBlock(InlineFont(b=True), "rth"))
    sheet["H40"].number_format = "0.00"
    book.create_sheet("Targets").append(["n"])
    book["Targets"].append([7])
    return book


@pytest.fixture(scope="module", autouse=True)
def workbooks(skein, office):
    books = {
        "plain": book_of(NAMES, *ROWS),
        "iso": book_of(NAMES, *ROWS, iso_dates=True),
        "mac": book_of(NAMES, *ROWS),
        "report": report(),
        "errors": book_of(["n", "ratio"], [2, "=1/A2"], [0, "=1/A3"], [4, "=NA()"]),
        "spans": book_of(["took"], [timedelta(hours=36)], [timedelta(seconds=90)]),
        "early": book_of(["day"], *[[date(1900, m, 1)] for m in (1, 2, 3)]),
    }
    books["mac"].epoch = CALENDAR_MAC_1904
    for name, book in books.items():
        book.save(skein.root / f"{name}.xlsx")
    (skein.root / "typed.csv").write_text("day\n1900-01-01\n1899-06-01\n")
    office("xlsx", *[f"{name}.xlsx" for name in books])


# LibreOffice itself takes an ISO time for text, so saved/iso is left out.
@pytest.mark.parametrize("name", ["plain", "iso", "mac", "saved/plain", "saved/mac"])
def test_typed_cells(skein, name):
    want = [dict(zip(NAMES, row, strict=True)) for row in ROWS]
    assert skein.dicts(f"FROM '{name}.xlsx' ORDER BY id") == want
    skein.cli("load", f"{name}.xlsx", "--table", "t", "--mode", "replace")
    assert skein.dicts("FROM t ORDER BY id") == want


@pytest.mark.parametrize("writer", ["", "saved/"])
def test_durations(skein, writer):
    assert skein.rows(f"SELECT sum(took)::text FROM '{writer}spans.xlsx'") == [
        ("36:01:30",)
    ]


def test_days_before_march_1900(skein, office):
    assert skein.rows("FROM 'early.xlsx'") == [(date(1900, m, 1),) for m in (1, 2, 3)]
    office("xlsx", "typed.csv")
    assert skein.rows("SELECT day FROM 'saved/typed.xlsx'") == [
        (date(1900, 1, 1),),
        (date(1899, 6, 1),),
    ]


def test_report(skein):
    output = skein.cli("load", "saved/report.xlsx", "--table", "report", "--create")
    for told in ["starts in row 4", "ends in row 7", "merged cell A6", '"Targets"']:
        assert told in output
    names = ["region", "zip", "sales_q1", "sales_q2", "both", "label"]
    assert skein.dicts("FROM report ORDER BY zip") == [
        dict(zip(names, ("North", "00501", 10, 0.125, 10.125, "North!"), strict=True)),
        dict(zip(names, ("North", "12345", 20, 1234.5, 1254.5, ""), strict=True)),
    ]
    assert skein.rows("FROM read_xlsx('report.xlsx', sheet = 'Targets')") == [(7,)]
    assert skein.rows(
        "FROM read_xlsx('report.xlsx', range = 'C6:D7', header = false)"
    ) == [(10, 0.125), (20, 1234.5)]


def test_formulas_that_were_never_calculated(skein):
    output = skein.cli("load", "report.xlsx", "--table", "never", "--create", status=1)
    assert "cell E6 was never calculated" in output
    assert skein.rows("SELECT sum(sales_q1)::int FROM 'report.xlsx'") == [(30,)]

    with xlsxwriter.Workbook(skein.root / "zeros.xlsx") as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, ["n", "double"])
        sheet.write_row(1, 0, [2, "=A2*2"])
    assert "never calculated" in skein.cli("sql", "-c", "FROM 'zeros.xlsx'", status=1)
    assert skein.rows("FROM read_xlsx('zeros.xlsx', ignore_errors = true)") == [
        (2, None)
    ]


def test_errors(skein):
    query = "SELECT ratio FROM read_xlsx('saved/errors.xlsx', errors_as_null => {})"
    assert skein.rows(query.format("false")) == [("0.5",), ("#DIV/0!",), ("#N/A",)]
    assert skein.rows(query.format("true")) == [(0.5,), (None,), (None,)]


def test_a_type_that_changes_far_down(skein):
    with xlsxwriter.Workbook(skein.root / "long.xlsx") as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, ["id", "n", "code"])
        for i in range(1, 40_000):
            sheet.write_row(i, 0, [i, i, i])
        sheet.write_row(40_000, 0, [40_000, 0.5, "x"])
    skein.cli("load", "long.xlsx", "--table", "long", "--create")
    for source in ["long", "'long.xlsx'"]:
        assert skein.rows(f"SELECT count(*), min(n), max(code) FROM {source}") == [
            (40_000, 0.5, "x")
        ]


def test_workbooks_in_an_archive(skein):
    with zipfile.ZipFile(skein.root / "sent.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.write(skein.root / "plain.xlsx", "a.xlsx")
        archive.write(skein.root / "saved/mac.xlsx", "b.xlsx")
    assert skein.rows("SELECT count(*), count(DISTINCT day) days FROM 'sent.zip'") == [
        (6, 3)
    ]


def test_other_formats(skein, office):
    office("xlsm", "plain.xlsx")
    assert skein.rows("SELECT count(*) FROM 'saved/plain.xlsm'") == [(3,)]
    for kind in ["xls", "ods"]:
        office(kind, "plain.xlsx")
        output = skein.cli("load", f"saved/plain.{kind}", "--dry-run", status=1)
        assert f"(.{kind})" in output and "0A000" in output
