package dev.mosey.protocol.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.job.Blob;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a checkpoint directory is either restored exactly or rejected. */
class DirectoryImageTest {
  private static final DirectoryImage.Bounds BOUNDS = new DirectoryImage.Bounds(100, 1 << 20);

  @TempDir Path temporary;
  private Path from;
  private Path to;

  @BeforeEach
  void directories() throws IOException {
    from = Files.createDirectory(temporary.resolve("from"));
    to = Files.createDirectory(temporary.resolve("to"));
  }

  private void fill() throws IOException {
    byte[] large = new byte[200_000];
    new Random(1).nextBytes(large);
    Files.createDirectories(from.resolve("a/b/empty"));
    Files.write(from.resolve("a/b/large"), large);
    Files.write(from.resolve("nothing"), new byte[0]);
    Files.writeString(from.resolve("a/run"), "#!/bin/sh\n");
    Files.setPosixFilePermissions(
        from.resolve("a/run"), PosixFilePermissions.fromString("rwxr-x---"));
    Files.createSymbolicLink(from.resolve("a/link"), Path.of("../nothing"));
    Files.setPosixFilePermissions(
        from.resolve("a/b"), PosixFilePermissions.fromString("r-xr-x---"));
  }

  @Test
  void timesAndHardLinksAreKeptInATrailerThatOlderReadersIgnore() throws IOException {
    fill();
    FileTime time = FileTime.from(Instant.parse("2020-01-02T03:04:05.123456789Z"));
    Files.createLink(from.resolve("same"), from.resolve("a/run"));
    Files.setLastModifiedTime(from.resolve("a/run"), time);
    Files.setLastModifiedTime(from.resolve("a/b"), time);
    byte[] image;
    try (InputStream bytes = DirectoryImage.packWithTimes(Map.of("", from), BOUNDS)) {
      image = bytes.readAllBytes();
    }

    DirectoryImage.unpack(new ByteArrayInputStream(image), to, BOUNDS);

    assertThat(image).startsWith(pack());
    assertThat(Files.getLastModifiedTime(to.resolve("a/run"))).isEqualTo(time);
    assertThat(Files.getLastModifiedTime(to.resolve("a/b"))).isEqualTo(time);
    assertThat(Files.isSameFile(to.resolve("same"), to.resolve("a/run"))).isTrue();
  }

  private byte[] pack() throws IOException {
    try (InputStream image = DirectoryImage.pack(from, BOUNDS)) {
      return image.readAllBytes();
    }
  }

  private void unpack(byte[] image) throws IOException {
    DirectoryImage.unpack(new ByteArrayInputStream(image), to, BOUNDS);
  }

