package dev.mosey.node.stream;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the streams between an attached program and clients that disconnect and reconnect. */
class AttachmentTest {
  private static final ProcessId ID = ProcessId.parse("alpha.17");

  private final LinkedBlockingQueue<String> calls = new LinkedBlockingQueue<>();
  private final ByteArrayOutputStream input = new ByteArrayOutputStream();
  private int inputCapacityBytes = 1 << 20;
  private boolean hasTerminal;

  private Attachment newAttachment(long timeoutMillis) {
    return new Attachments(new Attachment.Timeouts(timeoutMillis, 50, 60_000, 60_000), 1 << 20)
        .open(ID, new RecordingProgram());
  }

  /** Creates an attachment with a connected client and a very short reconnect timeout. */
  private Attachment withClient(long graceMillis) {
    Attachment.Timeouts timeouts = new Attachment.Timeouts(20, graceMillis, 60_000, 60_000);
    Attachment attachment =
        new Attachment(new RecordingProgram(), timeouts, 1 << 20, () -> {}, () -> false);
    attachment.onClientConnected();
    return attachment.start();
  }

  private static Attachments restoreAfterHandover(List<StreamHandoverState> states) {
    record HandoverStates(List<StreamHandoverState> left) {}
    return new Attachments(
        StreamSettings.defaults().attached(),
        Json.parse(Json.bytes(new HandoverStates(states)), HandoverStates.class).left);
  }

  private final class RecordingProgram implements Attachment.Program {
    @Override
    public void signal(int number) {
      calls.add("signal " + number);
    }

    @Override
    public boolean hasTerminal() {
      return hasTerminal;
    }

    @Override
    public boolean hasDirectStdin() {
      return false;
    }

    @Override
    public void resize(int rows, int columns) {
      calls.add("resize " + rows + " " + columns);
    }

    @Override
    public void grantOutput(int bytes) {
      calls.add("grant " + bytes);
    }

    @Override
    public int inputCapacity() {
      return inputCapacityBytes;
    }

    @Override
    public void write(byte[] bytes) {
      inputCapacityBytes -= bytes.length;
      input.writeBytes(bytes);
    }

    @Override
    public void closeInput() {
      calls.add("end");
    }

    @Override
    public void closeOutput(int stream) {
      calls.add("unread " + stream);
    }

    @Override
    public void hangUp() {
      calls.add("hang up");
    }

    @Override
    public void kill() {
      calls.add("kill");
    }
  }

  private String nextCall() throws InterruptedException {
    return calls.poll(20, TimeUnit.SECONDS);
  }

