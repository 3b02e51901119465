import java.sql.SQLException;
import java.util.Collections;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import javax.sql.DataSource;

/** Reads lines with "SECONDS CLIENTS ROWS", and answers each with the number of selects that it has run. */
public class Client {
    public static void main(String[] arguments) throws Exception {
        var pool = Database.pool();
        System.out.println("ok started");
        for (var input = new Scanner(System.in); input.hasNextInt(); ) {
            long end = System.nanoTime() + input.nextInt() * 1_000_000_000L;
            int clients = input.nextInt();
            int rows = input.nextInt();
            var threads = Executors.newFixedThreadPool(clients);
            Callable<Long> task = () -> selectUntil(pool, rows, end);
            long count = 0;
            try {
                for (var result : threads.invokeAll(Collections.nCopies(clients, task))) count += result.get();
            } finally {
                threads.shutdown();
            }
            System.out.println("ok " + count);
        }
    }

    static long selectUntil(DataSource pool, int rows, long end) throws SQLException {
        long count = 0;
        for (; System.nanoTime() - end < 0; count++) {
            try (var connection = pool.getConnection();
                 var statement = connection.prepareStatement("SELECT abalance FROM pgbench_accounts WHERE aid = ?")) {
                statement.setInt(1, ThreadLocalRandom.current().nextInt(rows) + 1);
                if (!statement.executeQuery().next()) throw new SQLException("the row is missing");
            }
        }
        return count;
    }
}
