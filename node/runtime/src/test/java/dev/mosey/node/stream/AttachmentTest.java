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
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the streams between an attached program and clients that disconnect and reconnect. */
class AttachmentTest {
  private static final ProcessId ID = ProcessId.parse("alpha.17");

  private final LinkedBlockingQueue<String> done = new LinkedBlockingQueue<>();
  private final ByteArrayOutputStream input = new ByteArrayOutputStream();
  private int room = 1 << 20;
  private boolean hasTerminal;

  private Attachment attachment(long patienceMillis) {
    return new Attachments(new Attachment.Times(patienceMillis, 50, 60_000, 60_000), 1 << 20)
        .open(ID, new Program());
  }

  /** Creates an attachment with a connected client and a very short reconnect timeout. */
  private Attachment withClient(long graceMillis) {
    Attachment.Times times = new Attachment.Times(20, graceMillis, 60_000, 60_000);
    Attachment attachment = new Attachment(new Program(), times, () -> {});
    attachment.come();
    return attachment.begin();
  }

  private static Attachments next(List<StreamHandoverState> left) {
    record All(List<StreamHandoverState> left) {}
    return new Attachments(
        StreamSettings.defaults().attached(),
        Json.parse(Json.bytes(new All(left)), All.class).left);
  }

  private final class Program implements Attachment.Program {
    @Override
    public void signal(int number) {
      done.add("signal " + number);
    }

    @Override
    public boolean hasTerminal() {
      return hasTerminal;
    }

    @Override
    public boolean readsItself() {
      return false;
    }

    @Override
    public void resize(int rows, int columns) {
      done.add("resize " + rows + " " + columns);
    }

    @Override
    public void grant(int bytes) {
      done.add("grant " + bytes);
    }

    @Override
    public int room() {
      return room;
    }

    @Override
    public void write(byte[] bytes) {
      room -= bytes.length;
      input.writeBytes(bytes);
    }

    @Override
    public void end() {
      done.add("end");
    }

    @Override
    public void unread(int stream) {
      done.add("unread " + stream);
    }

    @Override
    public void hangUp() {
      done.add("hang up");
    }

    @Override
    public void kill() {
      done.add("kill");
    }
  }

  private String next() throws InterruptedException {
    return done.poll(20, TimeUnit.SECONDS);
  }

  private static List<AttachFrame> follow(Attachment attachment, long stdout, long stderr)
      throws IOException {
    ByteArrayOutputStream sent = new ByteArrayOutputStream();
    attachment.follow(stdout, stderr, sent);
    DataInputStream from = new DataInputStream(new ByteArrayInputStream(sent.toByteArray()));
    List<AttachFrame> frames = new ArrayList<>();
    for (AttachFrame frame = AttachFrame.read(from);
        frame != null;
        frame = AttachFrame.read(from)) {
      frames.add(frame);
    }
    return frames;
  }

  private static String text(List<AttachFrame> frames, int kind) {
    StringBuilder all = new StringBuilder();
    frames.stream()
        .filter(frame -> frame.kind() == kind)
        .forEach(frame -> all.append(new String(frame.bytes(), UTF_8)));
    return all.toString();
  }

  private static AttachFrame stdin(long offset, String text) {
    return new AttachFrame(AttachFrame.STDIN, offset, text.getBytes(UTF_8));
  }

  @Test
  void aClientThatComesAgainGetsWhatItDoesNotHaveAndNothingTwice() throws Exception {
    Attachment attachment = attachment(60_000);
    attachment.output(1, "one ".getBytes(UTF_8));
    attachment.output(2, "err".getBytes(UTF_8));
    attachment.output(1, "two".getBytes(UTF_8));
    attachment.ended(Exit.code(3));

    List<AttachFrame> again = follow(attachment, 2, 3);

    assertThat(text(again, AttachFrame.STDOUT)).isEqualTo("e two");
    assertThat(again.stream().filter(f -> f.kind() == AttachFrame.STDOUT).findFirst().get())
        .satisfies(first -> assertThat(first.number()).isEqualTo(2));
    assertThat(text(again, AttachFrame.STDERR)).isEmpty();
    assertThat(text(again, AttachFrame.EXIT)).contains("\"code\":3");
  }

