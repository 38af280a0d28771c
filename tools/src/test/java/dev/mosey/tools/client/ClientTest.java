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
import dev.mosey.tools.Caller;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Signals;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClientTest {
  private static final String TAKEN = "{\"id\":\"alpha.1\",\"home\":\"alpha\"}";
  private static final String TUNES = "{\"items\":[{\"name\":\"differential\",\"value\":\"1\"}]}";

  @TempDir Path directory;

  private static HttpsServer secure(KeyStore key) throws IOException, GeneralSecurityException {
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(key, TestKeys.PASSWORD);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), null, null);
    HttpsServer server = HttpsServer.create(loopback(), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(context));
    answerInChunks(server);
    return server;
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  /** A length of 0 makes the JDK's server send chunks. */
  private static void answerInChunks(HttpServer server) {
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

  private Seen tunesOver(HttpServer server, String scheme) {
    int port = server.getAddress().getPort();
    return new Typist(directory)
        .with("MOSEY_NODE", scheme + "://127.0.0.1:" + port)
        .types("tune -o quiet");
  }

  @Test
  void speaksTlsWithANodeThatHasTheClustersKey() throws Exception {
    KeyStore key = TestKeys.store();
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material(key));
    HttpsServer server = secure(key);
    try {
      assertThat(tunesOver(server, "https")).isEqualTo(new Seen(0, "differential=1\n", ""));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void whoGoesOnAskingGoesByAKeyThatIsChangedMeanwhile() throws Exception {
    KeyStore old = TestKeys.store();
    KeyStore changed = TestKeys.store();
    KeyMaterial next = TestKeys.material(changed);
    KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
    keys.write(TestKeys.material(old));
    HttpsServer before = secure(old);
    HttpsServer after = secure(changed);
    Map<String, String> home = Map.of("HOME", directory.toString());
    Caller caller =
        new Caller(home, directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
    String secure = "https://127.0.0.1:";
    String urls =
        secure + before.getAddress().getPort() + "," + secure + after.getAddress().getPort();
    try (FakeNode node = new FakeNode();
        Client plain = Client.of(caller, node.url(), CallerKeys.of(caller, null));
        Client client = Client.of(caller, urls, CallerKeys.of(caller, null))) {
      node.on("GET /tunes", TUNES);
      plain.ask(Request.get("/tunes"));
      assertThat(client.ask(Request.get("/tunes")).ok()).isTrue();
      keys.write(new KeyMaterial(next.privateKey(), next.certificate(), "changed"));
      before.stop(0);
      assertThat(client.ask(Request.get("/tunes")).ok()).isTrue();
      plain.ask(Request.get("/tunes"));
      assertThat(node.asked().stream().map(asked -> asked.headers().get("Authorization")))
          .containsExactly("Bearer tok", "Bearer changed");
    } finally {
      before.stop(0);
      after.stop(0);
    }
  }

  @Test
  void doesNotTrustANodeWithAnotherKeyAndSendsItNothing() throws Exception {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    HttpsServer server = secure(TestKeys.store());
    try {
      Seen seen = tunesOver(server, "https");
      assertThat(seen.status()).isEqualTo(3);
      assertThat(seen.out()).isEmpty();
      assertThat(seen.err())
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
  void saysThatAnAddressSpeaksNoHttps() throws Exception {
    new KeyDirectory(directory.resolve(".config/mosey")).write(TestKeys.material());
    try (ServerSocket plain = new ServerSocket()) {
      plain.bind(loopback());
      Thread.ofVirtual()
          .start(
              () -> {
                try (Socket socket = plain.accept()) {
                  byte[] refusal = "HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(US_ASCII);
                  socket.getOutputStream().write(refusal);
                  socket.getInputStream().readAllBytes();
                } catch (IOException closed) {
                  // The client has disconnected.
                }
              });
      String url = "https://127.0.0.1:" + plain.getLocalPort();
      assertThat(new Typist(directory).with("MOSEY_NODE", url).types("tune").err())
          .contains(": TLS handshake failed)\n")
          .doesNotContain("SSL");
    }
  }

  @Test
  void readsAnAnswerInChunks() throws IOException {
    HttpServer server = HttpServer.create(loopback(), 0);
    answerInChunks(server);
    try {
      assertThat(tunesOver(server, "http")).isEqualTo(new Seen(0, "differential=1\n", ""));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void asksABusyNodeAgain() {
    try (FakeNode node = new FakeNode()) {
      node.on("GET /tunes", 503, Map.of("Retry-After", "0"), "{}").on("GET /tunes", TUNES);
      assertThat(new Typist(directory).at(node).types("tune -o quiet").status()).isZero();
      assertThat(node.asked()).hasSize(2);
    }
  }

  @Test
  void waitsForTheDaemonThatTakesThePlaceOfAnother() throws IOException {
    try (FakeNode node = new FakeNode()) {
      node.dies("GET /tunes").on("GET /tunes", TUNES);
      KeyDirectory keys = new KeyDirectory(directory.resolve(".config/mosey"));
      RunNote.ofThisProcess("alpha", node.url(), node.url()).leave(keys);
      assertThat(new Typist(directory).types("tune -o quiet"))
          .isEqualTo(new Seen(0, "differential=1\n", ""));
    }
  }

  @Test
  void thatAHomeIsAwayIsAnAnswerToAQuestion() {
    try (FakeNode node = new FakeNode()) {
      away(node, "GET /jobs/alpha.45");
      assertThat(new Typist(directory).at(node).types("mosq show alpha.45"))
          .isEqualTo(
              new Seen(
                  1, "", "mosq: alpha does not answer\nhint: mosctl status tells which are up\n"));
      assertThat(node.asked()).hasSize(1);
    }
  }

  private static FakeNode away(FakeNode node, String request) {
    String problem =
        "{\"title\":\"alpha does not answer\",\"code\":\"away\",\"status\":503,"
            + "\"hint\":\"mosctl status tells which are up\"}";
    return node.on(request, 503, Map.of("Retry-After", "0"), problem);
  }

  @Test
  void whoFollowsOrSteersIsPatientWithAHomeThatIsAway() {
    try (FakeNode node = new FakeNode()) {
      Typist typist = new Typist(directory).at(node);
      away(node, "POST /jobs/alpha.45/hold")
          .on("POST /jobs/alpha.45/hold", "{\"id\":\"alpha.45\"}");
      assertThat(typist.types("mosq hold alpha.45").status()).isZero();

      String log = "GET /jobs/alpha.45.1/output?stream=stderr&offset=";
      node.on(log + "0", 200, Map.of(), "");
      Map<String, String> done = Map.of("Mosey-State", "done");
      away(node, log + "0&wait=20").on(log + "0&wait=20", 200, done, "late\n");
      node.on(log + "5&wait=20", 200, done, "");
      assertThat(typist.types("mosq logs -f --stderr alpha.45.1"))
          .isEqualTo(new Seen(0, "late\n", "mosq: alpha does not answer; waiting and retrying\n"));
    }
  }

  @Test
  void aStrangersNodeAtTheUsualPlaceIsNotTakenForOnesOwn() {
    try (FakeNode node = new FakeNode()) {
      node.on("GET /tunes", 401, "{\"title\":\"not the key\",\"code\":\"unauthorised\"}");
      Map<String, String> home = Map.of("HOME", directory.toString());
      Caller caller =
          new Caller(home, directory, null, null, null, Caller.Terminal.NONE, Signals.NONE);
      try (Client client = Client.of(caller, null, CallerKeys.of(caller, null), node.url())) {
        assertThatThrownBy(() -> client.ask(Request.get("/tunes")))
            .isInstanceOf(Failure.class)
            .hasMessage(
                "you have no node running here, and the node at "
                    + node.url()
                    + " has a different cluster key");
      }
      try (Client client = Client.of(caller, node.url(), CallerKeys.of(caller, null), "nowhere")) {
        assertThat(client.ask(Request.get("/tunes")).failure()).hasMessage("not the key");
      }
    }
  }

  @Test
  void doesNotRepeatWhatMayHaveBeenDone() {
    try (FakeNode node = new FakeNode()) {
      node.dies("POST /jobs/alpha.1/retry");
      assertThat(new Typist(directory).at(node).types("mosq retry alpha.1"))
          .isEqualTo(
              new Seen(
                  3,
                  "",
                  "mosq: "
                      + node.url()
                      + " did not respond: the request may or may not have been carried out\n"
                      + "hint: check with 'mosq show ID' before retrying\n"));
      assertThat(node.asked()).hasSize(1);
    }
  }

  @Test
  void goesOnWithTheNextNodeWhenOneDiesWhileReading() {
    try (FakeNode dying = new FakeNode();
        FakeNode other = new FakeNode()) {
      dying.dies("GET /tunes");
      other.on("GET /tunes", TUNES);
      Typist typist = new Typist(directory).with("MOSEY_NODE", dying.url() + "," + other.url());
      assertThat(typist.types("tune -o quiet")).isEqualTo(new Seen(0, "differential=1\n", ""));
    }
  }

  @Test
  void anUnknownOutcomeEndsWithTheKeyToRepeatItWith() {
    try (FakeNode node = new FakeNode()) {
      node.dies("POST /jobs");
      Seen seen =
          new Typist(directory)
              .at(node)
              .with("MOSEY_TIMEOUT", "2")
              .types("mosq submit --key k1 true");
      assertThat(seen)
          .isEqualTo(
              new Seen(
                  3,
                  "",
                  "mosq: "
                      + node.url()
                      + " did not respond: the job may or may not have been accepted\n"
                      + "hint: submit again with --key k1 to the same node; the key prevents a"
                      + " duplicate job\n"));
      assertThat(node.asked().size()).isGreaterThan(2);
    }
  }

  @Test
  void whatANodeMayHaveTakenBeforeItWentAwayIsSubmittedToNoOther() {
    try (FakeNode first = new FakeNode();
        FakeNode other = new FakeNode()) {
      first.on("POST /jobs", 201, TAKEN);
      other.on("POST /jobs", 201, TAKEN);
      Typist typist = between(first, other);
      assertThat(typist.types("mosq submit true").status()).isZero();
      first.doing("POST /jobs", first::leave);
      Seen seen = typist.with("MOSEY_TIMEOUT", "1").types("mosq submit true");
      assertThat(seen.err())
          .contains(" did not respond: the job may or may not have been accepted\n");
      assertThat(first.asked()).hasSizeGreaterThan(1);
      assertThat(other.asked()).isEmpty();
    }
  }

  @Test
  void whatANodeWasNotSentSinceItHadGoneBeforeGoesToTheNextAtOnce() {
    try (FakeNode first = new FakeNode();
        FakeNode other = new FakeNode()) {
      first.on("POST /jobs", 201, TAKEN);
      other.on("POST /jobs", 201, TAKEN);
      Typist typist = between(first, other);
      assertThat(typist.types("mosq submit true").status()).isZero();
      first.leave();
      assertThat(typist.types("mosq submit true")).isEqualTo(new Seen(0, "alpha.1\n", ""));
      assertThat(other.asked()).hasSize(1);
    }
  }

  private Typist between(FakeNode first, FakeNode other) {
    return new Typist(directory).with("MOSEY_NODE", first.url() + "," + other.url());
  }

  @Test
  void whatANodeWithoutJobsSendsToAHomeIsRepeatedToThatHomeAlone() {
    try (FakeNode host = new FakeNode()) {
      host.on("POST /jobs", 307, "{\"home\":\"alpha\"}")
          .on("POST /jobs", 307, "{\"home\":\"gamma\"}");
      host.dies("POST /jobs?home=alpha").on("POST /jobs?home=alpha", 201, TAKEN);
      Typist typist = new Typist(directory).at(host);
      assertThat(typist.types("mosq submit true")).isEqualTo(new Seen(0, "alpha.1\n", ""));
      assertThat(host.lines())
          .containsExactly("POST /jobs", "POST /jobs?home=alpha", "POST /jobs?home=alpha");
      assertThat(host.asked())
          .extracting(asked -> asked.headers().get("Idempotency-key"))
          .containsOnly(host.asked().getFirst().headers().get("Idempotency-key"));
    }
  }

  @Test
  void aHomeThatIsSilentAfterItWasSentAJobMayHaveTakenIt() {
    try (FakeNode host = new FakeNode()) {
      host.on("POST /jobs", 307, "{\"home\":\"alpha\"}");
      host.on(
          "POST /jobs?home=alpha", 503, "{\"title\":\"alpha does not answer\",\"code\":\"away\"}");
      Seen seen = new Typist(directory).at(host).types("mosq submit --key k1 true");
      assertThat(seen.status()).isEqualTo(3);
      assertThat(seen.err())
          .startsWith("mosq: alpha did not respond: the job may or may not have been accepted\n")
          .contains("--key k1 to alpha directly once it is reachable; ");
    }
  }
}
