import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** Calls through the manual's HikariCP; see README.md. */
final class Pool {
    private static final String PUT = "SELECT quorum.put('calls/java', 'x')";

    private Pool() {
    }

    private static void fill(HikariDataSource pool) throws SQLException {
        List<Connection> borrowed = new ArrayList<>();
        do {
            borrowed.add(pool.getConnection());
        } while (borrowed.size() < pool.getMaximumPoolSize());
        for (Connection connection : borrowed) {
            connection.close();
        }
    }

    public static void main(String[] args) throws InterruptedException, SQLException {
        HikariDataSource pool = new Settings().get();
        fill(pool);
        System.out.println("ready");
        while (true) {
            try (Connection db = pool.getConnection(); Statement statement = db.createStatement()) {
                statement.execute(PUT);
                System.out.println("ok");
            } catch (SQLException error) {
                System.out.println("failed " + error.getMessage());
            }
            Thread.sleep(200);
        }
    }
}