  @Test
  void onlyWhatTheClientHasIsForgottenAndGrantedAgain() throws Exception {
    Attachment attachment = attachment(60_000);
    attachment.output(1, "12345".getBytes(UTF_8));
    attachment.output(2, "err".getBytes(UTF_8));
    attachment.output(1, "678".getBytes(UTF_8));

    attachment.take(AttachFrame.of(AttachFrame.STDOUT_TAKEN, 5));

    assertThat(next()).isEqualTo("grant 5");
    attachment.ended(Exit.code(0));
    assertThat(text(follow(attachment, 5, 0), AttachFrame.STDOUT)).isEqualTo("678");
  }

  @Test
  void thatItStoppedIsToldAfterItsOutputAndToWhoeverComesAgain() throws Exception {
    hasTerminal = true;
    Attachment attachment = attachment(60_000);
    PipedOutputStream sent = new PipedOutputStream();
    DataInputStream from = new DataInputStream(new PipedInputStream(sent, 1 << 16));
    Thread following = Thread.ofVirtual().start(() -> ignore(() -> attachment.follow(0, 0, sent)));
    assertThat(AttachFrame.read(from).kind()).isEqualTo(AttachFrame.INPUT_AT);
    assertThat(AttachFrame.read(from))
        .satisfies(
            frame -> {
              assertThat(frame.kind()).isEqualTo(AttachFrame.TERMINAL);
              assertThat(frame.number()).isZero();
            });
    synchronized (attachment) {
      attachment.stopped();
      attachment.output(1, "last words".getBytes(UTF_8));
    }
    List<Integer> kinds = new ArrayList<>();
    while (!kinds.contains(AttachFrame.STOPPED)) {
      kinds.add(AttachFrame.read(from).kind());
    }
    assertThat(kinds).containsSubsequence(AttachFrame.STDOUT, AttachFrame.STOPPED);

    attachment.ended(Exit.code(0));
    following.join();
    assertThat(follow(attachment, 10, 0))
        .filteredOn(frame -> frame.kind() == AttachFrame.TERMINAL)
        .singleElement()
        .satisfies(frame -> assertThat(frame.number()).isEqualTo(1));
  }

  @Test
  void underTheNextDaemonAllStreamsGoOnAndNothingIsLostOrThereTwice() throws Exception {
    room = 3;
    Attachments before = new Attachments(new Attachment.Times(60_000, 50, 60_000, 60_000), 1 << 20);
    Attachment attachment = before.open(ID, new Program());
    attachment.output(1, "one ".getBytes(UTF_8));
    attachment.output(2, "err".getBytes(UTF_8));
    attachment.take(AttachFrame.of(AttachFrame.STDOUT_TAKEN, 4));
    assertThat(next()).isEqualTo("grant 4");
    attachment.output(1, "two ".getBytes(UTF_8));
    attachment.take(stdin(0, "hello "));

    Attachments after = next(before.leave());
    assertThatThrownBy(() -> attachment.take(stdin(6, "gone"))).isInstanceOf(IOException.class);
    room = 100;
    Attachment adopted = after.adopt(ID, readsItself -> new Program());
    adopted.take(stdin(0, "hello "));
    adopted.take(stdin(6, "world"));
    adopted.take(AttachFrame.of(AttachFrame.STDIN_END, 11));
    adopted.output(1, "three".getBytes(UTF_8));
    adopted.ended(Exit.code(3));

    assertThat(input.toString(UTF_8)).isEqualTo("hello world");
    assertThat(next()).isEqualTo("end");
    List<AttachFrame> frames = follow(adopted, 4, 0);
    assertThat(text(frames, AttachFrame.STDOUT)).isEqualTo("two three");
    assertThat(text(frames, AttachFrame.STDERR)).isEqualTo("err");
    assertThat(text(frames, AttachFrame.EXIT)).contains("\"code\":3");
  }