  private static List<AttachFrame> follow(
      Attachment attachment, long stdoutOffset, long stderrOffset) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    attachment.streamOutput(stdoutOffset, stderrOffset, out);
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(out.toByteArray()));
    List<AttachFrame> frames = new ArrayList<>();
    for (AttachFrame frame = AttachFrame.read(in); frame != null; frame = AttachFrame.read(in)) {
      frames.add(frame);
    }
    return frames;
  }

  private static String text(List<AttachFrame> frames, int kind) {
    StringBuilder text = new StringBuilder();
    frames.stream()
        .filter(frame -> frame.kind() == kind)
        .forEach(frame -> text.append(new String(frame.bytes(), UTF_8)));
    return text.toString();
  }

  private static AttachFrame stdin(long offset, String text) {
    return new AttachFrame(AttachFrame.STDIN, offset, text.getBytes(UTF_8));
  }

  @Test
  void reconnectingClientReceivesOnlyMissingOutput() throws Exception {
    Attachment attachment = newAttachment(60_000);
    attachment.onOutput(1, "one ".getBytes(UTF_8));
    attachment.onOutput(2, "err".getBytes(UTF_8));
    attachment.onOutput(1, "two".getBytes(UTF_8));
    attachment.onExited(Exit.code(3));

    List<AttachFrame> frames = follow(attachment, 2, 3);

    assertThat(text(frames, AttachFrame.STDOUT)).isEqualTo("e two");
    assertThat(
            frames.stream().filter(frame -> frame.kind() == AttachFrame.STDOUT).findFirst().get())
        .satisfies(first -> assertThat(first.number()).isEqualTo(2));
    assertThat(text(frames, AttachFrame.STDERR)).isEmpty();
    assertThat(text(frames, AttachFrame.EXIT)).contains("\"code\":3");
  }

  @Test
  void discardsAndCreditsOnlyAcknowledgedOutput() throws Exception {
    Attachment attachment = newAttachment(60_000);
    attachment.onOutput(1, "12345".getBytes(UTF_8));
    attachment.onOutput(2, "err".getBytes(UTF_8));
    attachment.onOutput(1, "678".getBytes(UTF_8));

    attachment.handleFrame(AttachFrame.of(AttachFrame.STDOUT_TAKEN, 5));

    assertThat(nextCall()).isEqualTo("grant 5");
    attachment.onExited(Exit.code(0));
    assertThat(text(follow(attachment, 5, 0), AttachFrame.STDOUT)).isEqualTo("678");
  }

  @Test
  void reportsStopAfterOutputAndOnReconnect() throws Exception {
    hasTerminal = true;
    Attachment attachment = newAttachment(60_000);
    PipedOutputStream out = new PipedOutputStream();
    DataInputStream in = new DataInputStream(new PipedInputStream(out, 1 << 16));
    Thread followerThread =
        Thread.ofVirtual().start(() -> runUnchecked(() -> attachment.streamOutput(0, 0, out)));
    assertThat(AttachFrame.read(in).kind()).isEqualTo(AttachFrame.INPUT_AT);
    assertThat(AttachFrame.read(in))
        .satisfies(frame -> {
          assertThat(frame.kind()).isEqualTo(AttachFrame.TERMINAL);
          assertThat(frame.number()).isZero();
        });
    synchronized (attachment) {
      attachment.onStopped();
      attachment.onOutput(1, "last words".getBytes(UTF_8));
    }
    List<Integer> kinds = new ArrayList<>();
    while (!kinds.contains(AttachFrame.STOPPED)) {
      kinds.add(AttachFrame.read(in).kind());
    }
    assertThat(kinds).containsSubsequence(AttachFrame.STDOUT, AttachFrame.STOPPED);

    attachment.onExited(Exit.code(0));
    followerThread.join();
    assertThat(follow(attachment, 10, 0))
        .filteredOn(frame -> frame.kind() == AttachFrame.TERMINAL)
        .singleElement()
        .satisfies(frame -> assertThat(frame.number()).isEqualTo(1));
  }

  @Test
  void streamsSurviveHandoverWithoutLossOrDuplicates() throws Exception {
    inputCapacityBytes = 3;
    Attachments oldAttachments =
        new Attachments(new Attachment.Timeouts(60_000, 50, 60_000, 60_000), 1 << 20);
    Attachment attachment = oldAttachments.open(ID, new RecordingProgram());
    attachment.onOutput(1, "one ".getBytes(UTF_8));
    attachment.onOutput(2, "err".getBytes(UTF_8));
    attachment.handleFrame(AttachFrame.of(AttachFrame.STDOUT_TAKEN, 4));
    assertThat(nextCall()).isEqualTo("grant 4");
    attachment.onOutput(1, "two ".getBytes(UTF_8));
    attachment.handleFrame(stdin(0, "hello "));

    Attachments newAttachments = restoreAfterHandover(oldAttachments.handOver());
    assertThatThrownBy(() -> attachment.handleFrame(stdin(6, "gone")))
        .isInstanceOf(IOException.class);
    inputCapacityBytes = 100;
    Attachment adoptedAttachment =
        newAttachments.adopt(ID, readsDirectly -> new RecordingProgram());
    adoptedAttachment.handleFrame(stdin(0, "hello "));
    adoptedAttachment.handleFrame(stdin(6, "world"));
    adoptedAttachment.handleFrame(AttachFrame.of(AttachFrame.STDIN_END, 11));
    adoptedAttachment.onOutput(1, "three".getBytes(UTF_8));
    adoptedAttachment.onExited(Exit.code(3));

    assertThat(input.toString(UTF_8)).isEqualTo("hello world");
    assertThat(nextCall()).isEqualTo("end");
    List<AttachFrame> frames = follow(adoptedAttachment, 4, 0);
    assertThat(text(frames, AttachFrame.STDOUT)).isEqualTo("two three");
    assertThat(text(frames, AttachFrame.STDERR)).isEqualTo("err");
    assertThat(text(frames, AttachFrame.EXIT)).contains("\"code\":3");
  }

  @Test
  void finalOutputSurvivesHandover() throws Exception {
    Attachments oldAttachments =
        new Attachments(new Attachment.Timeouts(60_000, 50, 60_000, 60_000), 1 << 20);
    Attachment attachment = oldAttachments.open(ID, new RecordingProgram());
    attachment.onOutput(1, "last words".getBytes(UTF_8));
    attachment.onExited(Exit.code(5));

    ByteArrayOutputStream out = new ByteArrayOutputStream();
    assertThat(restoreAfterHandover(oldAttachments.handOver()).streamOutput(ID, 0, 5, 0, out))
        .isTrue();
    assertThat(out.toString(UTF_8)).contains("words", "\"code\":5").doesNotContain("last");
  }

  @Test
  void stillRefusesFramesWhenClosedAfterHandover() {
    Attachment attachment = newAttachment(60_000);
    assertThat(attachment.handOver(ID)).isNotNull();
    attachment.close();

    assertThat(attachment.handOver(ID)).isNull();
    assertThatThrownBy(() -> attachment.handleFrame(stdin(0, "late")))
        .isInstanceOf(IOException.class);
  }

  @Test
  void deliversEofOnceAfterHeldInput() throws IOException {
    StdinBuffer buffer = new StdinBuffer(new RecordingProgram(), _ -> calls.add("data"));
    buffer.setHeld(true);
    buffer.receive(0, new byte[3]);
    assertThat(buffer.isEofReceived()).isFalse();
    buffer.receiveEof(3);
    assertThat(buffer.isEofReceived()).isTrue();
    assertThat(buffer.isEofDelivered()).isFalse();

    buffer.setHeld(false);
    buffer.receiveEof(3);

    assertThat(buffer.isEofDelivered()).isTrue();
    assertThat(calls).containsExactly("data", "end");
  }

  /** An action that declares an IOException which the tests do not expect. */
  private interface IoAction {
    void run() throws IOException;
  }

  private static void runUnchecked(IoAction action) {
    try {
      action.run();
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @Test
  void dropsDuplicateInputAndRejectsGaps() throws Exception {
    Attachment attachment = newAttachment(60_000);
    attachment.handleFrame(stdin(0, "hello "));
    attachment.handleFrame(stdin(3, "lo world"));
    attachment.handleFrame(stdin(0, "hello"));
    assertThatThrownBy(() -> attachment.handleFrame(stdin(100, "x")))
        .isInstanceOf(IOException.class);
    attachment.handleFrame(AttachFrame.of(AttachFrame.STDIN_END, 11));
    attachment.handleFrame(AttachFrame.of(AttachFrame.STDIN_END, 11));

    assertThat(input.toString(UTF_8)).isEqualTo("hello world");
    assertThat(nextCall()).isEqualTo("end");
    assertThat(calls).isEmpty();
  }

  @Test
  void signalsBypassBlockedInput() throws Exception {
    inputCapacityBytes = 3;
    Attachment attachment = newAttachment(60_000);
    attachment.handleFrame(stdin(0, "hello"));
    attachment.handleFrame(AttachFrame.of(AttachFrame.STDIN_END, 5));
    attachment.handleFrame(AttachFrame.of(AttachFrame.SIGNAL, 2));

    assertThat(input.toString(UTF_8)).isEqualTo("hel");
    assertThat(nextCall()).isEqualTo("signal 2");
    inputCapacityBytes = 10;
    attachment.onInputConsumed();
    assertThat(input.toString(UTF_8)).isEqualTo("hello");
    assertThat(nextCall()).isEqualTo("end");
  }

  @Test
  void hangsUpThenKillsWhenClientDoesNotReconnect() throws Exception {
    Attachment attachment = withClient(50);
    attachment.onClientDisconnected();

    assertThat(nextCall()).isEqualTo("hang up");
    assertThat(nextCall()).isEqualTo("kill");
    attachment.onExited(Exit.signal(9));
  }

  /** The exit is reported after all output, so unread output would otherwise delay it forever. */
  @Test
  void unreadOutputDoesNotDelayExit() throws Exception {
    Attachment attachment = withClient(60_000);
    attachment.onOutput(1, new byte[700]);
    attachment.handleFrame(AttachFrame.of(AttachFrame.UNREAD, 1));
    assertThat(nextCall()).isEqualTo("unread 1");
    attachment.onClientDisconnected();
    assertThat(nextCall()).isEqualTo("hang up");
    assertThat(nextCall()).isEqualTo("grant 700");
    attachment.onOutput(2, new byte[30]);
    assertThat(nextCall()).isEqualTo("grant 30");
    attachment.onExited(Exit.signal(1));
    assertThat(follow(attachment, 0, 0).getLast().kind()).isEqualTo(AttachFrame.EXIT);
  }

  @Test
  void detachedProgramKeepsRunningWithoutClient() throws Exception {
    Attachment attachment = withClient(60_000);
    attachment.handleFrame(AttachFrame.of(AttachFrame.DETACH, 0));
    attachment.onClientDisconnected();

    assertThat(calls.poll(200, TimeUnit.MILLISECONDS)).isNull();
    attachment.handleFrame(AttachFrame.of(AttachFrame.STAY, 0));
    assertThat(nextCall()).isEqualTo("hang up");
    attachment.onExited(Exit.code(0));
  }

  @Test
  void waitsForClientWhileHomeIsUnreachable() throws Exception {
    CountDownLatch checks = new CountDownLatch(5);
    Attachment attachment =
        new Attachment(
                new RecordingProgram(),
                new Attachment.Timeouts(1, 1, 1, 1),
                1 << 20,
                () -> {},
                () -> {
                  checks.countDown();
                  return true;
                })
            .start();
    assertThat(checks.await(20, TimeUnit.SECONDS)).isTrue();
    attachment.onOutput(1, "kept".getBytes(UTF_8));
    attachment.onExited(Exit.code(0));
    assertThat(text(follow(attachment, 0, 0), AttachFrame.STDOUT)).isEqualTo("kept");
    assertThat(calls).isEmpty();
    attachment.close();
  }

  @Test
  void announcesWindowAndSendsBacklogOfSeveralBatchesBeforeExit() throws Exception {
    Attachment attachment = newAttachment(60_000);
    for (int i = 0; i < 20; i++) {
      attachment.onOutput(1, new byte[60_000]);
    }
    attachment.onExited(Exit.code(0));
    List<AttachFrame> frames = follow(attachment, 0, 0);
    assertThat(text(frames, AttachFrame.STDOUT).length()).isEqualTo(1_200_000);
    assertThat(frames).contains(AttachFrame.of(AttachFrame.OUTPUT_WINDOW, 1 << 20));
    assertThat(frames.getLast().kind()).isEqualTo(AttachFrame.EXIT);
  }

  @Test
  void deliversResentSignalOnceAcrossHandover() throws Exception {
    long firstClient = 9L << Integer.SIZE;
    long secondClient = 5L << Integer.SIZE;
    Attachment before = newAttachment(60_000);
    before.handleFrame(AttachFrame.signal(10, firstClient + 1));
    Attachment after =
        restoreAfterHandover(List.of(before.handOver(ID))).adopt(ID, _ -> new RecordingProgram());
    after.handleFrame(AttachFrame.signal(10, firstClient + 1));
    after.handleFrame(AttachFrame.signal(12, firstClient + 2));
    after.handleFrame(AttachFrame.signal(15, secondClient + 1));
    after.onExited(Exit.code(0));

    assertThat(calls).containsExactly("signal 10", "signal 12", "signal 15");
    assertThat(follow(after, 0, 0))
        .filteredOn(frame -> frame.kind() == AttachFrame.SIGNAL_TAKEN)
        .map(AttachFrame::number)
        .containsExactly(secondClient + 1);
  }

  @Test
  void keepsLastOutputWhileClientIsConnected() throws Exception {
    Attachment.Timeouts noRetention = new Attachment.Timeouts(60_000, 50, 0, 60_000);
    Attachment attachment =
        new Attachment(
            new RecordingProgram(), noRetention, 1 << 20, () -> calls.add("closed"), () -> false);
    attachment.onClientConnected();
    attachment.onOutput(1, "last".getBytes(UTF_8));
    attachment.onExited(Exit.code(0));
    attachment.start();

    assertThat(calls.poll(300, TimeUnit.MILLISECONDS)).isNull();
    assertThat(text(follow(attachment, 0, 0), AttachFrame.STDOUT)).isEqualTo("last");
    attachment.onClientDisconnected();
    assertThat(nextCall()).isEqualTo("closed");
  }
}
