package dev.mosey.node.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BlobStoreTest {
  /** Source: FIPS 180-2, appendix B.1: the SHA-256 of "abc". */
  private static final String ABC =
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
  void namesBytesByTheirSha256AndFindsThemAfterAReopen() throws IOException {
    Path file = Files.write(directory.resolve("input"), bytes("abc"));
    FileBlobStore store = open(1000);
    assertThat(store.put(bytes("abc"))).isEqualTo(new Blob(ABC, 3));
    assertThat(store.put(file)).isEqualTo(new Blob(ABC, 3));
    assertThat(store.put(new ByteArrayInputStream(new byte[0])).bytes()).isZero();
    assertThat(store.bytes()).isEqualTo(3);
    assertThat(store.path(ABC))
        .isEqualTo(directory.resolve("blobs/ba/" + ABC.substring(2)))
        .hasContent("abc");
    FileBlobStore again = open(1000);
    assertThat(again.list()).hasSize(2).contains(new Blob(ABC, 3));
    assertThat(again.bytes()).isEqualTo(3);
    assertThat(again.size(ABC)).hasValue(3);
    try (InputStream in = again.open(ABC)) {
      assertThat(in.readAllBytes()).isEqualTo(bytes("abc"));
    }
  }

  @Test
  void theNameComesBackAfterContentAndDirectoryAreSynced() {
    FileBlobStore store = open(1000);
    disk.log.clear();
    store.put(bytes("abc"));
    assertThat(disk.log)
        .containsSubsequence(
            "write put-1", "sync put-1", "rename put-1 " + ABC.substring(2), "sync-directory ba");
    assertThat(disk.log.getLast()).isEqualTo("sync-directory ba");
    // The blob's parent directory must be durable too.
    assertThat(disk.log.indexOf("sync-directory blobs"))
        .isBetween(0, disk.log.indexOf("rename put-1 " + ABC.substring(2)));
  }

  @Test
  void whatWasPutBeforeCostsNoDisk() {
    FileBlobStore store = open(1000);
    Blob first = store.put(bytes("abc"));
    disk.log.clear();
    assertThat(store.put(bytes("abc"))).isEqualTo(first);
    assertThat(disk.log).isEmpty();
  }

  @Test
  void aFileThatIsTakenIsNotWrittenAgainAndCanBeReadBeforeItIsDurable() throws IOException {
    FileBlobStore store = open(1000);
    Path file = Files.write(directory.resolve("image"), bytes("abc"));
    disk.log.clear();
    Blob taken =
        store.take(
            file,
            named -> {
              assertThat(named).isEqualTo(new Blob(ABC, 3));
              assertThat(disk.count("sync")).isZero();
              assertThat(store.has(ABC))
                  .as("the blob must not be referenced before it is durable")
                  .isFalse();
              assertThat(read(store)).isEqualTo("abc");
            });
    assertThat(taken).isEqualTo(new Blob(ABC, 3));
    assertThat(file).doesNotExist();
    assertThat(disk.count("write")).isZero();
    assertThat(disk.log)
        .containsSubsequence("sync put-1", "rename put-1 " + ABC.substring(2), "sync-directory ba");
    assertThat(read(store)).isEqualTo("abc");
    assertThat(store.take(Files.write(file, bytes("abc")), named -> {})).isEqualTo(taken);
    assertThat(store.bytes()).isEqualTo(3);
  }

  private static String read(FileBlobStore store) {
    try (FileChannel channel = store.read(ABC)) {
      return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.US_ASCII);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void ofAFileThatCannotBeKeptNothingIsLeft() throws IOException {
    FileBlobStore store = open(2);
    Path file = directory.resolve("image");
    Files.write(file, bytes("abc"));
    assertThatThrownBy(() -> store.take(file, named -> {})).hasMessageContaining("full");
    assertThat(file).doesNotExist();
    disk.log.clear();
    disk.failAt = 2;
    Files.write(file, bytes("ab"));
    assertThatThrownBy(() -> store.take(file, named -> {})).isInstanceOf(StoreException.class);
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
    try (Stream<Path> incoming = Files.list(directory.resolve("blobs/incoming"))) {
      assertThat(incoming).isEmpty();
    }
  }

  @Test
  void aFailedSyncReturnsNoName() throws IOException {
    FileBlobStore store = open(1000);
    disk.log.clear();
    disk.failAt = 3;
    assertThatThrownBy(() -> store.put(bytes("abc"))).isInstanceOf(StoreException.class);
    assertThat(store.has(ABC)).isFalse();
    assertThat(store.bytes()).isZero();
    disk.failAt = 0;
    assertThat(store.put(bytes("abc")).sha256()).isEqualTo(ABC);
  }

  @Test
  void beyondTheBoundNothingIsKeptAndTheLineSaysWhy() throws IOException {
    FileBlobStore store = open(10);
    store.put(bytes("12345678"));
    assertThatThrownBy(() -> store.put(bytes("abc")))
        .isInstanceOf(StoreException.class)
        .hasMessage("the blob store is full: 8 of 10 bytes are used");
    assertThat(store.has(ABC)).isFalse();
    assertThat(store.bytes()).isEqualTo(8);
    store.put(bytes("ab"));
    assertThat(store.bytes()).isEqualTo(10);
    try (Stream<Path> incoming = Files.list(directory.resolve("blobs/incoming"))) {
      assertThat(incoming).isEmpty();
    }
  }

  @Test
  void aStreamThatBreaksOffLeavesNothing() {
    FileBlobStore store = open(1000);
    SequenceInputStream broken =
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
    assertThatThrownBy(() -> store.put(broken)).hasMessage("connection reset");
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
  }

  @Test
  void aFlippedByteIsReportedWhenReadAndWhenVerified() throws IOException {
    FileBlobStore store = open(1000);
    store.put(bytes("abc"));
    store.verify(ABC);
    Fixtures.flip(store.path(ABC), 1);
    assertThatThrownBy(() -> store.verify(ABC))
        .isInstanceOf(StoreException.class)
        .hasMessageContaining("corrupt record in " + store.path(ABC));
    try (InputStream in = store.open(ABC)) {
      assertThatThrownBy(() -> in.skipNBytes(4)).isInstanceOf(StoreException.class);
    }
  }

  @Test
  void aSweepKeepsWhatIsNamedAndWhatCameAfterTheNamesWereCollected() {
    FileBlobStore store = open(1000);
    Blob named = store.put(bytes("named"));
    Blob unnamed = store.put(bytes("unnamed"));
    Blob putAgain = store.put(bytes("put again"));
    long generation = store.generation();
    Blob later = store.put(bytes("later"));
    store.put(bytes("put again"));
    assertThat(store.sweep(Set.of(named.sha256()), generation)).isEqualTo(7);
    assertThat(store.list()).containsExactlyInAnyOrder(named, later, putAgain);
    assertThat(store.has(unnamed.sha256())).isFalse();
    assertThat(store.sweep(Set.of(), store.generation())).isPositive();
    assertThat(store.list()).isEmpty();
    assertThat(store.bytes()).isZero();
  }

  @Test
  void whatAKeptImageBuildsOnIsKeptAndCheckedWithIt() throws IOException {
    FileBlobStore store = open(1_000_000);
    Blob older = store.put(bytes("older"));
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.write(image.resolve(DirectoryImage.OLDER), DirectoryImage.older(older));
    Files.write(image.resolve("changed"), new byte[100_000]);
    Blob newer;
    try (InputStream packed = DirectoryImage.pack(image, DirectoryImage.Bounds.ANY)) {
      newer = store.put(packed);
    }
    assertThat(store.sweep(Set.of(newer.sha256()), store.generation())).isZero();
    store.verify(newer.sha256());
    Files.writeString(store.path(older.sha256()), "other");
    assertThatThrownBy(() -> store.verify(newer.sha256())).isInstanceOf(StoreException.class);
  }

  @Test
  void anUnknownNameIsRefused() {
    FileBlobStore store = open(1000);
    assertThat(store.size(ABC)).isEmpty();
    assertThat(store.delete(ABC)).isFalse();
    assertThatThrownBy(() -> store.open(ABC)).hasMessageContaining("no blob " + ABC);
    assertThatThrownBy(() -> store.path("../../etc/passwd"))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
