import liquibase.integration.commandline.LiquibaseCommandLine;

/** Runs each argument as a command line of Liquibase. One JVM serves them all, which saves seconds for each. */
public class LiquibaseRun {
    public static void main(String[] commands) {
        for (String command : commands) {
            int status = new LiquibaseCommandLine().execute(("--analytics-enabled=false --show-banner=false " + command).split(" "));
            if (status != 0) {
                System.exit(status);
            }
        }
    }
}
