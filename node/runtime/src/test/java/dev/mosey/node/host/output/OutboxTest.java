package dev.mosey.node.host.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/**
 * Tests that output reaches the home complete and in order despite lost, duplicated and delayed
 * messages.
 */
class OutboxTest {
  private static final ProcessId ID = ProcessId.parse("alpha.1");
  private static final int WINDOW_BYTES = 64 * 1024;
  private static final long RESEND_MILLIS = 100;

  private final Outbox outbox = new Outbox(ID, 1, OutputEnds.NONE, WINDOW_BYTES, RESEND_MILLIS);

  @Test
  void sendsFirstWriteImmediatelyAndBatchesLaterWrites() {
    outbox.add(1, new byte[10]);
    assertThat(outbox.pollMessages(0)).hasSize(1);
    outbox.add(1, new byte[5]);
    outbox.add(1, new byte[7]);
    assertThat(outbox.pollMessages(1)).isEmpty();
    outbox.acknowledge(1, 10, false, 2);
    assertThat(outbox.pollMessages(2))
        .singleElement()
        .satisfies(chunk -> {
          assertThat(chunk.offset()).isEqualTo(10);
          assertThat(chunk.bytes()).hasSize(12);
        });
  }

  @Test
  void limitsInFlightBytesToWindow() {
    outbox.add(1, new byte[1 << 20]);
    long sentBytes = outbox.pollMessages(0).stream().mapToLong(chunk -> chunk.bytes().length).sum();
    assertThat(sentBytes).isEqualTo(WINDOW_BYTES);
    assertThat(outbox.pollMessages(1)).isEmpty();
  }

  @Test
  void resendsFirstChunkUntilAcknowledgedThenRest() {
    outbox.add(1, new byte[WINDOW_BYTES]);
    assertThat(outbox.pollMessages(0)).hasSize(2);
    assertThat(outbox.pollMessages(RESEND_MILLIS - 1)).isEmpty();
    assertThat(outbox.pollMessages(RESEND_MILLIS)).extracting(Output::offset).containsExactly(0L);
    assertThat(outbox.pollMessages(2 * RESEND_MILLIS))
        .extracting(Output::offset)
        .containsExactly(0L);
    outbox.acknowledge(1, WINDOW_BYTES / 2, false, 2 * RESEND_MILLIS);
    assertThat(outbox.pollMessages(2 * RESEND_MILLIS))
        .extracting(Output::offset)
        .containsExactly((long) WINDOW_BYTES / 2);
  }

  @Test
  void discardsOutputAfterHomeRefusesMore() {
    outbox.add(1, new byte[100]);
    outbox.pollMessages(0);
    assertThat(outbox.acknowledge(1, 0, true, 1)).isEqualTo(100);
    assertThat(outbox.add(1, new byte[50])).isEqualTo(50);
    assertThat(outbox.pollMessages(1)).isEmpty();
    assertThat(outbox.isEmpty()).isTrue();
    assertThat(outbox.endOffsets()).isEqualTo(new OutputEnds(150, 0));
  }

  @Test
  void continuesOffsetsFromPreviousAttempt() {
    Outbox resumedOutbox = new Outbox(ID, 2, new OutputEnds(1000, 20), WINDOW_BYTES, RESEND_MILLIS);
    resumedOutbox.add(2, new byte[3]);
    assertThat(resumedOutbox.pollMessages(0)).extracting(Output::offset).containsExactly(20L);
    assertThat(resumedOutbox.endOffsets()).isEqualTo(new OutputEnds(1000, 23));
    assertThat(resumedOutbox.isEmpty()).isFalse();
  }

  @Property(seed = "1", tries = 200)
  void deliversAllOutputInOrderDespiteMessageLoss(@ForAll long seed) {
    Random random = new Random(seed);
    Outbox sender = new Outbox(ID, 1, OutputEnds.NONE, WINDOW_BYTES, RESEND_MILLIS);
    ByteArrayOutputStream written = new ByteArrayOutputStream();
    byte[] receivedBytes = new byte[600_000];
    int[] receivedLength = {0};
    List<Output> inFlight = new ArrayList<>();
    List<Integer> acks = new ArrayList<>();
    int totalBytes = random.nextInt(receivedBytes.length);
    for (long now = 0;
        written.size() < totalBytes || !sender.isEmpty();
        now += 1 + random.nextInt(20)) {
      assertThat(now).as("seed %d terminates", seed).isLessThan(1_000_000);
      if (written.size() < totalBytes && random.nextInt(3) > 0) {
        byte[] piece = new byte[1 + random.nextInt(Math.min(totalBytes - written.size(), 50_000))];
        random.nextBytes(piece);
        written.writeBytes(piece);
        sender.add(1, piece.clone());
      }
      inFlight.addAll(sender.pollMessages(now));
      for (int steps = random.nextInt(4); steps > 0 && !inFlight.isEmpty(); steps--) {
        Output chunk = inFlight.get(random.nextInt(inFlight.size()));
        if (random.nextInt(4) > 0) {
          inFlight.remove(chunk);
        }
        boolean isLost = random.nextInt(5) == 0;
        if (isLost || chunk.offset() > receivedLength[0]) {
          continue;
        }
        System.arraycopy(
            chunk.bytes(), 0, receivedBytes, (int) chunk.offset(), chunk.bytes().length);
        receivedLength[0] =
            Math.max(receivedLength[0], (int) chunk.offset() + chunk.bytes().length);
        acks.add(receivedLength[0]);
      }
      if (!acks.isEmpty() && random.nextInt(3) > 0) {
        int ack = acks.remove(random.nextInt(acks.size()));
        if (random.nextInt(5) > 0) {
          sender.acknowledge(1, ack, false, now);
        }
      }
    }
    assertThat(Arrays.copyOf(receivedBytes, receivedLength[0])).isEqualTo(written.toByteArray());
  }

  @Test
  void readsRecentAcknowledgedOutputAndAllUnacknowledgedOutput() {
    byte[] bytes = new byte[400_000];
    new Random(1).nextBytes(bytes);
    outbox.add(1, bytes);
    for (int acked = 7_001; acked < 350_000; acked += 7_001) {
      outbox.acknowledge(1, acked, false, 0);
      int start = Math.max(0, acked - Outbox.RECENT_BYTES);
      assertThat(outbox.read(1, 0, bytes.length).offset()).isEqualTo(start);
      assertThat(outbox.read(1, 0, bytes.length).bytes())
          .isEqualTo(Arrays.copyOfRange(bytes, start, bytes.length));
      assertThat(outbox.read(1, acked - 5, 10).bytes())
          .isEqualTo(Arrays.copyOfRange(bytes, acked - 5, acked + 5));
    }
    assertThat(outbox.read(1, 500_000, 10).bytes()).isEmpty();
  }
}
