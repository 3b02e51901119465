import { commonOptions, PAUSE_SECONDS, type Target, urlOf } from '../target.ts';
import { type Driver, literal } from './driver.ts';

const SERVER_TYPES = { 'read-write': 'primary', 'prefer-standby': 'preferSecondary' } as const;

/**
 * pgJDBC sends DateStyle=ISO, which PgBouncer compares with the server's "ISO, MDY". It corrects its copy only when the server reports a
 * change, and the server does that between round trips, so HikariCP's connectionInitSql cannot cause one. The other order lasts only
 * until the commit, so no other client gets it. DEFAULT is the database's order, whatever the previous client has left.
 * HikariCP opens all connections on one thread, and has no time limit at this point, so a silent host would stop the pool from growing.
 */
const POOLED_DRIVER = `
    // PgBouncer before 1.22 sets DateStyle before every transaction, until it has seen the value change.
    public static class PooledDriver extends org.postgresql.Driver {
        public Connection connect(String url, Properties properties) throws SQLException {
            var connection = super.connect(url, properties);
            try (var statement = connection.createStatement()) {
                int timeout = connection.getNetworkTimeout();
                connection.setNetworkTimeout(Runnable::run, ${PAUSE_SECONDS * 1000});
                statement.execute("BEGIN; SET DateStyle = 'ISO, DEFAULT'; SELECT set_config('DateStyle', "
                    + "CASE current_setting('DateStyle') WHEN 'ISO, DMY' THEN 'MDY' ELSE 'DMY' END, true)");
                statement.execute("COMMIT");
                connection.setNetworkTimeout(Runnable::run, timeout);
                return connection;
            } catch (SQLException error) {
                // The statements only save time, and can be refused, for example with pool_mode = statement.
                connection.close();
                return super.connect(url, properties);
            }
        }
    }
`;
const POOLED_IMPORTS = 'import java.sql.Connection;\nimport java.sql.SQLException;\nimport java.util.Properties;\n';
const USE_POOLED_DRIVER = '        pool.setDriverClassName(PooledDriver.class.getName());\n';

export const JDBC: Driver = {
  language: 'java',
  usage: 'Save this as Database.java. It needs Java 11 and pgJDBC 42.7 or later.',
  oldPoolNote:
    'PgBouncer before 1.22 would set DateStyle before every transaction. The class PooledDriver prevents that, and needs pgJDBC at compile time. ' +
    'HikariCP may warn that this class is not registered, which is harmless.',
  pooledNote: 'setSchema and setTransactionIsolation reach other clients, and currentSchema in the URL can be refused.',
  limit: 'no-send-timeout',
  text: (target) => `import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketAddress;
${ifRepeatsSet(target, POOLED_IMPORTS)}import javax.net.SocketFactory;
import jdk.net.ExtendedSocketOptions;

public class Database {
    public static HikariDataSource pool() {
        var pool = new HikariDataSource();
        pool.setJdbcUrl(${literal(jdbcUrl(target))});
        pool.setUsername(${literal(target.user)});
        pool.setPassword(System.getenv("PGPASSWORD"));
        pool.setConnectionTimeout(${PAUSE_SECONDS * 1000});
        pool.addDataSourceProperty("socketFactory", Sockets.class.getName());
${ifRepeatsSet(target, USE_POOLED_DRIVER)}        return pool;
    }
${ifRepeatsSet(target, POOLED_DRIVER)}
    public static class Sockets extends SocketFactory {
        public Socket createSocket() throws IOException {
            // connectTimeout can cover all hosts together, so a dead host would use it up.
            var socket = new Socket() {
                public void connect(SocketAddress host, int ignored) throws IOException { super.connect(host, 1500); }
            };
            // With tcpKeepAlive alone, Linux sends the first keepalive after two hours.
            return socket
                .setOption(ExtendedSocketOptions.TCP_KEEPIDLE, 1)
                .setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, 1)
                .setOption(ExtendedSocketOptions.TCP_KEEPCOUNT, ${Math.ceil(target.silenceSeconds)});
        }

        // pgJDBC does not call these.
        public Socket createSocket(String h, int p) { throw new UnsupportedOperationException(); }
        public Socket createSocket(InetAddress h, int p) { throw new UnsupportedOperationException(); }
        public Socket createSocket(String h, int p, InetAddress l, int q) { throw new UnsupportedOperationException(); }
        public Socket createSocket(InetAddress h, int p, InetAddress l, int q) { throw new UnsupportedOperationException(); }
    }
}`,
};

function ifRepeatsSet({ repeatsSet }: Target, text: string): string {
  return repeatsSet ? text : '';
}

/** socketTimeout is not set, because it would end long queries. */
function jdbcUrl(target: Target): string {
  const { addresses, database, sessionAttributes } = target;
  const options = {
    ...commonOptions({ ...target, sessionAttributes: undefined }),
    targetServerType: sessionAttributes && SERVER_TYPES[sessionAttributes],
    tcpKeepAlive: 'true',
    prepareThreshold: target.prepares ? undefined : 0,
  };
  return `jdbc:${urlOf({ addresses, database }, options)}`;
}
