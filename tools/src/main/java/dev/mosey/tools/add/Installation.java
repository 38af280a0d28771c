package dev.mosey.tools.add;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.text.FileTrouble;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/**
 * A Mosey installation, for copying to other machines. The archive is created once, on first use.
 */
final class Installation {
  private static final int BYTES_PER_MB = 1 << 20;
  private static final int BUFFER_BYTES = 1 << 16;
  private static final int BUILD_BYTES = 6;
  private static final Pattern OWN_CODE =
      Pattern.compile("lib/((node/)?mosey-[^/]*\\.jar|node/native/mosd-[^/]*)");

  private final Path home;
  private final String version;
  private final String machine;
  private FileChannel cachedArchive;

  /**
   * Does not create the archive yet.
   *
   * @param home the installation directory
   */
  Installation(Path home, String version) {
    this(home, version, System.getProperty("os.arch").replace("amd64", "x86_64"));
  }

  /** Describes an installation for the machine type that {@code uname -m} prints. */
  Installation(Path home, String version, String machine) {
    this.machine = machine;
    this.home = home;
    this.version = version;
  }

  /** Returns the installation of this program, or null if the program was not started from one. */
  static Installation current() {
    String home = System.getProperty("mosey.home");
    String version = Help.class.getPackage().getImplementationVersion();
    return home == null
        ? null
        : new Installation(Path.of(home), version == null ? "unknown" : version);
  }

  String version() {
    return version;
  }

  /** Returns a checksum that distinguishes builds of one version, as {@code there.sh} does. */
  String build() {
    try {
      MessageDigest digest = Sha256.newDigest();
      try (Stream<Path> files = Files.walk(home.resolve("lib"))) {
        for (Path file : files.sorted().toList()) {
          if (OWN_CODE.matcher(home.relativize(file).toString()).matches()) {
            digest.update(Files.readAllBytes(file));
          }
        }
      }
      return HexFormat.of().formatHex(digest.digest(), 0, BUILD_BYTES);
    } catch (IOException e) {
      throw Failure.refused(
          "cannot read the local Mosey installation: " + e.getMessage(), /* hint= */ null);
    }
  }

  /** True if a Debian package can be built from this installation. */
  boolean canBuildPackage() {
    return Files.exists(home.resolve("share/debian/control"));
  }

  /** Returns the platform in the format of {@code uname -s -m}. */
  String platform() {
    return "Linux " + machine;
  }

  /** True if the installation bundles a Java runtime. */
  boolean hasJava() {
    return Files.isExecutable(home.resolve("lib/java/bin/java"));
  }

  /** Returns the text of the launcher script, which locates a Java runtime. */
  String launcher() throws IOException {
    return Files.readString(home.resolve("bin/launch"));
  }

  long sizeMb() {
    try (Stream<Path> files = Files.walk(home)) {
      return files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum()
          / BYTES_PER_MB;
    } catch (IOException e) {
      throw Failure.refused(
          "cannot read the local Mosey installation: " + FileTrouble.why(e), /* hint= */ null);
    }
  }

  /**
   * The cache directory is included only with a bundled runtime, because its contents are specific
   * to one JVM.
   */
  private List<String> tarCommand() {
    List<String> command = new ArrayList<>(List.of("tar", "-C", home.toString(), "-cf", "-"));
    if (!hasJava()) {
      command.add("--exclude=./lib/cache");
    }
    command.add(".");
    return command;
  }

  /**
   * Writes the installation as a tar.gz archive, with the fastest compression level because
   * networks are fast. The temporary file is unlinked immediately, so that nothing is left behind
   * if this process is killed.
   *
   * @throws Failure if the archive cannot be created
   * @throws IOException if writing to the stream fails
   */
  void copyTo(OutputStream out, CopyProgress progress) throws IOException {
    progress.start(sizeMb());
    FileChannel archive = ensureArchive();
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    for (long offset = 0;
        archive.read(buffer, offset) >= 0;
        offset += buffer.position(), buffer.clear()) {
      out.write(buffer.array(), 0, buffer.position());
      progress.update(offset + buffer.position(), archive.size());
    }
  }

  private synchronized FileChannel ensureArchive() {
    if (cachedArchive != null) {
      return cachedArchive;
    }
    try {
      Path file = Files.createTempFile("mosey-", ".tar.gz");
      FileChannel archive = FileChannel.open(file, READ, WRITE);
      Files.delete(file);
      Process tar =
          new ProcessBuilder(tarCommand()).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      try (InputStream in = tar.getInputStream()) {
        GZIPOutputStream out = new FastGzipOutputStream(Channels.newOutputStream(archive));
        in.transferTo(out);
        out.finish();
      }
      if (tar.waitFor() != 0) {
        throw new IOException("tar failed on " + home);
      }
      cachedArchive = archive;
      return archive;
    } catch (IOException e) {
      throw Failure.refused(
          "cannot archive the local Mosey installation: " + FileTrouble.why(e),
          "check for free space in " + System.getProperty("java.io.tmpdir"));
    } catch (InterruptedException e) {
      throw Failure.refused("interrupted", /* hint= */ null);
    }
  }

  private static final class FastGzipOutputStream extends GZIPOutputStream {
    FastGzipOutputStream(OutputStream out) throws IOException {
      super(out, BUFFER_BYTES);
      def.setLevel(Deflater.BEST_SPEED);
    }
  }
}
