package dev.mosey.node.store.blob;

import static dev.mosey.node.store.blob.TestImages.putIncrement;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.store.RecordingDisk;
import dev.mosey.node.store.StoreFixtures;
import dev.mosey.node.store.disk.Ballast;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BlobStoreTest {
  /** Source: FIPS 180-2, appendix B.1: the SHA-256 of "abc". */
  private static final String ABC_SHA256 =
      "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

  @TempDir Path directory;
  private final RecordingDisk disk = new RecordingDisk();

  private FileBlobStore open(long bytesMax) {
    return FileBlobStore.open(
        disk,
        directory.resolve("blobs"),
        new StoreSettings.Blobs(bytesMax),
        DiskSpaceMonitor.unlimited());
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  @Test
  void addressesBlobsBySha256AcrossReopen() throws IOException {
    Path file = Files.write(directory.resolve("input"), bytes("abc"));
    FileBlobStore store = open(1000);
    assertThat(store.put(bytes("abc"))).isEqualTo(new Blob(ABC_SHA256, 3));
    assertThat(store.put(file)).isEqualTo(new Blob(ABC_SHA256, 3));
    assertThat(store.put(new ByteArrayInputStream(new byte[0])).bytes()).isZero();
    assertThat(store.bytes()).isEqualTo(3);
    assertThat(store.path(ABC_SHA256))
        .isEqualTo(directory.resolve("blobs/ba/" + ABC_SHA256.substring(2)))
        .hasContent("abc");
    FileBlobStore reopened = open(1000);
    assertThat(reopened.list()).hasSize(2).contains(new Blob(ABC_SHA256, 3));
    assertThat(reopened.bytes()).isEqualTo(3);
    assertThat(reopened.size(ABC_SHA256)).hasValue(3);
    try (InputStream in = reopened.open(ABC_SHA256)) {
      assertThat(in.readAllBytes()).isEqualTo(bytes("abc"));
    }
  }

  @ParameterizedTest
  @CsvSource({"100000, 0.1", "1100, 0.5", "1000, 1"})
  void usedFractionReflectsTheDiskIfItIsSmallerThanTheLimit(long freeBytes, double expected) {
    DiskSpaceMonitor space =
        new DiskSpaceMonitor(
            () -> freeBytes,
            System::nanoTime,
            new Ballast(directory.resolve("ballast"), 0, new Random(1)),
            new StoreSettings.Space(0, /* reserveBytes= */ 1000, 0, 0));
    Path root = directory.resolve("blobs");
    StoreSettings.Blobs limit = new StoreSettings.Blobs(1000);
    assertThat(FileBlobStore.open(disk, root, limit, space).usedFraction()).isZero();
    open(1000).put(new byte[100]);
    assertThat(FileBlobStore.open(disk, root, limit, space).usedFraction()).isEqualTo(expected);
  }

  @Test
  void putReturnsAfterFileAndDirectoryAreSynced() {
    FileBlobStore store = open(1000);
    disk.operations.clear();
    store.put(bytes("abc"));
    assertThat(disk.operations)
        .containsSubsequence(
            "write put-1",
            "sync put-1",
            "rename put-1 " + ABC_SHA256.substring(2),
            "sync-directory ba");
    assertThat(disk.operations.getLast()).isEqualTo("sync-directory ba");
    // The blob's parent directory must be durable too.
    assertThat(disk.operations.indexOf("sync-directory blobs"))
        .isBetween(0, disk.operations.indexOf("rename put-1 " + ABC_SHA256.substring(2)));
  }

  @Test
  void duplicatePutDoesNoDiskIo() {
    FileBlobStore store = open(1000);
    Blob blob = store.put(bytes("abc"));
    disk.operations.clear();
    assertThat(store.put(bytes("abc"))).isEqualTo(blob);
    assertThat(disk.operations).isEmpty();
  }

  @Test
  void movesFileInWithoutCopyAndAllowsReadBeforeSync() throws IOException {
    FileBlobStore store = open(1000);
    Path file = Files.write(directory.resolve("image"), bytes("abc"));
    disk.operations.clear();
    Blob movedBlob =
        store.moveIn(
            file,
            blob -> {
              assertThat(blob).isEqualTo(new Blob(ABC_SHA256, 3));
              assertThat(disk.count("sync")).isZero();
              assertThat(store.has(ABC_SHA256))
                  .as("the blob must not be referenced before it is durable")
                  .isFalse();
              assertThat(read(store)).isEqualTo("abc");
            });
    assertThat(movedBlob).isEqualTo(new Blob(ABC_SHA256, 3));
    assertThat(file).doesNotExist();
    assertThat(disk.count("write")).isZero();
    assertThat(disk.operations)
        .containsSubsequence(
            "sync put-1", "rename put-1 " + ABC_SHA256.substring(2), "sync-directory ba");
    assertThat(read(store)).isEqualTo("abc");
    assertThat(store.moveIn(Files.write(file, bytes("abc")), blob -> {})).isEqualTo(movedBlob);
    assertThat(store.bytes()).isEqualTo(3);
  }

  private static String read(FileBlobStore store) {
    try (FileChannel channel = store.read(ABC_SHA256)) {
      return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.US_ASCII);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void failedMoveInLeavesNoFiles() throws IOException {
    FileBlobStore store = open(2);
    Path file = directory.resolve("image");
    Files.write(file, bytes("abc"));
    assertThatThrownBy(() -> store.moveIn(file, blob -> {})).hasMessageContaining("full");
    assertThat(file).doesNotExist();
    disk.operations.clear();
    disk.failAt = 2;
    Files.write(file, bytes("ab"));
    assertThatThrownBy(() -> store.moveIn(file, blob -> {})).isInstanceOf(StoreException.class);
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
    try (Stream<Path> incoming = Files.list(directory.resolve("blobs/incoming"))) {
      assertThat(incoming).isEmpty();
    }
  }

  @Test
  void putFailsWhenSyncFails() throws IOException {
    FileBlobStore store = open(1000);
    disk.operations.clear();
    disk.failAt = 3;
    assertThatThrownBy(() -> store.put(bytes("abc"))).isInstanceOf(StoreException.class);
    assertThat(store.has(ABC_SHA256)).isFalse();
    assertThat(store.bytes()).isZero();
    disk.failAt = 0;
    assertThat(store.put(bytes("abc")).sha256()).isEqualTo(ABC_SHA256);
  }

  @Test
  void rejectsBlobBeyondSizeLimit() throws IOException {
    FileBlobStore store = open(10);
    store.put(bytes("12345678"));
    assertThatThrownBy(() -> store.put(bytes("abc")))
        .isInstanceOf(StoreException.class)
        .hasMessage("the blob store is full: 8 of 10 bytes are used");
    assertThat(store.has(ABC_SHA256)).isFalse();
    assertThat(store.bytes()).isEqualTo(8);
    store.put(bytes("ab"));
    assertThat(store.bytes()).isEqualTo(10);
    try (Stream<Path> incoming = Files.list(directory.resolve("blobs/incoming"))) {
      assertThat(incoming).isEmpty();
    }
  }

  @Test
  void failedInputStreamLeavesNoBlob() {
    FileBlobStore store = open(1000);
    SequenceInputStream failingStream =
        new SequenceInputStream(
            new ByteArrayInputStream(bytes("abc")),
            new InputStream() {
              @Override
              public int read() throws IOException {
                throw new IOException("connection reset");
              }

              @Override
              public int read(byte[] target, int offset, int length) throws IOException {
                return read();
              }
            });
    assertThatThrownBy(() -> store.put(failingStream)).hasMessage("connection reset");
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
  }

  @Test
  void detectsFlippedByteOnReadAndVerify() throws IOException {
    FileBlobStore store = open(1000);
    store.put(bytes("abc"));
    store.verify(ABC_SHA256);
    StoreFixtures.flipBit(store.path(ABC_SHA256), 1);
    assertThatThrownBy(() -> store.verify(ABC_SHA256))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("corrupt record in " + store.path(ABC_SHA256));
    try (InputStream in = store.open(ABC_SHA256)) {
      assertThatThrownBy(() -> in.skipNBytes(4)).isInstanceOf(StoreException.class);
    }
  }

  @Test
  void sweepKeepsReferencedAndRecentlyWrittenBlobs() {
    FileBlobStore store = open(1000);
    Blob referencedBlob = store.put(bytes("named"));
    Blob unreferencedBlob = store.put(bytes("unnamed"));
    Blob rewrittenBlob = store.put(bytes("put again"));
    long generation = store.generation();
    Blob newBlob = store.put(bytes("later"));
    store.put(bytes("put again"));
    assertThat(store.sweep(Set.of(referencedBlob.sha256()), generation)).isEqualTo(7);
    assertThat(store.list()).containsExactlyInAnyOrder(referencedBlob, newBlob, rewrittenBlob);
    assertThat(store.has(unreferencedBlob.sha256())).isFalse();
    assertThat(store.sweep(Set.of(), store.generation())).isPositive();
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
  }

  @Test
  void retainsAllBasesOfIncrementalImage() throws IOException {
    FileBlobStore store = open(1_000_000);
    Blob full = store.put(bytes("older"));
    Blob first = putIncrement(store, directory, full);
    Blob second = putIncrement(store, directory, first);
    assertThat(store.sweep(Set.of(second.sha256()), store.generation())).isZero();
    assertThat(store.chainOf(second)).containsExactly(second, first, full);
  }

  @Test
  void inputWithTheNameOfABaseReferenceIsNoImage() throws IOException {
    FileBlobStore store = open(1_000_000);
    Path input = Files.createDirectory(directory.resolve("input"));
    Files.writeString(input.resolve(DirectoryImage.OLDER), "some text".repeat(10_000));
    try (InputStream in = DirectoryImage.pack(input, DirectoryImage.Bounds.ANY)) {
      assertThat(store.baseImage(store.put(in).sha256())).isNull();
    }
  }

  @Test
  void concurrentCheckpointsCannotCountOnTheSameSpace() {
    CheckpointSpace space = open(1_000).checkpointSpace();
    try (CheckpointSpace.Reservation _ = space.admit(600)) {
      assertThat(space.allowance().freeBytes()).isEqualTo(400);
      assertThatThrownBy(() -> space.admit(600)).hasMessageContaining("blobs.bytes-max");
    }
    assertThat(space.allowance().freeBytes()).isEqualTo(1_000);
  }

  @Test
  void defaultLimitFollowsTheDisk() {
    StoreSettings.Blobs settings = StoreSettings.defaults().blobs();
    assertThat(settings.bytesMax(1_000L << 30)).isEqualTo(500L << 30);
    assertThat(settings.bytesMax(20L << 30)).isEqualTo(16L << 30);
    assertThat(new StoreSettings.Blobs(5).bytesMax(1_000L << 30)).isEqualTo(5);
  }

  @Test
  void rejectsUnknownOrMalformedHash() {
    FileBlobStore store = open(1000);
    assertThat(store.size(ABC_SHA256)).isEmpty();
    assertThat(store.delete(ABC_SHA256)).isFalse();
    assertThatThrownBy(() -> store.open(ABC_SHA256)).hasMessageContaining("no blob " + ABC_SHA256);
    assertThatThrownBy(() -> store.path("../../etc/passwd"))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