  @Test
  void whatAProgramWroteLastOutlivesItsHostsDaemonAsWell() throws Exception {
    Attachments before = new Attachments(new Attachment.Times(60_000, 50, 60_000, 60_000), 1 << 20);
    Attachment attachment = before.open(ID, new Program());
    attachment.output(1, "last words".getBytes(UTF_8));
    attachment.ended(Exit.code(5));

    ByteArrayOutputStream sent = new ByteArrayOutputStream();
    assertThat(next(before.leave()).output(ID, 0, 5, 0, sent)).isTrue();
    assertThat(sent.toString(UTF_8)).contains("words", "\"code\":5").doesNotContain("last");
  }

  /** An action that declares an IOException which the tests do not expect. */
  private interface Task {
    void run() throws IOException;
  }

  private static void ignore(Task task) {
    try {
      task.run();
    } catch (IOException broken) {
      throw new java.io.UncheckedIOException(broken);
    }
  }

  @Test
  void inputThatCameTwiceIsDroppedAndAGapIsRefused() throws Exception {
    Attachment attachment = attachment(60_000);
    attachment.take(stdin(0, "hello "));
    attachment.take(stdin(3, "lo world"));
    attachment.take(stdin(0, "hello"));
    assertThatThrownBy(() -> attachment.take(stdin(100, "x"))).isInstanceOf(IOException.class);
    attachment.take(AttachFrame.of(AttachFrame.STDIN_END, 11));
    attachment.take(AttachFrame.of(AttachFrame.STDIN_END, 11));

    assertThat(input.toString(UTF_8)).isEqualTo("hello world");
    assertThat(next()).isEqualTo("end");
    assertThat(done).isEmpty();
  }

  @Test
  void inputWaitsForRoomAndSignalsDoNotWaitBehindIt() throws Exception {
    room = 3;
    Attachment attachment = attachment(60_000);
    attachment.take(stdin(0, "hello"));
    attachment.take(AttachFrame.of(AttachFrame.STDIN_END, 5));
    attachment.take(AttachFrame.of(AttachFrame.SIGNAL, 2));

    assertThat(input.toString(UTF_8)).isEqualTo("hel");
    assertThat(next()).isEqualTo("signal 2");
    room = 10;
    attachment.roomForInput();
    assertThat(input.toString(UTF_8)).isEqualTo("hello");
    assertThat(next()).isEqualTo("end");
  }

  @Test
  void aProgramWhoseClientStaysAwayIsHungUpOnAndThenKilled() throws Exception {
    Attachment attachment = withClient(50);
    attachment.gone();

    assertThat(next()).isEqualTo("hang up");
    assertThat(next()).isEqualTo("kill");
    attachment.ended(Exit.signal(9));
  }

  /** The exit is reported after all output, so unread output would otherwise delay it forever. */
  @Test
  void whatNobodyWillReadHoldsUpNoEnd() throws Exception {
    Attachment attachment = withClient(60_000);
    attachment.output(1, new byte[700]);
    attachment.take(AttachFrame.of(AttachFrame.UNREAD, 1));
    assertThat(next()).isEqualTo("unread 1");
    attachment.gone();
    assertThat(next()).isEqualTo("hang up");
    assertThat(next()).isEqualTo("grant 700");
    attachment.output(2, new byte[30]);
    assertThat(next()).isEqualTo("grant 30");
    attachment.ended(Exit.signal(1));
    assertThat(follow(attachment, 0, 0).getLast().kind()).isEqualTo(AttachFrame.EXIT);
  }

  @Test
  void aDetachedProgramGoesOnWithoutItsClient() throws Exception {
    Attachment attachment = withClient(60_000);
    attachment.take(AttachFrame.of(AttachFrame.DETACH, 0));
    attachment.gone();

    assertThat(done.poll(200, TimeUnit.MILLISECONDS)).isNull();
    attachment.take(AttachFrame.of(AttachFrame.STAY, 0));
    assertThat(next()).isEqualTo("hang up");
    attachment.ended(Exit.code(0));
  }
}
