CREATE TABLE hits (
    CounterID Int32,
    EventTime DateTime,
    UserID Int64,
    RegionID Int32,
    Title String,
    URL String,
    PRIMARY KEY (CounterID, EventTime)
) ENGINE = MergeTree;
