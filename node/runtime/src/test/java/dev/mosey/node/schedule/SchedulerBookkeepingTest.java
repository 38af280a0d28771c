package dev.mosey.node.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.load.GuestSamples;
import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.protocol.api.MoveView;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the move ledger, the node mode file and the backoff after failures. */
class SchedulerBookkeepingTest {
  @TempDir private Path directory;

  private static MoveView move(int number) {
    return new MoveView(
        GuestSamples.id(number).toString(),
        "alpha",
        "beta",
        Instant.ofEpochMilli(1_000L * number),
        0.25,
        "balance",
        12.5,
        null,
        "moved",
        Map.of("load_here", 3.0));
  }

  @Test
  void ledgerSurvivesRestartAndListsNewestFirst() {
    try (MoveLedger ledger = new MoveLedger(directory, 1 << 20, 100)) {
      ledger.append(move(1));
      ledger.append(move(2));
      ledger.append(move(1));
    }
    try (MoveLedger reopened = new MoveLedger(directory, 1 << 20, 100)) {
      assertThat(reopened.tail(null, 10)).containsExactly(move(1), move(2), move(1));
      assertThat(reopened.tail(null, 1)).containsExactly(move(1));
      assertThat(reopened.tail(GuestSamples.id(2), 10)).containsExactly(move(2));
    }
  }

  @Test
  void ledgerIgnoresLineTruncatedByCrash() throws IOException {
    try (MoveLedger ledger = new MoveLedger(directory, 1 << 20, 100)) {
      ledger.append(move(1));
    }
    Files.writeString(directory.resolve("moves.jsonl"), "{\"id\":\"alp", StandardOpenOption.APPEND);
    try (MoveLedger reopened = new MoveLedger(directory, 1 << 20, 100)) {
      assertThat(reopened.tail(null, 10)).containsExactly(move(1));
    }
  }

  @Test
  void ledgerAppendsAfterLineTruncatedInsideCharacter() throws IOException {
    Files.write(directory.resolve("moves.jsonl"), new byte[] {'{', '"', (byte) 0xc3});
    try (MoveLedger ledger = new MoveLedger(directory, 1 << 20, 100)) {
      ledger.append(move(1));
    }
    try (MoveLedger reopened = new MoveLedger(directory, 1 << 20, 100)) {
      assertThat(reopened.tail(null, 10)).containsExactly(move(1));
    }
  }

  @Test
  void ledgerIsBoundedOnDiskAndInMemory() throws IOException {
    long bytesMax = 2_000;
    try (MoveLedger ledger = new MoveLedger(directory, bytesMax, 5)) {
      for (int i = 1; i <= 100; i++) {
        ledger.append(move(i));
      }
      assertThat(ledger.tail(null, 100)).hasSize(5);
    }
    assertThat(Files.size(directory.resolve("moves.jsonl"))).isLessThanOrEqualTo(bytesMax);
    assertThat(Files.size(directory.resolve("moves.1.jsonl"))).isLessThanOrEqualTo(bytesMax);
    try (Stream<Path> files = Files.list(directory)) {
      assertThat(files).hasSize(2);
    }
  }

  @Test
  void unwritableLedgerKeepsEntriesInMemory() throws IOException {
    Files.createDirectory(directory.resolve("moves.jsonl"));
    try (MoveLedger ledger = new MoveLedger(directory, 1 << 20, 100)) {
      ledger.append(move(1));
      assertThat(ledger.tail(null, 10)).containsExactly(move(1));
    }
  }

  @Test
  void persistsNodeModeAndUsesDefaultWhenFileIsCorrupt() throws IOException {
    assertThat(new NodeModeFile(directory).read())
        .isEqualTo(new Switches(Mode.OPEN, false, false, ""));
    new NodeModeFile(directory)
        .write(new Switches(Mode.DRAINING, true, true, "fan 100% + noisy"))
        .join();
    assertThat(new NodeModeFile(directory).read())
        .isEqualTo(new Switches(Mode.DRAINING, true, true, "fan 100% + noisy"));
    Files.writeString(directory.resolve("mode"), "damaged");
    assertThat(new NodeModeFile(directory).read())
        .isEqualTo(new Switches(Mode.OPEN, false, false, ""));
  }

  @Test
  void backoffGrowsWithEachFailureUpToMaximum() {
    BackOff<String> backOff = new BackOff<>(Duration.ofSeconds(5), Duration.ofSeconds(15));
    assertThat(backOff.isBackingOff("p", 0)).isFalse();
    backOff.recordFailure("p", 0);
    backOff.recordFailure("p", 10);
    backOff.recordFailure("p", 20);
    assertThat(backOff.isBackingOff("p", 4_999))
        .as("three concurrent failures count as one")
        .isTrue();
    assertThat(backOff.isBackingOff("p", 5_000)).isFalse();
    backOff.recordFailure("p", 5_000);
    assertThat(backOff.isBackingOff("p", 14_999)).isTrue();
    backOff.recordFailure("p", 15_000);
    assertThat(backOff.isBackingOff("p", 29_999)).isTrue();
    assertThat(backOff.isBackingOff("p", 30_000)).as("never longer than the maximum").isFalse();
    backOff.recordFailure("p", 30_000);
    backOff.recordSuccess("p");
    assertThat(backOff.isBackingOff("p", 30_001)).isFalse();
  }
}
