import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Properties;
import java.util.Scanner;

/** Runs the statements of the session model through Flight SQL's JDBC driver. */
public class Driver {
  public static void main(String[] args) throws SQLException {
    var properties = new Properties();
    properties.put("useEncryption", "false");
    if (!args[1].isEmpty()) {
      properties.put("user", args[1]);
      properties.put("password", args[2]);
    }
    var answers = System.out;
    System.setOut(System.err); // The driver logs there.
    try (var connection = DriverManager.getConnection("jdbc:arrow-flight-sql://" + args[0], properties)) {
      answers.println("ok ");
      for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
        var parts = lines.nextLine().split(" ", 2);
        try {
          answers.println("ok " + run(connection, parts[0], parts[1]));
        } catch (Exception e) {
          answers.println((e + ": " + e.getCause()).replace('\n', ' '));
        }
      }
    }
  }

  static String run(Connection connection, String way, String text) throws Exception {
    if (way.equals("metadata")) {
      return String.valueOf(DatabaseMetaData.class.getMethod(text).invoke(connection.getMetaData()));
    }
    if (way.equals("prepared")) {
      try (var statement = connection.prepareStatement(text)) {
        statement.execute();
        return "";
      }
    }
    try (var statement = connection.createStatement()) {
      if (way.equals("update")) {
        statement.executeUpdate(text);
      } else if (statement.execute(text)) {
        try (var rows = statement.getResultSet()) {
          return rows.next() ? rows.getString(1) : "";
        }
      }
      return "";
    }
  }
}
