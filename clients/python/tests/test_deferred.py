"""A commit that fails on a deferred constraint."""

import pytest

import skein


@pytest.mark.parametrize("rolls_back", [False, True])
@pytest.mark.parametrize(
    ("values", "code"), [("(1, 9, 1)", "23503"), ("(1, 1, 1), (2, 1, 1)", "23505")]
)
def test_the_connection_stays_usable(connection, values, code, rolls_back):
    cursor = connection.execute(
        "CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t INITIALLY DEFERRED,"
        " place int UNIQUE INITIALLY DEFERRED)"
    )
    connection.commit()
    cursor.execute(f"INSERT INTO t VALUES {values}")
    with pytest.raises(skein.IntegrityError, match=code):
        connection.commit()
    assert not connection.in_transaction
    if rolls_back:
        connection.rollback()
    cursor.execute("INSERT INTO t VALUES (3, 4, 3)")
    cursor.execute("INSERT INTO t VALUES (4, 3, 4)")
    connection.commit()
    cursor.execute("DELETE FROM t")
    connection.rollback()
    assert cursor.execute("SELECT id FROM t ORDER BY id").fetchall() == [(3,), (4,)]
