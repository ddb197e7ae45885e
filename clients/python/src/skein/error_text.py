"""Tells apart the server's errors that share a SQLSTATE, by their text.

The package also talks to released servers, whose errors have no fields. Released
versions of the package match the same texts, so the server keeps their wording.
"""

import re

_IN_SCRIPT = re.compile(r"\(statement \d+ of \d+; ")
_MISSING_TABLE = re.compile(r'table ".*" does not exist \(SQLSTATE 42P01', re.DOTALL)


def before_sqlstate(text: str) -> str:
    """Return the text of an error without its SQLSTATE, detail and hint."""
    return text.partition(" (SQLSTATE ")[0]


def hint_of(text: str) -> str:
    """Return the hint in the text of an error, which may be empty."""
    return text.partition(" Hint: ")[2]


def follows_other_statements(failure: Exception) -> bool:
    """Tell whether an error is from a script, whose earlier statements may have run."""
    return _IN_SCRIPT.search(str(failure)) is not None


def is_outdated_plan(failure: Exception) -> bool:
    """Tell whether 0A000 says that the result of a prepared statement has changed."""
    return "cached plan must not change" in str(failure)


def is_late_mode(failure: Exception) -> bool:
    """Tell whether 25001 refuses a transaction's mode after its first query."""
    return "must be set before the transaction's first query" in str(failure)


def is_parameter_count(failure: Exception) -> bool:
    """Tell whether 08P01 says that a statement has another number of parameters."""
    return " parameters, " in str(failure)


def names_setting(failure: Exception, name: str) -> bool:
    """Tell whether 42704 is about a given setting."""
    return f'parameter "{name}"' in str(failure)


def is_missing_table(text: str) -> bool:
    """Tell whether the text of an error says that a table does not exist."""
    return _MISSING_TABLE.match(text) is not None


def is_missing_qualifier(failure: Exception) -> bool:
    """Tell whether 42P01 is about the first part of a name such as a.b."""
    return str(failure).startswith("there is no FROM entry")


def is_about_operator(failure: Exception) -> bool:
    """Tell whether an error with the SQLSTATE of a function is about an operator."""
    return str(failure).startswith("operator ")


def is_compared_with_text(failure: Exception) -> bool:
    """Tell whether 22003 is about the type in which a number and a text are compared.

    That type holds 20 whole digits.
    """
    return "precision 38, scale 18 " in str(failure)
