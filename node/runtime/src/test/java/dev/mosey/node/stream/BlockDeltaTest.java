package dev.mosey.node.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;

class BlockDeltaTest {
  private static final int BLOCK_BYTES = BlockDelta.BLOCK_BYTES;
  private static final int PAGE_BYTES = 4 * 1024;

  private static byte[] computeDelta(Path newFile, Path oldFile, long prefixBytes)
      throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (FileChannel newChannel = FileChannel.open(newFile);
        FileChannel oldChannel = oldFile == null ? null : FileChannel.open(oldFile)) {
      BlockDelta.write(newChannel, oldChannel, prefixBytes, new DataOutputStream(bytes));
    }
    return bytes.toByteArray();
  }

  private static void apply(byte[] delta, Path target, long length) throws IOException {
    try (FileChannel file =
        FileChannel.open(target, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      BlockDelta.apply(new DataInputStream(new ByteArrayInputStream(delta)), file, length);
    }
  }

  /**
   * Covers any number of changes, any length of the copied prefix, and files that grow or shrink.
   */
  @Property(seed = "1", tries = 200)
  void reconstructsNewFileFromAnyPrefixOfOldFile(
      @ForAll @IntRange(max = 5 * BLOCK_BYTES) int oldLength,
      @ForAll @IntRange(max = 5 * BLOCK_BYTES) int newLength,
      @ForAll @IntRange(max = 5 * BLOCK_BYTES) int prefixBytes,
      @ForAll @IntRange(max = 3) int changes,
      @ForAll long seed)
      throws IOException {
    Random random = new Random(seed);
    byte[] oldBytes = new byte[oldLength];
    random.nextBytes(oldBytes);
    byte[] newBytes = Arrays.copyOf(oldBytes, newLength);
    for (int i = 0; i < changes && newLength > 0; i++) {
      newBytes[random.nextInt(newLength)]++;
    }
    Path directory = Files.createTempDirectory("differences");
    Path newFile = Files.write(directory.resolve("newer"), newBytes);
    Path oldFile = Files.write(directory.resolve("older"), oldBytes);
    int copiedBytes = Math.min(prefixBytes, oldLength);
    Path copy = Files.write(directory.resolve("copy"), Arrays.copyOf(oldBytes, copiedBytes));

    byte[] delta = computeDelta(newFile, oldFile, copiedBytes);
    apply(delta, copy, newLength);

    assertThat(copy).hasBinaryContent(newBytes);
    int missingBytes = Math.max(0, newLength - Math.min(copiedBytes, oldLength));
    assertThat(delta.length)
        .isLessThan(missingBytes + (changes + 3) * (PAGE_BYTES + 12) + 6 * 12 + 20);
    for (Path file : new Path[] {newFile, oldFile, copy, directory}) {
      Files.delete(file);
    }
  }

  /** The bytes found in sampled blocks are scaled by the sampling interval. */
  @Property(seed = "1", tries = 1)
  void estimatesChangedBytesFromSampledBlocks() throws IOException {
    byte[] bytes = new byte[10 * BLOCK_BYTES + 7];
    Path oldFile = Files.write(Files.createTempFile("older", ""), bytes);
    bytes[0]++;
    bytes[9 * BLOCK_BYTES]++;
    bytes[10 * BLOCK_BYTES]++;
    Path newFile = Files.write(Files.createTempFile("newer", ""), bytes);
    try (FileChannel newChannel = FileChannel.open(newFile);
        FileChannel oldChannel = FileChannel.open(oldFile)) {
      assertThat(BlockDelta.estimateChangedBytes(newChannel, oldChannel, 11))
          .isEqualTo(2 * PAGE_BYTES + 7);
      assertThat(BlockDelta.estimateChangedBytes(newChannel, oldChannel, 4))
          .as("0, 3, 6, 9")
          .isEqualTo(6 * PAGE_BYTES);
      assertThat(BlockDelta.estimateChangedBytes(newChannel, newChannel, 4)).isZero();
    }
    Files.delete(newFile);
    Files.delete(oldFile);
  }

  @Property(seed = "1", tries = 1)
  void rejectsDeltaThatDoesNotMatchExpectedLength() throws IOException {
    Path newFile = Files.write(Files.createTempFile("newer", ""), new byte[3 * BLOCK_BYTES]);
    Path copy = Files.createTempFile("copy", "");
    byte[] delta = computeDelta(newFile, null, 0);

    assertThatThrownBy(() -> apply(delta, copy, 2 * BLOCK_BYTES)).isInstanceOf(IOException.class);
    assertThat(Files.size(copy)).isLessThanOrEqualTo(2 * BLOCK_BYTES);
    assertThatThrownBy(() -> apply(delta, copy, 3 * BLOCK_BYTES + 1))
        .isInstanceOf(IOException.class);
    Files.delete(newFile);
    Files.delete(copy);
  }
}
