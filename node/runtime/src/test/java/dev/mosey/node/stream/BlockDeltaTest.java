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
  private static final int BLOCK = BlockDelta.BLOCK_BYTES;
  private static final int PAGE = 4 * 1024;

  private static byte[] between(Path newer, Path older, long known) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (FileChannel now = FileChannel.open(newer);
        FileChannel before = older == null ? null : FileChannel.open(older)) {
      BlockDelta.write(now, before, known, new DataOutputStream(bytes));
    }
    return bytes.toByteArray();
  }

  private static void apply(byte[] differences, Path to, long length) throws IOException {
    try (FileChannel file =
        FileChannel.open(to, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      BlockDelta.apply(new DataInputStream(new ByteArrayInputStream(differences)), file, length);
    }
  }

  /**
   * Covers any number of changes, any length of the copied prefix, and files that grow or shrink.
   */
  @Property(seed = "1", tries = 200)
  void makeTheNewerOfWhateverIsKnownOfTheOlder(
      @ForAll @IntRange(max = 5 * BLOCK) int before,
      @ForAll @IntRange(max = 5 * BLOCK) int now,
      @ForAll @IntRange(max = 5 * BLOCK) int known,
      @ForAll @IntRange(max = 3) int changes,
      @ForAll long seed)
      throws IOException {
    Random random = new Random(seed);
    byte[] older = new byte[before];
    random.nextBytes(older);
    byte[] newer = Arrays.copyOf(older, now);
    for (int i = 0; i < changes && now > 0; i++) {
      newer[random.nextInt(now)]++;
    }
    Path directory = Files.createTempDirectory("differences");
    Path newerFile = Files.write(directory.resolve("newer"), newer);
    Path olderFile = Files.write(directory.resolve("older"), older);
    int here = Math.min(known, before);
    Path copy = Files.write(directory.resolve("copy"), Arrays.copyOf(older, here));

    byte[] differences = between(newerFile, olderFile, here);
    apply(differences, copy, now);

    assertThat(copy).hasBinaryContent(newer);
    int unknown = Math.max(0, now - Math.min(here, before));
    assertThat(differences.length).isLessThan(unknown + (changes + 3) * (PAGE + 12) + 6 * 12 + 20);
    for (Path file : new Path[] {newerFile, olderFile, copy, directory}) {
      Files.delete(file);
    }
  }

  /** The bytes found in sampled blocks are scaled by the sampling interval. */
  @Property(seed = "1", tries = 1)
  void areCountedInPagesOfBlocksOfWhichAFewStandForMany() throws IOException {
    byte[] bytes = new byte[10 * BLOCK + 7];
    Path older = Files.write(Files.createTempFile("older", ""), bytes);
    bytes[0]++;
    bytes[9 * BLOCK]++;
    bytes[10 * BLOCK]++;
    Path newer = Files.write(Files.createTempFile("newer", ""), bytes);
    try (FileChannel now = FileChannel.open(newer);
        FileChannel before = FileChannel.open(older)) {
      assertThat(BlockDelta.count(now, before, 11)).isEqualTo(2 * PAGE + 7);
      assertThat(BlockDelta.count(now, before, 4)).as("0, 3, 6, 9").isEqualTo(6 * PAGE);
      assertThat(BlockDelta.count(now, now, 4)).isZero();
    }
    Files.delete(newer);
    Files.delete(older);
  }

  @Property(seed = "1", tries = 1)
  void writeNothingWhereTheyWereNotAskedTo() throws IOException {
    Path newer = Files.write(Files.createTempFile("newer", ""), new byte[3 * BLOCK]);
    Path copy = Files.createTempFile("copy", "");
    byte[] differences = between(newer, null, 0);

    assertThatThrownBy(() -> apply(differences, copy, 2 * BLOCK)).isInstanceOf(IOException.class);
    assertThat(Files.size(copy)).isLessThanOrEqualTo(2 * BLOCK);
    assertThatThrownBy(() -> apply(differences, copy, 3 * BLOCK + 1))
        .isInstanceOf(IOException.class);
    Files.delete(newer);
    Files.delete(copy);
  }
}
