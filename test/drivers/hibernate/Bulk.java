// Hibernate's bulk changes with joins and limits, for t/clients/bulk_changes.pl.

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.util.List;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.annotations.RowId;
import org.hibernate.cfg.Configuration;

public final class Bulk {
    @Entity(name = "Setting")
    @Table(name = "keys")
    @RowId
    public static class Setting {
        @Id
        String key;
        String value;
    }

    @Entity(name = "Owner")
    @Table(name = "owner")
    public static class Owner {
        @Id
        int id;
        String key;
        String team;
    }

    private static final List<String> CHANGES = List.of(
        "update Setting s join Owner o on o.key = s.key set s.value = o.team where o.team = 'red'",
        "update Setting s left join Owner o on o.key = s.key set s.value = 'free' where o.id is null",
        "delete from Setting s join Owner o on o.key = s.key where o.team = 'blue'",
        "delete from Setting s where s.key in (select i.key from Setting i order by i.key desc limit 2)",
        "insert into Setting (key, value) select o.key, o.team from Owner o where o.team = 'blue'",
        "insert into Setting (key, value) values ('a', 'x'), ('z', 'y')"
            + " on conflict (key) do update set value = excluded.value");

    private Bulk() {
    }

    private static void change(Session session) {
        for (String change : CHANGES) {
            System.out.println(session.createMutationQuery(change).executeUpdate());
        }
        // With @RowId, these writes name the ctid that an earlier statement has read.
        session.find(Setting.class, "e").value = "edited";
        session.remove(session.find(Setting.class, "f"));
    }

    public static void main(String[] urls) {
        for (String url : urls) {
            Configuration configuration = new Configuration()
                .addAnnotatedClass(Setting.class)
                .addAnnotatedClass(Owner.class)
                .setProperty("hibernate.connection.url", url);
            try (SessionFactory factory = configuration.buildSessionFactory()) {
                factory.inTransaction(Bulk::change);
            }
            System.out.println("done");
        }
    }
}
