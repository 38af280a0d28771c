package dev.mosey.tools.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import dev.mosey.tools.Main;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.caller.Tty;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AttachedSessionTest {
  private static final String ATTACH_REQUEST = "GET /jobs/alpha.1/attached?stdout=";

  private static final String BLOCKED_EXPLANATION =
      """
      {"id":"alpha.1","state":"waiting","summary":"alpha.1 is next, and no node has room","nodes":[
       {"node":"alpha","could":false,"why":"the job runs only on gamma","lasting":true},
       {"node":"gamma","could":false,"why":"takes no guests","lasting":false}]}
      """;

  @TempDir Path directory;

  /** Writes the run note through which the tools find a local node. */
  private void writeRunNote(String name, FakeNode node) throws IOException {
    Path runDirectory = Files.createDirectories(directory.resolve(".config/mosey/run"));
    Files.writeString(
        runDirectory.resolve(name + ".json"),
        "{\"name\":\"%s\",\"pid\":%d,\"started_at_millis\":1,\"boot_id\":\"%s\",\"url\":\"%s\"}"
            .formatted(name, ProcessHandle.current().pid(), CallerKeys.bootId(), node.url()));
  }

  private static String nodeJson(String name, FakeNode node) {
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
  private static boolean awaitBeforeFirstHeartbeat(CountDownLatch latch) {
    return awaitLatch(latch, 4);
  }

  private static boolean awaitLatch(CountDownLatch latch, int seconds) {
    try {
      return latch.await(seconds, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @Test
  void failsOverToDiscoveredNodeWhenOnlyKnownNodeIsLost() throws IOException {
    AttachFrame startFrame = AttachFrame.of(AttachFrame.INPUT_AT, 0);
    CountDownLatch nodesListed = new CountDownLatch(1);
    AtomicBoolean listedInTime = new AtomicBoolean();
    try (FakeNode alpha = new FakeNode();
        FakeNode beta = new FakeNode()) {
      writeRunNote("alpha", alpha);
      alpha.on("POST /jobs", 201, "{\"id\":\"alpha.1\",\"home\":\"alpha\"}");
      alpha.on("GET /status", "{\"node\":\"alpha\"}");
      alpha.on(
          "GET /nodes?limit=500",
          "{\"items\":[" + nodeJson("alpha", alpha) + "," + nodeJson("beta", beta) + "]}");
      alpha.beforeResponse("GET /nodes?limit=500", nodesListed::countDown);
      alpha.beforeResponse(
          ATTACH_REQUEST + "0&stderr=0",
          () -> listedInTime.set(awaitBeforeFirstHeartbeat(nodesListed)));
      alpha.streamOn(
          ATTACH_REQUEST + "0&stderr=0", frames(startFrame, frame(AttachFrame.STDOUT, 0, "hel")));
      alpha.disconnectOn(ATTACH_REQUEST + "3&stderr=0");
      beta.streamOn(
          ATTACH_REQUEST + "3&stderr=0",
          frames(
              startFrame,
              frame(AttachFrame.STDOUT, 3, "lo\n"),
              frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      assertThat(new CliRunner(directory).run("mosrun ./sim"))
          .isEqualTo(new CliResult(7, "hello\n", ""));
      assertThat(listedInTime).as("the client listed the other nodes early").isTrue();
    }
  }

  @Test
  void reconnectsWhenConnectionDropsAfterLongQueueWait() throws IOException {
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
      alpha.beforeResponse(
          ATTACH_REQUEST + "0&stderr=0", () -> now.addAndGet(TimeUnit.HOURS.toNanos(1)));
      alpha.streamOn(ATTACH_REQUEST + "0&stderr=0", frames(AttachFrame.of(AttachFrame.ALIVE, 0)));
      alpha.streamOn(
          ATTACH_REQUEST + "0&stderr=0", frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      AttachedSession session =
          new AttachedSession(
              client, "alpha.1", caller, AttachedSession.Options.piped(caller.in()), now::get);
      assertThat(session.runUntilExit()).isEqualTo(new AttachedSession.ProgramExit(7, null, null));
    }
  }

  @Test
  void printsPendingReasonOnce() throws IOException {
    CountDownLatch reasonPrinted = new CountDownLatch(1);
    var err =
        new ByteArrayOutputStream() {
          @Override
          public void flush() {
            reasonPrinted.countDown();
          }
        };
    try (FakeNode alpha = new FakeNode()) {
      PrintStream nullOutput =
          new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
      Caller caller =
          new Caller(
              Map.of("HOME", directory.toString(), "MOSEY_TOKEN", "t", "MOSEY_NODE", alpha.url()),
              directory,
              InputStream.nullInputStream(),
              nullOutput,
              new PrintStream(err, false, StandardCharsets.UTF_8),
              Caller.Terminal.NONE,
              Signals.NONE);
      alpha.on("POST /jobs", 201, "{\"id\":\"alpha.1\",\"home\":\"alpha\"}");
      alpha.on("GET /nodes", "{\"items\":[{\"name\":\"gamma\",\"state\":\"up\"}]}");
      alpha.on("GET /jobs/alpha.1/why", BLOCKED_EXPLANATION);
      alpha.beforeResponse(ATTACH_REQUEST + "0&stderr=0", () -> awaitLatch(reasonPrinted, 20));
      alpha.streamOn(
          ATTACH_REQUEST + "0&stderr=0", frames(frame(AttachFrame.EXIT, 0, "{\"code\":0}")));
      assertThat(Main.run("mosrun", List.of("-r", "gamma", "true"), caller)).isZero();
      assertThat(err.toString(StandardCharsets.UTF_8))
          .isEqualTo("mosrun: alpha.1 is next, and no node has room (gamma: takes no guests)\n");
    }
  }

  @Test
  void pendingReasonNamesANodeThatTheJobMayUse() {
    String explanation =
        """
        {"state":"waiting","summary":"s","nodes":[
          {"node":"alpha","why":"x","lasting":true,"cause":"node_excluded"},
          {"node":"beta","why":"y","lasting":true,"cause":"node_failing"}]}
        """;
    assertThat(Mosrun.pendingReason(JsonText.parse(explanation), /* queued= */ false))
        .isEqualTo("s (beta: y)");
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
          waiting | [{"cause":"node_copying"}]                                | true  | true
          running | []                                                        | false | false
          """)
  void reportsOnlyUnexpectedDelays(
      String state, String nodes, boolean queued, boolean expectsMessage) {
    String explanation = "{\"state\":\"" + state + "\",\"summary\":\"s\",\"nodes\":" + nodes + "}";
    assertThat(Mosrun.pendingReason(JsonText.parse(explanation), queued) != null)
        .isEqualTo(expectsMessage);
  }

  @Test
  void attachesToLastJob() throws IOException {
    try (FakeNode alpha = new FakeNode()) {
      alpha.on("GET /jobs/last", "{\"id\":\"alpha.1\"}");
      alpha.streamOn(
          ATTACH_REQUEST + "-1&stderr=-1", frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      assertThat(new CliRunner(directory).withNode(alpha).run("mosrun --attach last"))
          .isEqualTo(new CliResult(7, "", ""));
    }
  }

  private Caller caller(OutputStream output, Signals signals) {
    PrintStream stream = new PrintStream(output, false, StandardCharsets.UTF_8);
    return new Caller(
        Map.of("HOME", directory.toString()),
        directory,
        InputStream.nullInputStream(),
        stream,
        stream,
        Caller.Terminal.NONE,
        signals);
  }

  @Test
  void waitsForUnreachableHostWhileNodeAnswers() throws IOException {
    AtomicLong now = new AtomicLong();
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    Caller caller = caller(output, Signals.NONE);
    try (FakeNode alpha = new FakeNode();
        Client client = Client.of(caller, alpha.url(), CallerKeys.of(caller, null))) {
      byte[] truncatedFrame = {0};
      String request = ATTACH_REQUEST + "0&stderr=0";
      alpha.beforeResponse(request, () -> now.addAndGet(TimeUnit.DAYS.toNanos(1)));
      alpha.streamOn(request, frames(AttachFrame.of(AttachFrame.INPUT_AT, 0)));
      alpha.streamOn(request, truncatedFrame);
      alpha.streamOn(request, truncatedFrame);
      alpha.streamOn(request, frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      AttachedSession session =
          new AttachedSession(
              client, "alpha.1", caller, AttachedSession.Options.piped(caller.in()), now::get);
      assertThat(session.runUntilExit().code()).isEqualTo(7);
      assertThat(output.toString(StandardCharsets.UTF_8)).containsOnlyOnce("waiting for its host");
    }
  }

  @Test
  @Tag("long")
  void sigtermEndsClientWhoseHostIsUnreachable() throws Exception {
    CompletableFuture<Integer> exitStatus = new CompletableFuture<>();
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    Caller caller =
        caller(
            output,
            new Signals() {
              @Override
              public void listen(IntConsumer listener) {}

              @Override
              public void stop() {}

              @Override
              public void exit(int status) {
                exitStatus.complete(status);
              }

              @Override
              public Tty terminal() {
                return Tty.NONE;
              }
            });
    try (FakeNode alpha = new FakeNode();
        Client client = Client.of(caller, alpha.url(), CallerKeys.of(caller, null))) {
      alpha.on("GET /jobs/alpha.1", "{\"host\":\"beta\",\"state\":\"unknown\"}");
      alpha.on("POST /jobs/alpha.1/cancel", "{}");
      new AttachedSession(
              client,
              "alpha.1",
              caller,
              AttachedSession.Options.piped(caller.in()),
              System::nanoTime)
          .onSignal(Signals.TERM, client);
      assertThat(exitStatus.get(30, TimeUnit.SECONDS)).isEqualTo(143);
      assertThat(output.toString(StandardCharsets.UTF_8)).contains("the job was cancelled");
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 7", "4, 9"})
  void retriesAnsweringNodeBrieflyBeforeFailingOver(int secondsPerAttempt, int code)
      throws IOException {
    AtomicLong now = new AtomicLong();
    Caller caller = caller(OutputStream.nullOutputStream(), Signals.NONE);
    String request = ATTACH_REQUEST + "0&stderr=0";
    try (FakeNode alpha = new FakeNode();
        FakeNode beta = new FakeNode();
        Client client =
            Client.of(caller, alpha.url() + "," + beta.url(), CallerKeys.of(caller, null))) {
      alpha.beforeResponse(
          request, () -> now.addAndGet(TimeUnit.SECONDS.toNanos(secondsPerAttempt)));
      alpha.streamOn(request, frames(AttachFrame.of(AttachFrame.INPUT_AT, 0)));
      alpha.streamOn(request, frames(AttachFrame.of(AttachFrame.ALIVE, 0)));
      alpha.streamOn(request, frames(frame(AttachFrame.EXIT, 0, "{\"code\":7}")));
      beta.streamOn(request, frames(frame(AttachFrame.EXIT, 0, "{\"code\":9}")));
      AttachedSession.Options options = AttachedSession.Options.piped(caller.in());
      assertThat(
              new AttachedSession(client, "alpha.1", caller, options, now::get)
                  .runUntilExit()
                  .code())
          .isEqualTo(code);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void resendsUnacknowledgedSignalUnlessHostIsOlder(boolean hostAcknowledges) throws Exception {
    Caller caller = caller(OutputStream.nullOutputStream(), Signals.NONE);
    String request = ATTACH_REQUEST + "0&stderr=0";
    CountDownLatch inputCompleted = new CountDownLatch(1);
    try (FakeNode alpha = new FakeNode();
        Client client = Client.of(caller, alpha.url(), CallerKeys.of(caller, null))) {
      alpha.streamOn(
          request,
          frames(
              AttachFrame.of(AttachFrame.INPUT_AT, -1),
              AttachFrame.of(hostAcknowledges ? AttachFrame.SIGNAL_TAKEN : AttachFrame.ALIVE, 0),
              AttachFrame.of(AttachFrame.INPUT_TAKEN, 0)));
      alpha.streamOn(request, frames(frame(AttachFrame.EXIT, 0, "{\"code\":0}")));
      alpha.beforeResponse("POST /jobs/alpha.1/input", inputCompleted::countDown);
      AttachedSession session =
          new AttachedSession(
              client, "alpha.1", caller, AttachedSession.Options.piped(caller.in()), () -> 0);
      session.setStartListener(() -> session.onSignal(Signals.WINCH, client));
      session.runUntilExit();
      inputCompleted.await();
      // The node records only the second connection, because the first one was aborted.
      String signal = (char) AttachFrame.SIGNAL + "\0".repeat(7) + (char) Signals.WINCH;
      assertThat(alpha.requests().stream().anyMatch(recorded -> recorded.body().contains(signal)))
          .isEqualTo(hostAcknowledges);
    }
  }
}
