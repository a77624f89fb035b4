import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;

/** The application on Tomcat. README.md describes it. */
public class Server extends HttpServlet {
  private static final String STATE = System.getenv("STATE");

  @Override
  protected void service(HttpServletRequest request, HttpServletResponse response)
      throws IOException, ServletException {
    request.getInputStream().transferTo(OutputStream.nullOutputStream());
    Files.writeString(Path.of(STATE, "executions"), request.getParameter("id") + "\n", StandardOpenOption.APPEND);
    try {
      Thread.sleep(Long.parseLong(request.getParameter("ms")));
    } catch (InterruptedException e) {
      throw new ServletException(e);
    }
    response.setStatus(Integer.parseInt(request.getParameter("status")));
    response.setHeader("X-Site", System.getenv("SITE"));
    response.getWriter().println("done");
  }

  public static void main(String[] args) throws Exception {
    Tomcat tomcat = new Tomcat();
    tomcat.setBaseDir(STATE);
    tomcat.setPort(Integer.parseInt(System.getenv("PORT")));
    tomcat.getConnector().setProperty("address", "127.0.0.1");
    Context context = tomcat.addContext("", STATE);
    Tomcat.addServlet(context, "application", new Server());
    context.addServletMappingDecoded("/", "application");
    tomcat.start();
    tomcat.getServer().await();
  }
}
