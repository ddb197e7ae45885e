"""dbt's tests of snapshots."""

from dbt.tests.adapter.simple_snapshot import (
    new_record_check_mode,
    new_record_timestamp_mode,
    test_ephemeral_snapshot_hard_deletes,
    test_snapshot,
    test_various_configs,
)


class TestSimpleSnapshot(test_snapshot.BaseSimpleSnapshot):
    pass


class TestSnapshotCheck(test_snapshot.BaseSnapshotCheck):
    pass


class TestSnapshotNewRecordCheckMode(
    new_record_check_mode.BaseSnapshotNewRecordCheckMode
):
    pass


class TestSnapshotNewRecordTimestampMode(
    new_record_timestamp_mode.BaseSnapshotNewRecordTimestampMode
):
    pass


class TestSnapshotNewColumnWithDeletes(
    test_ephemeral_snapshot_hard_deletes.BaseSnapshotNewColumnWithDeletes
):
    pass


class TestSnapshotColumnNames(test_various_configs.BaseSnapshotColumnNames):
    pass


class TestSnapshotDbtValidToCurrent(test_various_configs.BaseSnapshotDbtValidToCurrent):
    pass


class TestSnapshotMultiUniqueKey(test_various_configs.BaseSnapshotMultiUniqueKey):
    pass
