import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;

/** Prints what pgJDBC reports about schema.sql. The argument is the URL. */
public class Walk {
    /** Columns whose values depend on identifiers or on storage. */
    static final Set<String> VARYING = Set.of("SPECIFIC_NAME", "CARDINALITY", "PAGES");

    public static void main(String[] args) throws Exception {
        try (Connection c = DriverManager.getConnection(args[0])) {
            DatabaseMetaData m = c.getMetaData();
            callEveryMethod(m);
            System.out.println("name length " + m.getMaxColumnNameLength() + ", isolation " + m.getDefaultTransactionIsolation());
            print("schemas", m.getSchemas(null, "s%p"));
            for (String schema : List.of("public", "shop")) {
                print("tables", m.getTables(null, schema, "%", null));
                print("columns", m.getColumns(null, schema, "%", "%"));
                print("table privileges", m.getTablePrivileges(null, schema, "customers"));
                print("functions", m.getFunctions(null, schema, "%"));
                print("function columns", m.getFunctionColumns(null, schema, "%", "%"));
                print("procedures", m.getProcedures(null, schema, "%"));
                print("types", m.getUDTs(null, schema, "none", null));
            }
            print("column privileges", m.getColumnPrivileges(null, "public", "customers", "email"));
            for (String[] t : new String[][] {{"public", "customers"}, {"shop", "Orders"}}) {
                print("primary key", m.getPrimaryKeys(null, t[0], t[1]));
                print("imported keys", m.getImportedKeys(null, t[0], t[1]));
                print("exported keys", m.getExportedKeys(null, t[0], t[1]));
                print("indexes", m.getIndexInfo(null, t[0], t[1], false, true));
                print("best row", m.getBestRowIdentifier(null, t[0], t[1], DatabaseMetaData.bestRowSession, true));
            }
            print("cross reference", m.getCrossReference(null, "public", "customers", null, "shop", "Orders"));
            for (String query : List.of("SELECT * FROM kinds", "SELECT id AS n, email, 1 + id FROM customers", "SELECT * FROM shop.\"Orders\"",
                    "SELECT oid, relname, relkind, relacl FROM pg_class WHERE oid = ?")) {
                try (PreparedStatement s = c.prepareStatement(query)) {
                    print(query, s.getMetaData());
                    if (s.getParameterMetaData().getParameterCount() > 0) {
                        System.out.println("parameter " + s.getParameterMetaData().getParameterTypeName(1));
                    }
                }
            }
        }
    }

    /** Calls all methods with arguments that match everything, and reads all rows. Only the driver may refuse one. */
    static void callEveryMethod(DatabaseMetaData m) throws Exception {
        Method[] methods = DatabaseMetaData.class.getDeclaredMethods();
        Arrays.sort(methods, Comparator.comparing(Method::toString));
        for (Method method : methods) {
            Object[] args = Arrays.stream(method.getParameterTypes()).map(t -> t == int.class ? (Object) 1 : t == boolean.class ? false : null).toArray();
            if (method.getName().matches("getIndexInfo|getBestRowIdentifier|getPrimaryKeys")) {
                args[2] = "customers";
            }
            try {
                if (method.invoke(m, args) instanceof ResultSet rows) {
                    while (rows.next()) {
                        for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                            rows.getString(i);
                        }
                    }
                }
            } catch (InvocationTargetException e) {
                if (!(e.getCause() instanceof SQLFeatureNotSupportedException)) {
                    System.out.println(method.getName() + " failed: " + e.getCause());
                }
            }
        }
    }

    static void print(String title, ResultSet rows) throws SQLException {
        System.out.println("-- " + title);
        ResultSetMetaData columns = rows.getMetaData();
        while (rows.next()) {
            List<String> values = new ArrayList<>();
            for (int i = 1; i <= columns.getColumnCount(); i++) {
                if (!VARYING.contains(columns.getColumnLabel(i).toUpperCase())) {
                    values.add(rows.getString(i) == null ? "" : rows.getString(i));
                }
            }
            System.out.println(String.join("|", values));
        }
    }

    static void print(String title, ResultSetMetaData r) throws SQLException {
        System.out.println("-- " + title);
        for (int i = 1; i <= r.getColumnCount(); i++) {
            System.out.printf("%s|%s|%s|%d|%d|%s", r.getColumnLabel(i), r.getColumnTypeName(i), r.getColumnClassName(i), r.getPrecision(i), r.getScale(i), r.isAutoIncrement(i));
            System.out.println(title.contains("pg_class") ? "" : "|" + r.getTableName(i) + "|" + r.isNullable(i));
        }
    }
}
