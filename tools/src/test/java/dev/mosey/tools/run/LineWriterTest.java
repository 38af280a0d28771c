package dev.mosey.tools.run;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.attach.AttachFrame;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LineWriterTest {
  private static final int WINDOW_BYTES = 1 << 20;

  private final List<String> writes = new ArrayList<>();
  private final Deque<Runnable> timeouts = new ArrayDeque<>();
  private final ByteArrayOutputStream sink =
      new ByteArrayOutputStream() {
        @Override
        public void flush() {
          writes.add(toString(UTF_8));
          reset();
        }
      };
  private final LineWriter writer =
      new LineWriter(new PrintStream(sink, false, UTF_8), LineWriter.PIPE_BUF, timeouts::add);

  private void write(String text) {
    for (int start = 0; start < text.length(); start += AttachFrame.BYTES_MAX) {
      String frame = text.substring(start, Math.min(text.length(), start + AttachFrame.BYTES_MAX));
      writer.write(frame.getBytes(UTF_8), 0, WINDOW_BYTES);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100, 4095, 4096})
  void writesOnlyWholeLinesThatFitIntoPipeBuffer(int lineBytes) {
    String text = "first\n" + ("x".repeat(lineBytes - 1) + "\n").repeat(300_000 / lineBytes);
    write(text);
    assertThat(String.join("", writes).equals(text)).isTrue();
    assertThat(writes).allMatch(piece -> piece.endsWith("\n") && piece.length() <= 4096);
  }

  @Test
  void joinsLineThatFullWindowHasCut() {
    write("\n".repeat(WINDOW_BYTES - 3));
    write("hel");
    write("lo\nwor");
    timeouts.remove().run();
    write("ld\n");
    assertThat(writes).endsWith("hello\n", "world\n");
  }

  @Test
  void delaysOnlyFirstPromptAfterBulkOutput() {
    write("name? ");
    assertThat(writes).containsExactly("name? ");
    write("\n".repeat(WINDOW_BYTES) + "more? ");
    timeouts.remove().run();
    write("sure? ");
    assertThat(writes).endsWith("more? ", "sure? ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"\0\nxy", "long"})
  void passesOnBinaryDataAndLongLinesAtOnce(String word) {
    String frame = word.repeat(AttachFrame.BYTES_MAX / word.length());
    write(frame);
    assertThat(writes).containsExactly(frame);
  }
}
