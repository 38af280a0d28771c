package dev.mosey.protocol.attach;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class FrameBatchTest {
  private final FrameBatch batch = new FrameBatch();

  private byte[] drainBatch() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    batch.writeTo(out);
    return out.toByteArray();
  }

  @Test
  void encodesKindNumberLengthAndPayload() throws IOException {
    batch.add(AttachFrame.STDIN, 258, new byte[] {1, 2, 3, 4}, 1, 2);
    assertThat(HexFormat.of().formatHex(drainBatch()))
        .isEqualTo("10" + "0000000000000102" + "00000002" + "0203");
  }

  @Test
  void fullBatchRoundTrips() throws IOException {
    byte[] bytes = new byte[AttachFrame.BYTES_MAX];
    new SplittableRandom(1).nextBytes(bytes);
    int frameCount = 0;
    for (; !batch.isFull(); frameCount++) {
      batch.add(AttachFrame.STDOUT, frameCount, bytes, 0, frameCount * 1_000);
    }
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(drainBatch()));
    assertThat(frameCount).isEqualTo(33);
    for (int i = 0; i < frameCount; i++) {
      AttachFrame frame = AttachFrame.read(in);
      assertThat(frame.number()).isEqualTo(i);
      assertThat(frame.bytes()).isEqualTo(Arrays.copyOf(bytes, i * 1_000));
    }
    assertThat(AttachFrame.read(in)).isNull();
    assertThat(drainBatch()).isEmpty();
  }

  @Test
  void discardsFramesAfterFailedWrite() throws IOException {
    OutputStream closedStream = OutputStream.nullOutputStream();
    closedStream.close();
    batch.add(AttachFrame.of(AttachFrame.SIGNAL, 2));
    assertThatIOException().isThrownBy(() -> batch.writeTo(closedStream));
    assertThat(drainBatch()).isEmpty();
  }
}
