// java Peer.java SOCKET PORT: an mTLS server on PORT, and a client that reads "PORT SERVER-NAME" lines and prints "ok" or the error for each.
import io.spiffe.provider.SpiffeSslContextFactory;
import io.spiffe.provider.SpiffeSslContextFactory.SslContextOptions;
import io.spiffe.workloadapi.DefaultX509Source;
import io.spiffe.workloadapi.DefaultX509Source.X509SourceOptions;
import java.io.*;
import java.net.InetAddress;
import java.util.List;
import javax.net.ssl.*;

public class Peer {
    public static void main(String[] args) throws Exception {
        var source = DefaultX509Source.newSource(X509SourceOptions.builder().spiffeSocketPath("unix:" + args[0]).build());
        var options = SslContextOptions.builder().x509Source(source).sslProtocol("TLSv1.3").acceptAnySpiffeId().build();
        var server = (SSLServerSocket) SpiffeSslContextFactory.getSslContext(options).getServerSocketFactory()
            .createServerSocket(Integer.parseInt(args[1]), 16, InetAddress.getLoopbackAddress());
        server.setNeedClientAuth(true);
        new Thread(() -> serve(server)).start();
        System.out.println("ok");
        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            var words = line.split(" ");
            // A new context has no session to resume.
            try (var socket = (SSLSocket) SpiffeSslContextFactory.getSslContext(options).getSocketFactory().createSocket("127.0.0.1", Integer.parseInt(words[0]))) {
                var parameters = socket.getSSLParameters();
                parameters.setServerNames(List.of(new SNIHostName(words[1])));
                socket.setSSLParameters(parameters);
                socket.setSoTimeout(60_000);
                socket.getOutputStream().write("GET / HTTP/1.1\r\nHost: peer\r\nConnection: close\r\n\r\n".getBytes());
                var status = new BufferedReader(new InputStreamReader(socket.getInputStream())).readLine();
                System.out.println(status.contains(" 200 ") ? "ok" : status);
            } catch (Exception e) {
                System.out.println(e + ": " + e.getCause());
            }
        }
        System.exit(0);
    }

    static void serve(SSLServerSocket server) {
        while (true) {
            try (var socket = server.accept()) {
                var request = new BufferedReader(new InputStreamReader(socket.getInputStream()));
                while (!request.readLine().isEmpty()) {}
                socket.getOutputStream().write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".getBytes());
            } catch (Exception e) {
                e.printStackTrace();
            }
        }
    }
}
