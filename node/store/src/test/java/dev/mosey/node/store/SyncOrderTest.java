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
  private static final class Syscall {
    final String name;
    final String descriptor;
    final String text;
    final int startLine;
    int endLine;

    Syscall(String name, String descriptor, String text, int startLine) {
      this.name = name;
      this.descriptor = descriptor;
      this.text = text;
      this.startLine = startLine;
      this.endLine = startLine;
    }

    boolean isWrite() {
      return name.endsWith("write") || name.equals("pwrite64");
    }

    boolean isSync() {
      return name.endsWith("sync");
    }
  }

  @Test
  void syncsEveryRecordBetweenWriteAndAcknowledgement() throws Exception {
    assumeTrue(hasStrace(), "needs strace");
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
    int ackCount = 0;
    while (child.readLine() != null) {
      ackCount++;
    }
    assertThat(child.closeStdinAndWait()).isZero();
    assertThat(ackCount).isEqualTo(SyncOrderMain.RECORDS * 2 + SyncOrderMain.RECORDS / 10 * 2);

    List<Syscall> calls = parse(Files.readAllLines(trace, StandardCharsets.ISO_8859_1));
    List<Syscall> acks = new ArrayList<>();
    for (Syscall call : calls) {
      if (call.text.contains("\"ack <")) {
        acks.add(call);
      }
    }
    assertThat(acks).hasSize(ackCount);
    for (Syscall ack : acks) {
      Matcher matcher = MARKER.matcher(ack.text);
      assertThat(matcher.find()).isTrue();
      assertThat(isSyncedBefore(calls, matcher.group(), ack)).as(matcher.group()).isTrue();
    }
  }

  private static boolean hasStrace() {
    try {
      return new ProcessBuilder("strace", "-qq", "-o", "/dev/null", "true").start().waitFor() == 0;
    } catch (IOException | InterruptedException e) {
      return false;
    }
  }

  private static List<Syscall> parse(List<String> lines) {
    List<Syscall> calls = new ArrayList<>();
    Map<String, Syscall> unfinishedByThread = new HashMap<>();
    for (int line = 0; line < lines.size(); line++) {
      Matcher callMatcher = CALL.matcher(lines.get(line));
      Matcher resumedMatcher = RESUMED.matcher(lines.get(line));
      if (callMatcher.matches()) {
        Syscall call =
            new Syscall(callMatcher.group(2), callMatcher.group(3), callMatcher.group(4), line);
        calls.add(call);
        if (call.text.endsWith("<unfinished ...>")) {
          call.endLine = Integer.MAX_VALUE;
          unfinishedByThread.put(callMatcher.group(1), call);
        }
      } else if (resumedMatcher.matches()) {
        Syscall pendingCall = unfinishedByThread.remove(resumedMatcher.group(1));
        // Ignore a call that started before tracing began.
        if (pendingCall != null) {
          pendingCall.endLine = line;
        }
      }
    }
    return calls;
  }

  /**
   * Returns true if a sync of the same file started after the write and finished before the
   * acknowledgement.
   */
  private static boolean isSyncedBefore(List<Syscall> calls, String marker, Syscall ack) {
    for (int i = 0; calls.get(i) != ack; i++) {
      Syscall write = calls.get(i);
      if (!write.isWrite() || !write.text.contains(marker)) {
        continue;
      }
      for (Syscall laterCall : calls.subList(i + 1, calls.indexOf(ack))) {
        if (!laterCall.descriptor.equals(write.descriptor)) {
          continue;
        }
        // After a close, the descriptor may refer to another file.
        if (laterCall.name.equals("close")) {
          break;
        }
        if (laterCall.isSync()
            && laterCall.startLine > write.endLine
            && laterCall.endLine < ack.startLine) {
          return true;
        }
      }
    }
    return false;
  }
}
