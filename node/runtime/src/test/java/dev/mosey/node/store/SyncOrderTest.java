package dev.mosey.node.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses strace to verify that each write is synced before it is acknowledged. */
class SyncOrderTest {
  private static final Pattern CALL =
      Pattern.compile("(\\d+) +(write|pwrite64|fsync|fdatasync|close)\\((\\d+)(.*)");
  private static final Pattern RESUMED =
      Pattern.compile("(\\d+) +<\\.\\.\\. (write|pwrite64|fsync|fdatasync|close) resumed>.*");
  private static final Pattern MARKER = Pattern.compile("<[a-z]+:[0-9]+>");

  @TempDir Path directory;

  /** A system call, with the trace lines on which it started and returned. */
  private static final class Call {
    final String name;
    final String descriptor;
    final String text;
    final int begun;
    int ended;

    Call(String name, String descriptor, String text, int begun) {
      this.name = name;
      this.descriptor = descriptor;
      this.text = text;
      this.begun = begun;
      this.ended = begun;
    }

    boolean isWrite() {
      return name.endsWith("write") || name.equals("pwrite64");
    }

    boolean isSync() {
      return name.endsWith("sync");
    }
  }

  @Test
  void everyRecordIsSyncedBetweenItsWriteAndItsAcknowledgement() throws Exception {
    assumeTrue(hasTracer(), "needs strace");
    Path trace = directory.resolve("trace");
    ChildJvm child =
        ChildJvm.start(
            List.of(
                "strace",
                "-f",
                "-qq",
                "-s",
                "2000",
                "-o",
                trace.toString(),
                "-e",
                "trace=write,pwrite64,fsync,fdatasync,close"),
            SyncOrderMain.class,
            directory.resolve("data").toString());
    int acknowledged = 0;
    while (child.readLine() != null) {
      acknowledged++;
    }
    assertThat(child.end()).isZero();
    assertThat(acknowledged).isEqualTo(SyncOrderMain.RECORDS * 2 + SyncOrderMain.RECORDS / 10 * 2);

    List<Call> calls = parse(Files.readAllLines(trace, StandardCharsets.ISO_8859_1));
    List<Call> acks = new ArrayList<>();
    for (Call call : calls) {
      if (call.text.contains("\"ack <")) {
        acks.add(call);
      }
    }
    assertThat(acks).hasSize(acknowledged);
    for (Call ack : acks) {
      Matcher matcher = MARKER.matcher(ack.text);
      assertThat(matcher.find()).isTrue();
      assertThat(isSyncedBefore(calls, matcher.group(), ack)).as(matcher.group()).isTrue();
    }
  }

  private static boolean hasTracer() {
    try {
      return new ProcessBuilder("strace", "-qq", "-o", "/dev/null", "true").start().waitFor() == 0;
    } catch (IOException | InterruptedException e) {
      return false;
    }
  }

  private static List<Call> parse(List<String> lines) {
    List<Call> calls = new ArrayList<>();
    Map<String, Call> unfinished = new HashMap<>();
    for (int line = 0; line < lines.size(); line++) {
      Matcher call = CALL.matcher(lines.get(line));
      Matcher resumed = RESUMED.matcher(lines.get(line));
      if (call.matches()) {
        Call found = new Call(call.group(2), call.group(3), call.group(4), line);
        calls.add(found);
        if (found.text.endsWith("<unfinished ...>")) {
          found.ended = Integer.MAX_VALUE;
          unfinished.put(call.group(1), found);
        }
      } else if (resumed.matches()) {
        Call begun = unfinished.remove(resumed.group(1));
        // Ignore a call that started before tracing began.
        if (begun != null) {
          begun.ended = line;
        }
      }
    }
    return calls;
  }

  /**
   * Returns true if a sync of the same file started after the write and finished before the
   * acknowledgement.
   */
  private static boolean isSyncedBefore(List<Call> calls, String marker, Call ack) {
    for (int at = 0; calls.get(at) != ack; at++) {
      Call write = calls.get(at);
      if (!write.isWrite() || !write.text.contains(marker)) {
        continue;
      }
      for (Call later : calls.subList(at + 1, calls.indexOf(ack))) {
        if (!later.descriptor.equals(write.descriptor)) {
          continue;
        }
        // After a close, the descriptor may refer to another file.
        if (later.name.equals("close")) {
          break;
        }
        if (later.isSync() && later.begun > write.ended && later.ended < ack.begun) {
          return true;
        }
      }
    }
    return false;
  }
}
