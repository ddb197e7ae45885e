import jakarta.persistence.*;
import java.math.BigDecimal;
import java.time.*;
import java.util.*;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.hibernate.exception.ConstraintViolationException;
import org.hibernate.tool.schema.spi.SchemaManagementException;

/** Prints what Hibernate reads and writes in a schema of its own making. The argument is the JDBC URL of an empty database. */
public class HibernateRun {
    public enum Rig { SLOOP, KETCH }

    @Entity(name = "Port")
    public static class Port {
        @Id @GeneratedValue(strategy = GenerationType.IDENTITY) Long id;
        @Column(nullable = false, unique = true, length = 40) String name;
        @OneToMany(mappedBy = "port", cascade = CascadeType.ALL) List<Boat> boats = new ArrayList<>();
        @ElementCollection Set<String> services = new HashSet<>(Set.of("fuel", "water"));
    }

    @Entity(name = "Boat")
    @Table(indexes = @Index(name = "by_launch", columnList = "launched desc"))
    @Inheritance(strategy = InheritanceType.JOINED)
    public static class Boat {
        @Id @GeneratedValue Long id;
        @Version int version;
        @ManyToOne(optional = false) Port port;
        @Enumerated(EnumType.STRING) Rig rig = Rig.KETCH;
        Rig formerRig = Rig.SLOOP;
        BigDecimal price;
        LocalDate launched = LocalDate.of(1999, 5, 6);
        LocalTime leaves = LocalTime.of(6, 30);
        LocalDateTime checked = LocalDateTime.of(2020, 1, 2, 3, 4, 5);
        Instant seen = Instant.parse("2021-02-03T04:05:06.789Z");
        Duration trip = Duration.ofMinutes(90);
        UUID mark = new UUID(1, 2);
        byte[] flag = {0, -1};
        String[] crew = {"Ada", "Bo, jr."};
        char grade = 'A';
        float beam = 2.5f;
        double draught = 1.25;
        boolean afloat = true;

        @Override
        public String toString() {
            return List.of(id, version, port.name, rig, formerRig, price, launched, leaves, checked, seen, trip, mark,
                Arrays.toString(flag), Arrays.toString(crew), grade, beam, draught, afloat).toString();
        }
    }

    @Entity(name = "Ferry")
    public static class Ferry extends Boat {
        short seats = 40;
    }

    public static void main(String[] args) {
        String url = args[0];
        open(url, "create").close();
        System.out.println("an update of the new schema:");
        open(url, "update").close();
        try (var factory = open(url, "validate")) {
            write(factory);
            read(factory);
            conflict(factory);
            factory.inTransaction(s -> s.createNativeMutationQuery("ALTER TABLE Boat DROP COLUMN mark").executeUpdate());
        }
        try {
            open(url, "validate").close();
        } catch (SchemaManagementException e) {
            System.out.println(e.getMessage());
        }
        open(url, "update").close();
        try (var factory = open(url, "validate")) {
            factory.getSchemaManager().truncateMappedObjects();
            factory.inTransaction(s -> System.out.println("boats left: " + s.createQuery("select count(*) from Boat", Long.class).getSingleResult()));
            factory.getSchemaManager().dropMappedObjects(false);
        }
    }

    static SessionFactory open(String url, String action) {
        return new Configuration().addAnnotatedClasses(Port.class, Boat.class, Ferry.class)
            .setProperty("jakarta.persistence.jdbc.url", url).setProperty("hibernate.jdbc.batch_size", 20)
            .setProperty("hibernate.hbm2ddl.auto", action).setProperty("hibernate.hbm2ddl.halt_on_error", true)
            .setProperty("hibernate.show_sql", action.equals("update")).buildSessionFactory();
    }

    static void write(SessionFactory factory) {
        factory.inTransaction(s -> {
            var port = new Port();
            port.name = "Oban";
            for (int i = 0; i < 60; i++) {
                Boat boat = i < 50 ? new Boat() : new Ferry();
                boat.port = port;
                boat.price = BigDecimal.valueOf(125 * i, 2);
                port.boats.add(boat);
            }
            s.persist(port);
        });
        factory.inTransaction(s -> {
            s.find(Port.class, 1L, LockModeType.PESSIMISTIC_WRITE).services.remove("fuel");
            s.find(Boat.class, 3L, LockModeType.PESSIMISTIC_WRITE).afloat = false;
            s.remove(s.find(Boat.class, 60L));
        });
        factory.inTransaction(s -> {
            System.out.println(s.createMutationQuery("update Port set name = upper(name)").executeUpdate());
            System.out.println(s.createMutationQuery("update Ferry set seats = 50, price = price + 1 where id > 55").executeUpdate());
            System.out.println(s.createMutationQuery("delete Boat where id between 48 and 52").executeUpdate());
        });
    }

    static void read(SessionFactory factory) {
        factory.inTransaction(s -> {
            s.createQuery("from Boat b join fetch b.port where b.rig = :rig order by b.price", Boat.class)
                .setParameter("rig", Rig.KETCH).setFirstResult(2).setMaxResults(2).list().forEach(System.out::println);
            System.out.println(s.findMultiple(Boat.class, List.of(7L, 59L, 60L)));
            System.out.println(s.find(Port.class, 1L).services);
            System.out.println(Arrays.toString(s.createQuery(
                "select p.name, count(b), sum(b.price), max(year(b.launched)) from Port p join p.boats b where p.name ilike :name group by p.name",
                Object[].class).setParameter("name", "o%").getSingleResult()));
        });
    }

    static void conflict(SessionFactory factory) {
        try {
            factory.inTransaction(s -> {
                s.find(Boat.class, 1L).grade = 'B';
                factory.inTransaction(other -> other.find(Boat.class, 1L).grade = 'C');
                s.flush();
            });
        } catch (OptimisticLockException e) {
            System.out.println("the stale update is refused");
        }
        try {
            var port = new Port();
            port.name = "OBAN";
            factory.inTransaction(s -> s.persist(port));
        } catch (ConstraintViolationException e) {
            System.out.println(e.getSQLState() + " " + e.getConstraintName());
        }
    }
}
