import java.sql.*;

/** Reads a schema as a database browser does. Prints the number of rows, and the nanoseconds. */
class Walk {
    public static void main(String[] args) throws SQLException {
        try (Connection connection = DriverManager.getConnection(args[0], args[1], args[2])) {
            DatabaseMetaData meta = connection.getMetaData();
            String schema = args[3];
            long began = System.nanoTime(), rows = 0;
            try (ResultSet tables = meta.getTables(null, schema, "%", new String[] {"TABLE"})) {
                while (tables.next()) {
                    String table = tables.getString("TABLE_NAME");
                    rows += count(meta.getColumns(null, schema, table, "%")) + count(meta.getPrimaryKeys(null, schema, table))
                        + count(meta.getImportedKeys(null, schema, table)) + count(meta.getIndexInfo(null, schema, table, false, true));
                }
            }
            System.out.println(rows + " " + (System.nanoTime() - began));
        }
    }

    static int count(ResultSet result) throws SQLException {
        try (result) {
            int rows = 0;
            while (result.next()) rows++;
            return rows;
        }
    }
}
