CREATE TABLE hits (
    CounterID int NOT NULL,
    EventTime timestamp NOT NULL,
    UserID bigint NOT NULL,
    RegionID int NOT NULL,
    Title text NOT NULL,
    URL text NOT NULL
);
