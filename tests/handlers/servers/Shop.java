// Redeems a coupon in several ways, at the PostgreSQL or MariaDB of DATABASE_URL. POST /ROUTE/USER.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

public class Shop {
    static final BlockingQueue<Connection> pool = new LinkedBlockingQueue<>();
    static final ScheduledExecutorService workers = Executors.newScheduledThreadPool(4);

    static void execute(Connection db, String sql, String... values) throws Exception {
        try (var statement = db.prepareStatement(sql)) {
            for (int index = 0; index < values.length; index++) statement.setString(index + 1, values[index]);
            statement.execute();
        }
    }

    static Void executeAlone(String sql, String... values) throws Exception {
        Connection db = pool.take();
        execute(db, sql, values);
        pool.put(db);
        return null;
    }

    static boolean redeem(String user, String lock) throws Exception {
        Connection db = pool.take();
        db.setAutoCommit(false);
        boolean isFree;
        try (var rows = db.createStatement().executeQuery("SELECT owner FROM coupon " + lock)) {
            isFree = rows.next() && rows.getString(1) == null;
        }
        if (isFree) execute(db, "UPDATE coupon SET owner = ?", user);
        db.commit();
        db.setAutoCommit(true);
        pool.put(db);
        return isFree;
    }

    static boolean run(String route, String user) throws Exception {
        if (route.equals("mutex")) {
            synchronized (Shop.class) {
                return redeem(user, "");
            }
        }
        if (route.startsWith("parallel")) {
            var audit = workers.submit(() -> executeAlone("INSERT INTO audit VALUES (?)", user));
            executeAlone("SELECT count(*) FROM prices");
            audit.get();
        }
        boolean isRedeemed = redeem(user, route.endsWith("racy") ? "" : "FOR UPDATE");
        if (route.equals("late")) {
            workers.schedule(() -> executeAlone("INSERT INTO audit VALUES (?)", user), 5, TimeUnit.MILLISECONDS);
        }
        return isRedeemed;
    }

    static void handle(HttpExchange exchange) {
        String[] path = exchange.getRequestURI().getPath().split("/");
        try (exchange) {
            byte[] body = String.valueOf(run(path[1], path[2])).getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
        } catch (Exception error) {
            error.printStackTrace();
        }
    }

    public static void main(String[] arguments) throws Exception {
        var url = URI.create(System.getenv("DATABASE_URL").replace("mysql:", "mariadb:"));
        String address = "jdbc:%s://%s:%d%s".formatted(url.getScheme(), url.getHost(), url.getPort(), url.getPath());
        String[] login = (url.getUserInfo() + ":").split(":", -1);
        for (int count = Integer.parseInt(System.getenv("POOL")); count > 0; count--) {
            pool.put(DriverManager.getConnection(address, login[0], login[1]));
        }
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))), 0);
        server.createContext("/", Shop::handle);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }
}
