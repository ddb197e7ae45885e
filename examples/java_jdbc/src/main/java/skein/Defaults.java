package skein;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.Calendar;
import java.util.TimeZone;

/** Reuses statements, and checks the manual's workarounds for update counts and time zones. */
public final class Defaults {
  public static void main(String[] args) throws Exception {
    TimeZone.setDefault(TimeZone.getTimeZone("America/New_York"));
    try (Connection connection = DriverManager.getConnection(args[0]);
        Statement statement = connection.createStatement()) {
      statement.executeUpdate("DROP TABLE IF EXISTS defaults_java");
      statement.executeUpdate("CREATE TABLE defaults_java (id BIGINT PRIMARY KEY, n BIGINT, wall TIMESTAMP, at TIMESTAMPTZ)");
      timeZones(connection, statement);
      updateCounts(connection);
      // The driver closes none of these statements on the server.
      for (long i = 0; i < 1100; i++) {
        try (ResultSet rows = statement.executeQuery("SELECT " + i)) {
          rows.next();
          same(i, rows.getLong(1));
        }
      }
    }
    System.out.println("a Statement ran 1100 queries");
  }

  private static void timeZones(Connection connection, Statement statement) throws SQLException {
    Calendar utc = Calendar.getInstance(TimeZone.getTimeZone("UTC"));
    LocalDateTime wall = LocalDateTime.parse("2024-07-01T12:00");
    Instant at = Instant.parse("2024-07-01T12:00:00Z");
    try (PreparedStatement insert = connection.prepareStatement("INSERT INTO defaults_java VALUES (1, 0, ?, ?)")) {
      insert.setTimestamp(1, Timestamp.valueOf(wall));
      insert.setTimestamp(2, Timestamp.from(at), utc);
      insert.executeUpdate();
    }
    try (ResultSet rows = statement.executeQuery("SELECT wall, at, wall || ' ' || at FROM defaults_java")) {
      rows.next();
      same(wall, rows.getObject(1, LocalDateTime.class));
      same(Timestamp.valueOf(wall), rows.getTimestamp(1, utc));
      same(at, rows.getObject(2, OffsetDateTime.class).toInstant());
      same("2024-07-01 12:00:00 2024-07-01 12:00:00+00", rows.getString(3));
    }
  }

  private static void updateCounts(Connection connection) throws SQLException {
    try (PreparedStatement update = connection.prepareStatement("UPDATE defaults_java SET n = n + 1 WHERE id = ?");
        PreparedStatement select = connection.prepareStatement("SELECT n + ? FROM defaults_java")) {
      update.setLong(1, 1);
      for (long i = 1; i <= 5; i++) {
        same(1, update.executeUpdate());
        same(false, update.execute());
        same(1, update.getUpdateCount());
        select.setLong(1, i);
        try (ResultSet rows = select.executeQuery()) {
          rows.next();
          same(3 * i, rows.getLong(1));
        }
      }
    }
  }

  private static void same(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", got " + actual);
    }
  }
}
