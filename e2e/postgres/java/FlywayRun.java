import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.flywaydb.core.api.configuration.FluentConfiguration;
import org.flywaydb.database.postgresql.PostgreSQLConfigurationExtension;

/** Prints the outcomes of Flyway's commands. The arguments are two JDBC URLs of one empty database. */
public class FlywayRun {
    public static void main(String[] urls) throws Exception {
        String url = urls[0];
        Flyway first = configure(url, true, "first").load();
        info(first);
        migrate(first);
        migrate(first);
        migrate(configure(url, true, "first", "failing").load());
        print(url, "SELECT to_regclass('branch')");
        print(url, "SELECT debts::text FROM debts ORDER BY name");

        // CREATE INDEX CONCURRENTLY would wait for the transaction that has the lock.
        migrate(configure(url, false, "first", "outside").load());
        Flyway mended = configure(url, false, "first", "mended").load();
        info(mended);
        System.out.println("repair removes " + mended.repair().migrationsRemoved.size());
        migrate(mended);
        clean(url, mended);

        for (boolean transactionalLock : new boolean[] {true, false}) {
            migrateAtOnce(urls, transactionalLock);
            info(first);
            print(url, "SELECT debts::text FROM debts ORDER BY name");
            clean(url, first);
        }
    }

    static FluentConfiguration configure(String url, boolean transactionalLock, String... folders) {
        for (int i = 0; i < folders.length; i++) {
            folders[i] = "filesystem:java/flyway/" + folders[i];
        }
        var settings = Flyway.configure();
        settings.getConfigurationExtension(PostgreSQLConfigurationExtension.class).setTransactionalLock(transactionalLock);
        return settings.dataSource(url, null, null).schemas("public", "audit").locations(folders).cleanDisabled(false);
    }

    static void migrate(Flyway flyway) {
        try {
            System.out.println("migrate runs " + flyway.migrate().migrationsExecuted);
        } catch (FlywayException e) {
            Throwable cause = e;
            while (!(cause instanceof SQLException)) {
                if ((cause = cause.getCause()) == null) {
                    throw e;
                }
            }
            System.out.println("migrate fails with " + ((SQLException) cause).getSQLState());
        }
        info(flyway);
    }

    static void migrateAtOnce(String[] urls, boolean transactionalLock) throws Exception {
        var ready = new CyclicBarrier(urls.length);
        var runs = new ArrayList<FutureTask<Integer>>();
        for (String url : urls) {
            Flyway flyway = configure(url, transactionalLock, "first").load();
            var run = new FutureTask<>(() -> {
                ready.await();
                return flyway.migrate().migrationsExecuted;
            });
            runs.add(run);
            new Thread(run).start();
        }
        int total = 0;
        for (var run : runs) {
            total += run.get();
        }
        System.out.println("two at once run " + total);
    }

    static void info(Flyway flyway) {
        for (var m : flyway.info().all()) {
            if (!m.getType().isSynthetic()) {
                System.out.println("  " + m.getScript() + " " + m.getState());
            }
        }
        System.out.println("  valid: " + flyway.validateWithResult().validationSuccessful);
    }

    static void clean(String url, Flyway flyway) throws SQLException {
        flyway.clean();
        print(url, """
            SELECT 'clean leaves ' || count(*) FROM pg_namespace n JOIN (
                SELECT relnamespace FROM pg_class UNION ALL SELECT typnamespace FROM pg_type UNION ALL SELECT pronamespace FROM pg_proc
            ) o ON n.oid = relnamespace WHERE nspname IN ('public', 'audit')""");
        print(url, "SELECT nspname FROM pg_namespace WHERE nspname IN ('public', 'audit') ORDER BY 1");
    }

    static void print(String url, String query) throws SQLException {
        try (var connection = DriverManager.getConnection(url); var rows = connection.createStatement().executeQuery(query)) {
            while (rows.next()) {
                System.out.println(rows.getString(1));
            }
        }
    }
}
