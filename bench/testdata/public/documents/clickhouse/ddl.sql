CREATE TABLE bluesky (data JSON(commit.operation String, time_us UInt64)) ORDER BY data.time_us
