import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.Statement;
import java.util.Properties;

/** Logs in with a provider's token, and checks that the connection has a session. */
public class SignOn {
    public static void main(String[] args) throws Exception {
        Properties options = new Properties();
        options.setProperty("token", System.getenv("PGPASSWORD"));
        String url = "jdbc:arrow-flight-sql://" + System.getenv("SKEIN_ADDR") + "?useEncryption=false";
        try (Connection connection = DriverManager.getConnection(url, options);
             Statement statement = connection.createStatement()) {
            statement.executeUpdate("SET application_name = 'kept'");
            try (ResultSet rows = statement.executeQuery("SELECT current_user, current_setting('application_name') FROM geese")) {
                rows.next();
                System.out.println(rows.getString(1) + " " + rows.getString(2));
            }
        }
        System.exit(0);
    }
}
