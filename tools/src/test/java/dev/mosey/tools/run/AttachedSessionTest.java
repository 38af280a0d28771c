package dev.mosey.tools.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.tools.Caller;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Main;
import dev.mosey.tools.Signals;
import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.client.CallerKeys;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.json.JsonText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AttachedSessionTest {
  private static final String ATTACHED = "GET /jobs/alpha.1/attached?stdout=";

  private static final String BLOCKED =
      """
      {"id":"alpha.1","state":"waiting","summary":"alpha.1 is next, and no node has room","nodes":[
       {"node":"alpha","could":false,"why":"the job runs only on gamma","lasting":true},
       {"node":"gamma","could":false,"why":"takes no guests","lasting":false}]}
      """;

  @TempDir Path directory;

  /** Writes the run note through which the tools find a local node. */
  private void noteOf(String name, FakeNode node) throws IOException {
    Path run = Files.createDirectories(directory.resolve(".config/mosey/run"));
    Files.writeString(
        run.resolve(name + ".json"),
        "{\"name\":\"%s\",\"pid\":%d,\"started_at_millis\":1,\"boot_id\":\"%s\",\"url\":\"%s\"}"
            .formatted(name, ProcessHandle.current().pid(), CallerKeys.bootId(), node.url()));
  }

  private static String node(String name, FakeNode node) {
    return "{\"name\":\"%s\",\"state\":\"up\",\"address\":\"127.0.0.1:1\",\"http\":\"%s\"}"
        .formatted(name, node.url());
  }

  private static byte[] frames(AttachFrame... frames) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (AttachFrame frame : frames) {
      frame.writeTo(bytes);
    }
    return bytes.toByteArray();
  }

  private static AttachFrame frame(int kind, long number, String text) {
    return new AttachFrame(kind, number, text.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * True if the latch opens before the first heartbeat is due, since a node can fail that early.
   */
  private static boolean cameSoon(CountDownLatch latch) {
    return came(latch, 4);
  }

  private static boolean came(CountDownLatch latch, int seconds) {
    try {
      return latch.await(seconds, TimeUnit.SECONDS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @Test
  void whenTheOnlyNodeThatItWasGivenIsLostItGoesOnOverAnotherOfTheCluster() throws IOException {
    AttachFrame begun = AttachFrame.of(AttachFrame.INPUT_AT, 0);
    CountDownLatch met = new CountDownLatch(1);
    AtomicBoolean soon = new AtomicBoolean();
    try (FakeNode alpha = new FakeNode();
        FakeNode beta = new FakeNode()) {
      noteOf("alpha", alpha);
      alpha.on("POST /jobs", 201, "{\"id\":\"alpha.1\",\"home\":\"alpha\"}");
      alpha.on("GET /status", "{\"node\":\"alpha\"}");
      alpha.on(
          "GET /nodes?limit=500",
          "{\"items\":[" + node("alpha", alpha) + "," + node("beta", beta) + "]}");
      alpha.doing("GET /nodes?limit=500", met::countDown);
      alpha.doing(ATTACHED + "0&stderr=0", () -> soon.set(cameSoon(met)));
      alpha.streams(ATTACHED + "0&stderr=0", frames(begun, frame(AttachFrame.STDOUT, 0, "hel")));
      alpha.dies(ATTACHED + "3&stderr=0");
      beta.streams(
          ATTACHED + "3&stderr=0",
          frames(
              begun,
              frame(AttachFrame.STDOUT, 3, "lo\n"),
              frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      assertThat(new Typist(directory).types("mosrun ./sim")).isEqualTo(new Seen(7, "hello\n", ""));
      assertThat(soon).as("the client listed the other nodes early").isTrue();
    }
  }

  @Test
  void aNodeThatIsLostAfterAnHourOfWaitingForItsTurnIsGivenTimeToComeBack() throws IOException {
    AtomicLong now = new AtomicLong();
    PrintStream err =
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
    Caller caller =
        new Caller(
            Map.of("HOME", directory.toString()),
            directory,
            InputStream.nullInputStream(),
            err,
            err,
            Caller.Terminal.NONE,
            Signals.NONE);
    try (FakeNode alpha = new FakeNode();
        Client client = Client.of(caller, alpha.url(), CallerKeys.of(caller, null))) {
      alpha.doing(ATTACHED + "0&stderr=0", () -> now.addAndGet(TimeUnit.HOURS.toNanos(1)));
      alpha.streams(ATTACHED + "0&stderr=0", frames(AttachFrame.of(AttachFrame.ALIVE, 0)));
      alpha.streams(ATTACHED + "0&stderr=0", frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      AttachedSession session =
          new AttachedSession(client, "alpha.1", caller.in(), caller, false, false, null, now::get);
      assertThat(session.attend()).isEqualTo(new AttachedSession.End(7, null, null));
    }
  }

  @Test
  void aProgramThatDoesNotBeginSaysOnceWhy() throws IOException {
    CountDownLatch said = new CountDownLatch(1);
    var err =
        new ByteArrayOutputStream() {
          @Override
          public void flush() {
            said.countDown();
          }
        };
    try (FakeNode alpha = new FakeNode()) {
      PrintStream nowhere =
          new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
      Caller caller =
          new Caller(
              Map.of("HOME", directory.toString(), "MOSEY_TOKEN", "t", "MOSEY_NODE", alpha.url()),
              directory,
              InputStream.nullInputStream(),
              nowhere,
              new PrintStream(err, false, StandardCharsets.UTF_8),
              Caller.Terminal.NONE,
              Signals.NONE);
      alpha.on("POST /jobs", 201, "{\"id\":\"alpha.1\",\"home\":\"alpha\"}");
      alpha.on("GET /nodes", "{\"items\":[{\"name\":\"gamma\",\"state\":\"up\"}]}");
      alpha.on("GET /jobs/alpha.1/why", BLOCKED);
      alpha.doing(ATTACHED + "0&stderr=0", () -> came(said, 20));
      alpha.streams(ATTACHED + "0&stderr=0", frames(frame(AttachFrame.EXIT, 0, "{\"code\":0}")));
      assertThat(Main.run("mosrun", List.of("-r", "gamma", "true"), caller)).isZero();
      assertThat(err.toString(StandardCharsets.UTF_8))
          .isEqualTo("mosrun: alpha.1 is next, and no node has room (gamma: takes no guests)\n");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          waiting | [{"lasting":true,"node":"a","why":"x"}]                   | true  | true
          waiting | [{"lasting":true},{"lasting":false}]                      | false | true
          waiting | [{"lasting":true},{"lasting":false}]                      | true  | false
          waiting | [{"lasting":true},{"could":true}]                         | false | false
          running | []                                                        | false | false
          """)
  void onlyAWaitThatNobodyExpectsIsWorthAWord(
      String state, String nodes, boolean queued, boolean said) {
    String why = "{\"state\":\"" + state + "\",\"summary\":\"s\",\"nodes\":" + nodes + "}";
    assertThat(Mosrun.delay(JsonText.parse(why), queued) != null).isEqualTo(said);
  }

  @Test
  void lastNamesTheProgramToJoin() throws IOException {
    try (FakeNode alpha = new FakeNode()) {
      alpha.on("GET /jobs/last", "{\"id\":\"alpha.1\"}");
      alpha.streams(ATTACHED + "-1&stderr=-1", frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      assertThat(new Typist(directory).at(alpha).types("mosrun --attach last"))
          .isEqualTo(new Seen(7, "", ""));
    }
  }
}
