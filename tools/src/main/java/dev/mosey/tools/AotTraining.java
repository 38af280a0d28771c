package dev.mosey.tools;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.Writer;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Training run for the JVM's ahead-of-time cache ({@code -XX:AOTCacheOutput}). Runs typical
 * commands against a stub node so that the JVM loads the classes the tools need. Has no effect
 * outside this process.
 */
public final class AotTraining {
  private static final String JOB_JSON =
      "{\"id\":\"alpha.1\",\"job\":\"alpha.1\",\"command\":[\"true\"],\"state\":\"%s\","
          + "\"user\":\"ann\",\"priority\":50,\"home\":\"alpha\",\"host\":\"beta\","
          + "\"resources\":{\"cores\":1.0},\"submitted\":\"2030-01-01T00:00:00Z\","
          + "\"started\":\"2030-01-01T00:00:00Z\",\"cpu_seconds\":1.5,"
          + "\"tasks\":{\"running\":1,\"done\":2},\"exit\":{\"code\":0}}";
  private static final String NODE_JSON =
      "{\"name\":\"alpha\",\"state\":\"up\",\"mode\":\"open\",\"load\":0.5,\"cores\":2}";

  private static final List<String> COMMAND_LINES =
      List.of(
          "mosq",
          "mosq list",
          "mosq list -o json",
          "mosq listall -o wide",
          "mosq submit -J name -c 1 -m 2G -- true",
          "mosq submit --wait -- true",
          "mosq show alpha.1",
          "mosq show alpha.1 --json",
          "mosq logs alpha.1.1",
          "mosq wait alpha.1",
          "mosq cancel alpha.1",
          "mosq history",
          "mosq lsit",
          "mosq --help",
          "mosps",
          "srun -n 2 true",
          "mosrun true",
          "migrate alpha.1 beta",
          "mosctl status",
          "mosctl block beta",
          "mon --once",
          "bestnode",
          "tune");

  private AotTraining() {}

  /** Runs the training commands and discards their output. */
  public static void main(String[] arguments) throws IOException {
    try (ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      Thread stubNode = new Thread(() -> serve(server), "node");
      stubNode.setDaemon(true);
      stubNode.start();
      Map<String, String> environment =
          Map.of("MOSEY_NODE", "http://127.0.0.1:" + server.getLocalPort(), "MOSEY_TOKEN", "none");
      PrintStream nullStream =
          new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
      Caller caller =
          new Caller(
              environment,
              Path.of("/"),
              new ByteArrayInputStream(new byte[0]),
              nullStream,
              nullStream,
              Caller.Terminal.ofThisProcess(),
              Signals.NONE);
      for (String line : COMMAND_LINES) {
        List<String> argv = Arrays.asList(line.split(" "));
        Main.run(argv.getFirst(), argv.subList(1, argv.size()), caller);
      }
    }
  }

  private static void serve(ServerSocket server) {
    try {
      while (true) {
        Socket socket = server.accept();
        Thread.startVirtualThread(() -> answer(socket));
      }
    } catch (IOException e) {
      // The training has finished.
    }
  }

  private static void answer(Socket socket) {
    try (socket) {
      BufferedReader in =
          new BufferedReader(
              new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
      String requestLine = Objects.requireNonNullElse(in.readLine(), "");
      int length = 0;
      for (String line = in.readLine(); line != null && !line.isEmpty(); line = in.readLine()) {
        if (line.startsWith("Content-Length: ")) {
          length = Integer.parseInt(line.substring("Content-Length: ".length()));
        }
      }
      for (int i = 0; i < length; i++) {
        in.read();
      }
      if (requestLine.contains("/input")) {
        in.transferTo(Writer.nullWriter());
        return;
      }
      if (requestLine.contains("/attached")) {
        sendAttachedOutput(socket.getOutputStream());
        return;
      }
      byte[] body = responseBody(requestLine).getBytes(StandardCharsets.UTF_8);
      String headers =
          "HTTP/1.1 200 OK\r\nConnection: close\r\nMosey-State: done\r\nContent-Length: "
              + body.length
              + "\r\n\r\n";
      socket.getOutputStream().write(headers.getBytes(StandardCharsets.UTF_8));
      socket.getOutputStream().write(body);
    } catch (IOException e) {
      // The command has disconnected.
    }
  }

  private static void sendAttachedOutput(OutputStream out) throws IOException {
    byte[] exit = "{\"code\":0}".getBytes(StandardCharsets.UTF_8);
    FrameBatch frames =
        new FrameBatch()
            .add(AttachFrame.of(AttachFrame.INPUT_AT, 0))
            .add(new AttachFrame(AttachFrame.EXIT, 0, exit));
    String head =
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n".formatted(frames.size());
    out.write(head.getBytes(StandardCharsets.UTF_8));
    frames.writeTo(out);
  }

  private static String responseBody(String requestLine) {
    if (requestLine.contains("/output?")) {
      return "";
    }
    if (requestLine.contains("/nodes/best")) {
      return "{\"nodes\":[{\"node\":\"alpha\"}]}";
    }
    if (requestLine.contains("/nodes?") || requestLine.contains("/tunes")) {
      return "{\"items\":[" + NODE_JSON + "]}";
    }
    if (requestLine.contains("/jobs?") || requestLine.contains("/processes?")) {
      return "{\"items\":["
          + JOB_JSON.formatted("running")
          + ","
          + JOB_JSON.formatted("waiting")
          + "]}";
    }
    return requestLine.contains("/history?")
        ? "{\"items\":[" + JOB_JSON.formatted("done") + "]}"
        : JOB_JSON.formatted("done");
  }
}
