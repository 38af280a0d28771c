package dev.mosey.tools.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClientTest {
  private static final String ACCEPTED = "{\"id\":\"alpha.1\",\"home\":\"alpha\"}";
  private static final String TUNES = "{\"items\":[{\"name\":\"differential\",\"value\":\"1\"}]}";

  @TempDir Path directory;

  private static SSLContext tlsContext(KeyStore key) throws GeneralSecurityException {
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(key, TestKeys.PASSWORD);
    SSLContext context = SSLContext.getInstance("TLS");
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(key);
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private static HttpsServer startHttpsServer(KeyStore key)
      throws IOException, GeneralSecurityException {
    HttpsServer server = HttpsServer.create(loopback(), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(tlsContext(key)));
    serveChunkedResponse(server);
    return server;
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  /** A length of 0 makes the JDK's server send chunks. */
  private static void serveChunkedResponse(HttpServer server) {
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, 0);
            for (byte b : TUNES.getBytes(StandardCharsets.UTF_8)) {
              exchange.getResponseBody().write(b);
              exchange.getResponseBody().flush();
            }
          }
        });
    server.start();
  }

  private CliResult runTuneAgainst(HttpServer server, String scheme) {
    int port = server.getAddress().getPort();
    return new CliRunner(directory)
        .withEnv("MOSEY_NODE", scheme + "://127.0.0.1:" + port)
        .run("tune -o quiet");
  }

  @Test
  void closesTlsConnectionWithoutWaitingForSilentNode() throws Exception {
    SSLContext context = tlsContext(TestKeys.store());
    try (ServerSocket server =
        context
            .getServerSocketFactory()
            .createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      HttpConnection connection =
          HttpConnection.open(
              Endpoint.parse("https://127.0.0.1:" + server.getLocalPort(), /* node= */ null),
              context.getSocketFactory());
      FutureTask<Response> exchange =
          new FutureTask<>(() -> {
            try (connection) {
              return connection.exchange(
                  Request.get("/tunes"), /* token= */ null, Duration.ofHours(1));
            }
          });
      Thread.ofPlatform().start(exchange);
      try (Socket node = server.accept()) {
        node.getOutputStream()
            .write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".getBytes(StandardCharsets.UTF_8));
        assertThat(exchange.get(20, TimeUnit.SECONDS).isOk()).isTrue();
      }
    }
  }

  @Test
  void usesTlsWithNodeThatHasClusterKey() throws Exception {
    KeyStore key = TestKeys.store();
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material(key));
    HttpsServer server = startHttpsServer(key);
    try {
      assertThat(runTuneAgainst(server, "https"))
          .isEqualTo(new CliResult(0, "differential=1\n", ""));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void longLivedClientPicksUpRotatedKey() throws Exception {
    KeyStore oldKey = TestKeys.store();
    KeyStore newKey = TestKeys.store();
    KeyMaterial newMaterial = TestKeys.material(newKey);
    KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
    keys.write(TestKeys.material(oldKey));
    HttpsServer oldServer = startHttpsServer(oldKey);
    HttpsServer newServer = startHttpsServer(newKey);
    Map<String, String> environment = Map.of("HOME", directory.toString());
    Caller caller =
        new Caller(environment, directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
    String urlPrefix = "https://127.0.0.1:";
    String urls =
        urlPrefix
            + oldServer.getAddress().getPort()
            + ","
            + urlPrefix
            + newServer.getAddress().getPort();
    try (FakeNode node = new FakeNode();
        Client httpClient = Client.of(caller, node.url(), CallerKeys.of(caller, null));
        Client client = Client.of(caller, urls, CallerKeys.of(caller, null))) {
      node.on("GET /tunes", TUNES);
      httpClient.execute(Request.get("/tunes"));
      assertThat(client.execute(Request.get("/tunes")).isOk()).isTrue();
      keys.write(new KeyMaterial(newMaterial.privateKey(), newMaterial.certificate(), "changed"));
      oldServer.stop(0);
      assertThat(client.execute(Request.get("/tunes")).isOk()).isTrue();
      httpClient.execute(Request.get("/tunes"));
      assertThat(node.requests().stream().map(request -> request.headers().get("Authorization")))
          .containsExactly("Bearer tok", "Bearer changed");
    } finally {
      oldServer.stop(0);
      newServer.stop(0);
    }
  }

  @Test
  void rejectsNodeWithDifferentKey() throws Exception {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    HttpsServer server = startHttpsServer(TestKeys.store());
    try {
      CliResult result = runTuneAgainst(server, "https");
      assertThat(result.status()).isEqualTo(3);
      assertThat(result.out()).isEmpty();
      assertThat(result.err())
          .contains(
              "belongs to another cluster: its key differs from the one in ",
              "hint: run 'moskey invite' on that node")
          .hasLineCount(2)
          .doesNotContain("SSL", "trusted", "Exception");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void reportsTlsHandshakeFailureOnPlainPort() throws Exception {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    try (ServerSocket plainServer = new ServerSocket()) {
      plainServer.bind(loopback());
      Thread.ofVirtual()
          .start(() -> {
            try (Socket socket = plainServer.accept()) {
              byte[] badRequest = "HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(US_ASCII);
              socket.getOutputStream().write(badRequest);
              socket.getInputStream().readAllBytes();
            } catch (IOException e) {
              // The client has disconnected.
            }
          });
      String url = "https://127.0.0.1:" + plainServer.getLocalPort();
      assertThat(new CliRunner(directory).withEnv("MOSEY_NODE", url).run("tune").err())
          .contains(": TLS handshake failed)\n")
          .doesNotContain("SSL");
    }
  }

  @Test
  void readsChunkedResponse() throws IOException {
    HttpServer server = HttpServer.create(loopback(), 0);
    serveChunkedResponse(server);
    try {
      assertThat(runTuneAgainst(server, "http"))
          .isEqualTo(new CliResult(0, "differential=1\n", ""));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void retriesBusyNode() {
    try (FakeNode node = new FakeNode()) {
      node.on("GET /tunes", 503, Map.of("Retry-After", "0"), "{}").on("GET /tunes", TUNES);
      assertThat(new CliRunner(directory).withNode(node).run("tune -o quiet").status()).isZero();
      assertThat(node.requests()).hasSize(2);
    }
  }

  @Test
  void findsListeningNodeWhosePidIsInvisible() throws IOException {
    try (FakeNode node = new FakeNode()) {
      node.on("GET /tunes", TUNES);
      new RunNote("alpha", Integer.MAX_VALUE, 0, CallerKeys.bootId(), node.url())
          .leave(new KeyDirectory(directory.resolve(".config/mosey")));
      assertThat(new CliRunner(directory).run("tune -o quiet").out()).isEqualTo("differential=1\n");
    }
  }

  @Test
  void jobUsesItsHostsNodeUnlessItHasItsOwn() throws IOException {
    try (FakeNode host = new FakeNode();
        FakeNode own = new FakeNode()) {
      host.on("GET /tunes", TUNES);
      own.on("GET /tunes", TUNES);
      Path keys = directory.resolve("other-account");
      RunNote.ofThisProcess("beta", host.url(), host.url()).leave(new KeyDirectory(keys));
      CliRunner job = new CliRunner(directory).withEnv("MOSEY_HOST_KEY_DIR", keys.toString());
      assertThat(job.run("tune").status()).isZero();
      RunNote.ofThisProcess("alpha", own.url(), own.url())
          .leave(new KeyDirectory(directory.resolve(".config/mosey")));
      assertThat(job.run("tune").status()).isZero();
      assertThat(host.requests()).hasSameSizeAs(own.requests());
    }
  }

  @Test
  void waitsForRestartingDaemon() throws IOException {
    try (FakeNode node = new FakeNode()) {
      node.disconnectOn("GET /tunes").on("GET /tunes", TUNES);
      KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
      RunNote.ofThisProcess("alpha", node.url(), node.url()).leave(keys);
      assertThat(new CliRunner(directory).run("tune -o quiet"))
          .isEqualTo(new CliResult(0, "differential=1\n", ""));
    }
  }

  @Test
  void doesNotRetryQueryWhenHomeIsUnreachable() {
    try (FakeNode node = new FakeNode()) {
      stubHomeUnreachable(node, "GET /jobs/alpha.45");
      assertThat(new CliRunner(directory).withNode(node).run("mosq show alpha.45"))
          .isEqualTo(
              new CliResult(
                  1, "", "mosq: alpha does not answer\nhint: mosctl status tells which are up\n"));
      assertThat(node.requests()).hasSize(1);
    }
  }

  private static FakeNode stubHomeUnreachable(FakeNode node, String request) {
    String problem =
        "{\"title\":\"alpha does not answer\",\"code\":\"away\",\"status\":503,"
            + "\"hint\":\"mosctl status tells which are up\"}";
    return node.on(request, 503, Map.of("Retry-After", "0"), problem);
  }

  @Test
  void holdAndFollowRetryWhenHomeIsUnreachable() {
    try (FakeNode node = new FakeNode()) {
      CliRunner cli = new CliRunner(directory).withNode(node);
      stubHomeUnreachable(node, "POST /jobs/alpha.45/hold")
          .on("POST /jobs/alpha.45/hold", "{\"id\":\"alpha.45\"}");
      assertThat(cli.run("mosq hold alpha.45").status()).isZero();

      String outputRequest = "GET /jobs/alpha.45.1/output?stream=stderr&offset=";
      node.on(outputRequest + "0", 200, Map.of(), "");
      Map<String, String> doneHeaders = Map.of("Mosey-State", "done");
      stubHomeUnreachable(node, outputRequest + "0&wait=20")
          .on(outputRequest + "0&wait=20", 200, doneHeaders, "late\n");
      node.on(outputRequest + "5&wait=20", 200, doneHeaders, "");
      assertThat(cli.run("mosq logs -f --stderr alpha.45.1"))
          .isEqualTo(
              new CliResult(0, "late\n", "mosq: alpha does not answer; waiting and retrying\n"));
    }
  }

  @Test
  void reportsForeignNodeAtDefaultAddress() {
    try (FakeNode node = new FakeNode()) {
      node.on("GET /tunes", 401, "{\"title\":\"not the key\",\"code\":\"unauthorised\"}");
      Map<String, String> environment = Map.of("HOME", directory.toString());
      Caller caller =
          new Caller(environment, directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
      try (Client client = Client.of(caller, null, CallerKeys.of(caller, null), node.url())) {
        assertThatThrownBy(() -> client.execute(Request.get("/tunes")))
            .isInstanceOf(Failure.class)
            .hasMessage(
                "you have no node running here, and the node at "
                    + node.url()
                    + " has a different cluster key");
      }
      try (Client client = Client.of(caller, node.url(), CallerKeys.of(caller, null), "nowhere")) {
        assertThat(client.execute(Request.get("/tunes")).failure()).hasMessage("not the key");
      }
    }
  }

  @Test
  void doesNotRetryNonIdempotentRequest() {
    try (FakeNode node = new FakeNode()) {
      node.disconnectOn("POST /jobs/alpha.1/retry");
      assertThat(new CliRunner(directory).withNode(node).run("mosq retry alpha.1"))
          .isEqualTo(
              new CliResult(
                  3,
                  "",
                  "mosq: "
                      + node.url()
                      + " did not respond: the request may or may not have been carried out\n"
                      + "hint: check with 'mosq show ID' before retrying\n"));
      assertThat(node.requests()).hasSize(1);
    }
  }

  @Test
  void failsOverWhenNodeDisconnectsDuringRead() {
    try (FakeNode failingNode = new FakeNode();
        FakeNode fallbackNode = new FakeNode()) {
      failingNode.disconnectOn("GET /tunes");
      fallbackNode.on("GET /tunes", TUNES);
      CliRunner cli =
          new CliRunner(directory)
              .withEnv("MOSEY_NODE", failingNode.url() + "," + fallbackNode.url());
      assertThat(cli.run("tune -o quiet")).isEqualTo(new CliResult(0, "differential=1\n", ""));
    }
  }

  @Test
  void printsIdempotencyKeyWhenSubmitOutcomeIsUnknown() {
    try (FakeNode node = new FakeNode()) {
      node.disconnectOn("POST /jobs");
      CliResult result =
          new CliRunner(directory)
              .withNode(node)
              .withEnv("MOSEY_TIMEOUT", "2")
              .run("mosq submit --key k1 true");
      assertThat(result)
          .isEqualTo(
              new CliResult(
                  3,
                  "",
                  "mosq: "
                      + node.url()
                      + " did not respond: the job may or may not have been accepted\n"
                      + "hint: submit again with --key k1 to the same node; the key prevents a"
                      + " duplicate job\n"));
      assertThat(node.requests().size()).isGreaterThan(2);
    }
  }

  @Test
  void doesNotFailOverWhenSubmitMayHaveBeenAccepted() {
    try (FakeNode firstNode = new FakeNode();
        FakeNode fallbackNode = new FakeNode()) {
      firstNode.on("POST /jobs", 201, ACCEPTED);
      fallbackNode.on("POST /jobs", 201, ACCEPTED);
      CliRunner cli = cliWithFallback(firstNode, fallbackNode);
      assertThat(cli.run("mosq submit true").status()).isZero();
      firstNode.beforeResponse("POST /jobs", firstNode::stop);
      CliResult result = cli.withEnv("MOSEY_TIMEOUT", "1").run("mosq submit true");
      assertThat(result.err())
          .contains(" did not respond: the job may or may not have been accepted\n");
      assertThat(firstNode.requests()).hasSizeGreaterThan(1);
      assertThat(fallbackNode.requests()).isEmpty();
    }
  }

  @Test
  void failsOverWhenSubmitWasNeverSent() {
    try (FakeNode firstNode = new FakeNode();
        FakeNode fallbackNode = new FakeNode()) {
      firstNode.on("POST /jobs", 201, ACCEPTED);
      fallbackNode.on("POST /jobs", 201, ACCEPTED);
      CliRunner cli = cliWithFallback(firstNode, fallbackNode);
      assertThat(cli.run("mosq submit true").status()).isZero();
      firstNode.stop();
      assertThat(cli.run("mosq submit true")).isEqualTo(new CliResult(0, "alpha.1\n", ""));
      assertThat(fallbackNode.requests()).hasSize(1);
    }
  }

  private CliRunner cliWithFallback(FakeNode firstNode, FakeNode fallbackNode) {
    return new CliRunner(directory)
        .withEnv("MOSEY_NODE", firstNode.url() + "," + fallbackNode.url());
  }

  @Test
  void retriesRedirectedSubmitOnlyAtSameHome() {
    try (FakeNode host = new FakeNode()) {
      host.on("POST /jobs", 307, "{\"home\":\"alpha\"}")
          .on("POST /jobs", 307, "{\"home\":\"gamma\"}");
      host.disconnectOn("POST /jobs?home=alpha").on("POST /jobs?home=alpha", 201, ACCEPTED);
      CliRunner cli = new CliRunner(directory).withNode(host);
      assertThat(cli.run("mosq submit true")).isEqualTo(new CliResult(0, "alpha.1\n", ""));
      assertThat(host.requestLines())
          .containsExactly("POST /jobs", "POST /jobs?home=alpha", "POST /jobs?home=alpha");
      assertThat(host.requests())
          .extracting(request -> request.headers().get("Idempotency-key"))
          .containsOnly(host.requests().getFirst().headers().get("Idempotency-key"));
    }
  }

  @Test
  void reportsUnknownOutcomeWhenRedirectedHomeIsUnreachable() {
    try (FakeNode host = new FakeNode()) {
      host.on("POST /jobs", 307, "{\"home\":\"alpha\"}");
      host.on(
          "POST /jobs?home=alpha", 503, "{\"title\":\"alpha does not answer\",\"code\":\"away\"}");
      CliResult result = new CliRunner(directory).withNode(host).run("mosq submit --key k1 true");
      assertThat(result.status()).isEqualTo(3);
      assertThat(result.err())
          .startsWith("mosq: alpha did not respond: the job may or may not have been accepted\n")
          .contains("--key k1 to alpha directly once it is reachable; ");
    }
  }
}