  @Test
  void arrivesWithContentsModesAndLinks() throws IOException {
    fill();
    byte[] image = pack();
    unpack(image);
    assertThat(Files.readAllBytes(to.resolve("a/b/large")))
        .isEqualTo(Files.readAllBytes(from.resolve("a/b/large")));
    assertThat(to.resolve("a/b/empty")).isEmptyDirectory();
    assertThat(to.resolve("nothing")).isEmptyFile();
    assertThat(Files.readSymbolicLink(to.resolve("a/link"))).isEqualTo(Path.of("../nothing"));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(to.resolve("a/run"))))
        .isEqualTo("rwxr-x---");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(to.resolve("a/b"))))
        .isEqualTo("r-xr-x---");
    from = to;
    assertThat(pack()).as("equal directories give equal images").isEqualTo(image);
    Trees.delete(to);
    assertThat(to).doesNotExist();
  }

  @Test
  void saysOnWhichOlderImageItBuilds() throws IOException {
    fill();
    assertThat(DirectoryImage.older(new ByteArrayInputStream(pack()))).isNull();
    Blob older = new Blob("0123456789abcdef".repeat(4), 123_456_789_012L);
    Files.write(from.resolve(DirectoryImage.OLDER), DirectoryImage.older(older));
    assertThat(DirectoryImage.older(new ByteArrayInputStream(pack()))).isEqualTo(older);
    assertThat(DirectoryImage.older(new ByteArrayInputStream(new byte[99]))).isNull();
  }

  @Test
  void largeFilesCanBeLeftWhereTheyLie() throws IOException {
    fill();
    Path image = Files.write(temporary.resolve("image"), pack());
    try (FileChannel channel = FileChannel.open(image)) {
      List<DirectoryImage.Left> left =
          DirectoryImage.unpack(channel, to, BOUNDS, (name, size) -> size > 1_000);
      assertThat(left).extracting(DirectoryImage.Left::name).containsExactly("a/b/large");
      ByteBuffer bytes = ByteBuffer.allocate((int) left.getFirst().bytes());
      channel.read(bytes, left.getFirst().position());
      assertThat(bytes.array()).isEqualTo(Files.readAllBytes(from.resolve("a/b/large")));
    }
    assertThat(to.resolve("a/b/large")).doesNotExist();
    assertThat(to.resolve("a/run")).hasContent("#!/bin/sh\n");
  }

  @Test
  void refusesALinkThatLeadsOut() throws IOException {
    Files.createSymbolicLink(from.resolve("out"), Path.of("../../secret"));
    assertThatThrownBy(this::pack).hasMessage("symbolic link out points outside the directory");
    Files.delete(from.resolve("out"));
    Files.createSymbolicLink(from.resolve("out"), Path.of("/etc/passwd"));
    assertThatThrownBy(this::pack).hasMessage("symbolic link out points outside the directory");
  }

  @Test
  void refusesWhatIsBeyondTheBounds() throws IOException {
    Files.write(from.resolve("large"), new byte[(1 << 20) + 1]);
    assertThatThrownBy(this::pack)
        .hasMessage("the files are too large (the limit is 1048576 bytes)");
    Files.delete(from.resolve("large"));
    for (int file = 0; file < 101; file++) {
      Files.createFile(from.resolve("file" + file));
    }
    assertThatThrownBy(this::pack).hasMessage("too many files (the limit is 100)");
  }

  @Test
  void findsEveryFlippedByteAndEveryCut() throws IOException {
    Files.writeString(from.resolve("file"), "content");
    byte[] image = pack();
    for (int at = 0; at < image.length; at++) {
      byte[] flipped = image.clone();
      flipped[at] ^= 0x11;
      assertThatThrownBy(() -> unpack(flipped)).as("byte %d", at).isInstanceOf(IOException.class);
      Trees.delete(to);
      Files.createDirectory(to);
    }
    for (int length = 0; length < image.length; length++) {
      byte[] cut = java.util.Arrays.copyOf(image, length);
      assertThatThrownBy(() -> unpack(cut)).as("cut at %d", length).isInstanceOf(IOException.class);
      Trees.delete(to);
      Files.createDirectory(to);
    }
  }

  @Test
  void writesNowhereButInItsDirectory() throws IOException {
    for (String path : new String[] {"../evil", "/tmp/evil", "a/../../evil", "..", "no/where"}) {
      assertThatThrownBy(() -> unpack(forged(path, null))).as(path).isInstanceOf(IOException.class);
    }
    assertThatThrownBy(() -> unpack(forged("link", "..")))
        .hasMessageContaining("symbolic link link points outside");
    assertThat(Files.exists(temporary.resolve("evil"), LinkOption.NOFOLLOW_LINKS)).isFalse();
  }

  private byte[] pack(Map<String, Path> named) throws IOException {
    try (InputStream image = DirectoryImage.pack(named, BOUNDS)) {
      return image.readAllBytes();
    }
  }

  @Test
  void isPutTogetherFromFilesOfOtherPlaces() throws IOException {
    fill();
    byte[] image = pack(Map.of("x/y", from.resolve("a"), "x/z", from.resolve("nothing")));
    unpack(image);
    assertThat(to.resolve("x/y/run")).hasContent("#!/bin/sh");
    assertThat(to.resolve("x/z")).isEmptyFile();
    try (Stream<Path> files = Files.walk(to)) {
      assertThat(files.map(file -> to.relativize(file).toString()))
          .containsExactlyInAnyOrder(
              "", "x", "x/z", "x/y", "x/y/run", "x/y/link", "x/y/b", "x/y/b/empty", "x/y/b/large");
    }
    assertThat(pack(Map.of("", from, "a/run", from.resolve("a/run"))))
        .as("a file listed twice is stored once")
        .isEqualTo(pack());
  }

  @Test
  void twoFilesOfOneNameAreRefused() throws IOException {
    fill();
    Map<String, Path> both = Map.of("", from, "a/run", from.resolve("nothing"));
    assertThatThrownBy(() -> pack(both)).hasMessage("two files would have the same name: a/run");
    Map<String, Path> through = Map.of("", from, "nothing/in", from.resolve("a/run"));
    assertThatThrownBy(() -> pack(through))
        .hasMessageStartingWith("two files would have the same name");
  }

  @Test
  void isLookedThroughWithoutItsFilesBeingRead() throws IOException {
    fill();
    byte[] image = pack();
    DirectoryImage.check(new ByteArrayInputStream(image), BOUNDS);
    DirectoryImage.Bounds few = new DirectoryImage.Bounds(3, 1 << 20);
    assertThatThrownBy(() -> DirectoryImage.check(new ByteArrayInputStream(image), few))
        .hasMessage("too many files (the limit is 3)");
    assertThatThrownBy(
            () -> DirectoryImage.check(new ByteArrayInputStream(forged("../evil", null)), BOUNDS))
        .hasMessageContaining("points outside the directory");
    assertThat(to).isEmptyDirectory();
  }

  @Test
  void fillsADirectoryUpAndLeavesWhatElseIsThere() throws IOException {
    fill();
    byte[] image = pack();
    Files.createDirectories(to.resolve("a/b"));
    Files.writeString(to.resolve("a/run"), "old");
    Files.writeString(to.resolve("a/own"), "own");
    Files.createDirectory(to.resolve(".1.part")); // Left over from an interrupted unpack.
    for (int time = 1; time <= 2; time++) {
      DirectoryImage.unpackOver(new ByteArrayInputStream(image), to, "1");
      assertThat(to.resolve("a/run")).hasContent("#!/bin/sh");
      assertThat(to.resolve("a/own")).hasContent("own");
      assertThat(Files.size(to.resolve("a/b/large"))).isEqualTo(200_000);
      assertThat(to.resolve(".1.part")).doesNotExist();
    }
    image[image.length - 1] ^= 1;
    Files.delete(to.resolve("nothing"));
    assertThatThrownBy(() -> DirectoryImage.unpackOver(new ByteArrayInputStream(image), to, "1"))
        .hasMessageContaining("checksum mismatch");
    assertThat(to.resolve("nothing")).doesNotExist();
    assertThat(to.resolve(".1.part")).doesNotExist();
  }

  /** Builds an image with a valid checksum and one file or symbolic link at an arbitrary path. */
  private static byte[] forged(String path, String target) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeBytes("mosey-directory/1\n");
    out.writeByte(target == null ? 'F' : 'L');
    text(out, path);
    out.writeShort(0600);
    if (target == null) {
      out.writeLong(0);
    } else {
      text(out, target);
    }
    out.writeByte('E');
    CRC32C checksum = new CRC32C();
    checksum.update(bytes.toByteArray());
    out.writeInt((int) checksum.getValue());
    return bytes.toByteArray();
  }

  private static void text(DataOutputStream out, String text) throws IOException {
    byte[] encoded = text.getBytes(StandardCharsets.UTF_8);
    out.writeInt(encoded.length);
    out.write(encoded);
  }
}
