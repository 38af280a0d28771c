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

  @TempDir Path tempDir;
  private Path source;
  private Path destination;

  @BeforeEach
  void createDirectories() throws IOException {
    source = Files.createDirectory(tempDir.resolve("from"));
    destination = Files.createDirectory(tempDir.resolve("to"));
  }

  private void populateSource() throws IOException {
    byte[] largeContent = new byte[200_000];
    new Random(1).nextBytes(largeContent);
    Files.createDirectories(source.resolve("a/b/empty"));
    Files.write(source.resolve("a/b/large"), largeContent);
    Files.write(source.resolve("nothing"), new byte[0]);
    Files.writeString(source.resolve("a/run"), "#!/bin/sh\n");
    Files.setPosixFilePermissions(
        source.resolve("a/run"), PosixFilePermissions.fromString("rwxr-x---"));
    Files.createSymbolicLink(source.resolve("a/link"), Path.of("../nothing"));
    Files.setPosixFilePermissions(
        source.resolve("a/b"), PosixFilePermissions.fromString("r-xr-x---"));
  }

  @Test
  void storesTimesAndHardLinksInBackwardCompatibleTrailer() throws IOException {
    populateSource();
    FileTime time = FileTime.from(Instant.parse("2020-01-02T03:04:05.123456789Z"));
    Files.createLink(source.resolve("same"), source.resolve("a/run"));
    Files.setLastModifiedTime(source.resolve("a/run"), time);
    Files.setLastModifiedTime(source.resolve("a/b"), time);
    byte[] image;
    try (InputStream bytes = DirectoryImage.packWithTimes(Map.of("", source), BOUNDS)) {
      image = bytes.readAllBytes();
    }

    DirectoryImage.unpack(new ByteArrayInputStream(image), destination, BOUNDS);

    assertThat(image).startsWith(pack());
    assertThat(Files.getLastModifiedTime(destination.resolve("a/run"))).isEqualTo(time);
    assertThat(Files.getLastModifiedTime(destination.resolve("a/b"))).isEqualTo(time);
    assertThat(Files.isSameFile(destination.resolve("same"), destination.resolve("a/run")))
        .isTrue();
  }

  private byte[] pack() throws IOException {
    try (InputStream image = DirectoryImage.pack(source, BOUNDS)) {
      return image.readAllBytes();
    }
  }

  private void unpack(byte[] image) throws IOException {
    DirectoryImage.unpack(new ByteArrayInputStream(image), destination, BOUNDS);
  }

  @Test
  void preservesContentsModesAndLinks() throws IOException {
    populateSource();
    byte[] image = pack();
    unpack(image);
    assertThat(Files.readAllBytes(destination.resolve("a/b/large")))
        .isEqualTo(Files.readAllBytes(source.resolve("a/b/large")));
    assertThat(destination.resolve("a/b/empty")).isEmptyDirectory();
    assertThat(destination.resolve("nothing")).isEmptyFile();
    assertThat(Files.readSymbolicLink(destination.resolve("a/link")))
        .isEqualTo(Path.of("../nothing"));
    assertThat(
            PosixFilePermissions.toString(
                Files.getPosixFilePermissions(destination.resolve("a/run"))))
        .isEqualTo("rwxr-x---");
    assertThat(
            PosixFilePermissions.toString(
                Files.getPosixFilePermissions(destination.resolve("a/b"))))
        .isEqualTo("r-xr-x---");
    source = destination;
    assertThat(pack()).as("equal directories give equal images").isEqualTo(image);
    Trees.delete(destination);
    assertThat(destination).doesNotExist();
  }

  @Test
  void recordsBaseImage() throws IOException {
    populateSource();
    assertThat(DirectoryImage.older(new ByteArrayInputStream(pack()))).isNull();
    Blob baseImage = new Blob("0123456789abcdef".repeat(4), 123_456_789_012L);
    Files.write(source.resolve(DirectoryImage.OLDER), DirectoryImage.older(baseImage));
    assertThat(DirectoryImage.older(new ByteArrayInputStream(pack()))).isEqualTo(baseImage);
    assertThat(DirectoryImage.older(new ByteArrayInputStream(new byte[99]))).isNull();
  }

  @Test
  void unpackCanLeaveLargeFilesInImage() throws IOException {
    populateSource();
    Path image = Files.write(tempDir.resolve("image"), pack());
    try (FileChannel channel = FileChannel.open(image)) {
      List<DirectoryImage.Left> skippedFiles =
          DirectoryImage.unpack(channel, destination, BOUNDS, (name, size) -> size > 1_000);
      assertThat(skippedFiles).extracting(DirectoryImage.Left::name).containsExactly("a/b/large");
      ByteBuffer bytes = ByteBuffer.allocate((int) skippedFiles.getFirst().bytes());
      channel.read(bytes, skippedFiles.getFirst().position());
      assertThat(bytes.array()).isEqualTo(Files.readAllBytes(source.resolve("a/b/large")));
    }
    assertThat(destination.resolve("a/b/large")).doesNotExist();
    assertThat(destination.resolve("a/run")).hasContent("#!/bin/sh\n");
  }

  @Test
  void rejectsSymlinkOutsideDirectory() throws IOException {
    Files.createSymbolicLink(source.resolve("out"), Path.of("../../secret"));
    assertThatThrownBy(this::pack).hasMessage("symbolic link out points outside the directory");
    Files.delete(source.resolve("out"));
    Files.createSymbolicLink(source.resolve("out"), Path.of("/etc/passwd"));
    assertThatThrownBy(this::pack).hasMessage("symbolic link out points outside the directory");
  }

  @Test
  void enforcesSizeAndFileCountLimits() throws IOException {
    Files.write(source.resolve("large"), new byte[(1 << 20) + 1]);
    assertThatThrownBy(this::pack)
        .hasMessage("the files are too large (the limit is 1048576 bytes)");
    Files.delete(source.resolve("large"));
    for (int i = 0; i < 101; i++) {
      Files.createFile(source.resolve("file" + i));
    }
    assertThatThrownBy(this::pack).hasMessage("too many files (the limit is 100)");
  }

  @Test
  void detectsEveryFlippedByteAndTruncation() throws IOException {
    Files.writeString(source.resolve("file"), "content");
    byte[] image = pack();
    for (int offset = 0; offset < image.length; offset++) {
      byte[] flipped = image.clone();
      flipped[offset] ^= 0x11;
      assertThatThrownBy(() -> unpack(flipped))
          .as("byte %d", offset)
          .isInstanceOf(IOException.class);
      Trees.delete(destination);
      Files.createDirectory(destination);
    }
    for (int length = 0; length < image.length; length++) {
      byte[] truncated = java.util.Arrays.copyOf(image, length);
      assertThatThrownBy(() -> unpack(truncated))
          .as("cut at %d", length)
          .isInstanceOf(IOException.class);
      Trees.delete(destination);
      Files.createDirectory(destination);
    }
  }

  @Test
  void rejectsPathTraversal() throws IOException {
    for (String path : new String[] {"../evil", "/tmp/evil", "a/../../evil", "..", "no/where"}) {
      assertThatThrownBy(() -> unpack(forgeImage(path, null)))
          .as(path)
          .isInstanceOf(IOException.class);
    }
    assertThatThrownBy(() -> unpack(forgeImage("link", "..")))
        .hasMessageContaining("symbolic link link points outside");
    assertThat(Files.exists(tempDir.resolve("evil"), LinkOption.NOFOLLOW_LINKS)).isFalse();
  }

  private byte[] pack(Map<String, Path> filesByName) throws IOException {
    try (InputStream image = DirectoryImage.pack(filesByName, BOUNDS)) {
      return image.readAllBytes();
    }
  }

  @Test
  void packsFilesFromSeveralLocations() throws IOException {
    populateSource();
    byte[] image = pack(Map.of("x/y", source.resolve("a"), "x/z", source.resolve("nothing")));
    unpack(image);
    assertThat(destination.resolve("x/y/run")).hasContent("#!/bin/sh");
    assertThat(destination.resolve("x/z")).isEmptyFile();
    try (Stream<Path> files = Files.walk(destination)) {
      assertThat(files.map(file -> destination.relativize(file).toString()))
          .containsExactlyInAnyOrder(
              "", "x", "x/z", "x/y", "x/y/run", "x/y/link", "x/y/b", "x/y/b/empty", "x/y/b/large");
    }
    assertThat(pack(Map.of("", source, "a/run", source.resolve("a/run"))))
        .as("a file listed twice is stored once")
        .isEqualTo(pack());
  }

  @Test
  void rejectsDuplicateNames() throws IOException {
    populateSource();
    Map<String, Path> duplicateName = Map.of("", source, "a/run", source.resolve("nothing"));
    assertThatThrownBy(() -> pack(duplicateName))
        .hasMessage("two files would have the same name: a/run");
    Map<String, Path> fileAsParent = Map.of("", source, "nothing/in", source.resolve("a/run"));
    assertThatThrownBy(() -> pack(fileAsParent))
        .hasMessageStartingWith("two files would have the same name");
  }

  @Test
  void checkValidatesImageWithoutExtracting() throws IOException {
    populateSource();
    byte[] image = pack();
    DirectoryImage.check(new ByteArrayInputStream(image), BOUNDS);
    DirectoryImage.Bounds smallBounds = new DirectoryImage.Bounds(3, 1 << 20);
    assertThatThrownBy(() -> DirectoryImage.check(new ByteArrayInputStream(image), smallBounds))
        .hasMessage("too many files (the limit is 3)");
    assertThatThrownBy(() ->
            DirectoryImage.check(new ByteArrayInputStream(forgeImage("../evil", null)), BOUNDS))
        .hasMessageContaining("points outside the directory");
    assertThat(destination).isEmptyDirectory();
  }

  @Test
  void unpackOverPreservesUnrelatedFiles() throws IOException {
    populateSource();
    byte[] image = pack();
    Files.createDirectories(destination.resolve("a/b"));
    Files.writeString(destination.resolve("a/run"), "old");
    Files.writeString(destination.resolve("a/own"), "own");
    Files.createDirectory(destination.resolve(".1.part")); // Left over from an interrupted unpack.
    for (int round = 1; round <= 2; round++) {
      DirectoryImage.unpackOver(new ByteArrayInputStream(image), destination, "1");
      assertThat(destination.resolve("a/run")).hasContent("#!/bin/sh");
      assertThat(destination.resolve("a/own")).hasContent("own");
      assertThat(Files.size(destination.resolve("a/b/large"))).isEqualTo(200_000);
      assertThat(destination.resolve(".1.part")).doesNotExist();
    }
    image[image.length - 1] ^= 1;
    Files.delete(destination.resolve("nothing"));
    assertThatThrownBy(
            () -> DirectoryImage.unpackOver(new ByteArrayInputStream(image), destination, "1"))
        .hasMessageContaining("checksum mismatch");
    assertThat(destination.resolve("nothing")).doesNotExist();
    assertThat(destination.resolve(".1.part")).doesNotExist();
  }

  /** Builds an image with a valid checksum and one file or symbolic link at an arbitrary path. */
  private static byte[] forgeImage(String path, String target) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeBytes("mosey-directory/1\n");
    out.writeByte(target == null ? 'F' : 'L');
    writeString(out, path);
    out.writeShort(0600);
    if (target == null) {
      out.writeLong(0);
    } else {
      writeString(out, target);
    }
    out.writeByte('E');
    CRC32C checksum = new CRC32C();
    checksum.update(bytes.toByteArray());
    out.writeInt((int) checksum.getValue());
    return bytes.toByteArray();
  }

  private static void writeString(DataOutputStream out, String text) throws IOException {
    byte[] encoded = text.getBytes(StandardCharsets.UTF_8);
    out.writeInt(encoded.length);
    out.write(encoded);
  }
}
