import java.sql.SQLException;
import java.util.Scanner;
import javax.sql.DataSource;

public class Client {
    public static void main(String[] arguments) {
        var pool = Database.pool();
        System.out.println("ok started");
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            try {
                System.out.println("ok " + request(pool, input.nextLine()));
            } catch (SQLException | RuntimeException error) {
                System.out.println("error " + error.toString().replace('\n', ' '));
            }
        }
    }

    static String request(DataSource pool, String line) throws SQLException {
        try (var connection = pool.getConnection(); var statement = connection.prepareStatement("SELECT request(?)")) {
            statement.setString(1, line);
            var rows = statement.executeQuery();
            rows.next();
            return rows.getString(1);
        }
    }
}
