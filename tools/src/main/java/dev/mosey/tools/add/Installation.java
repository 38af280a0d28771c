package dev.mosey.tools.add;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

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
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/**
 * The local Mosey installation, for copying to other machines. The archive is created once, on
 * first use.
 */
final class Installation {
  private static final int BYTES_OF_MB = 1 << 20;
  private static final int PART = 1 << 16;

  private final Path home;
  private final String version;
  private FileChannel packed;

  /**
   * Does not create the archive yet.
   *
   * @param home the installation directory
   */
  Installation(Path home, String version) {
    this.home = home;
    this.version = version;
  }

  /** Returns the installation of this program, or null if the program was not started from one. */
  static Installation running() {
    String home = System.getProperty("mosey.home");
    String version = Help.class.getPackage().getImplementationVersion();
    return home == null
        ? null
        : new Installation(Path.of(home), version == null ? "unknown" : version);
  }

  String version() {
    return version;
  }

  /** Returns the platform in the format of {@code uname -s -m}. */
  String system() {
    String machine = System.getProperty("os.arch");
    return "Linux " + (machine.equals("amd64") ? "x86_64" : machine);
  }

  /** True if the installation bundles a Java runtime. */
  boolean hasJava() {
    return Files.isExecutable(home.resolve("lib/java/bin/java"));
  }

  /** Returns the text of the launcher script, which locates a Java runtime. */
  String launcher() throws IOException {
    return Files.readString(home.resolve("bin/launch"));
  }

  long megabytes() {
    try (Stream<Path> files = Files.walk(home)) {
      return files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum()
          / BYTES_OF_MB;
    } catch (IOException unreadable) {
      throw Failure.refused(
          "cannot read the local Mosey installation: " + FileTrouble.why(unreadable), null);
    }
  }

  /**
   * The cache directory is included only with a bundled runtime, because its contents are specific
   * to one JVM.
   */
  private List<String> packing() {
    List<String> words = new ArrayList<>(List.of("tar", "-C", home.toString(), "-cf", "-"));
    if (!hasJava()) {
      words.add("--exclude=./lib/cache");
    }
    words.add(".");
    return words;
  }

  /**
   * Writes the installation as a tar.gz archive, with the fastest compression level because
   * networks are fast. The temporary file is unlinked immediately, so that nothing is left behind
   * if this process is killed.
   *
   * @throws Failure if the archive cannot be created
   * @throws IOException if writing to the stream fails
   */
  void copyTo(OutputStream out) throws IOException {
    FileChannel archive = packed();
    ByteBuffer part = ByteBuffer.allocate(PART);
    for (long at = 0; archive.read(part, at) >= 0; at += part.position(), part.clear()) {
      out.write(part.array(), 0, part.position());
    }
  }

  private synchronized FileChannel packed() {
    if (packed != null) {
      return packed;
    }
    try {
      Path file = Files.createTempFile("mosey-", ".tar.gz");
      FileChannel archive = FileChannel.open(file, READ, WRITE);
      Files.delete(file);
      Process tar =
          new ProcessBuilder(packing()).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      try (InputStream from = tar.getInputStream()) {
        GZIPOutputStream to = new Quick(Channels.newOutputStream(archive));
        from.transferTo(to);
        to.finish();
      }
      if (tar.waitFor() != 0) {
        throw new IOException("tar failed on " + home);
      }
      packed = archive;
      return archive;
    } catch (IOException failed) {
      throw Failure.refused(
          "cannot archive the local Mosey installation: " + FileTrouble.why(failed),
          "check for free space in " + System.getProperty("java.io.tmpdir"));
    } catch (InterruptedException stopped) {
      throw Failure.refused("interrupted", null);
    }
  }

  private static final class Quick extends GZIPOutputStream {
    Quick(OutputStream to) throws IOException {
      super(to, PART);
      def.setLevel(Deflater.BEST_SPEED);
    }
  }
}
