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

/** This installation of Mosey, to be copied to others; packed once, when the first one needs it. */
final class Installation {
  private static final int BYTES_OF_MB = 1 << 20;
  private static final int PART = 1 << 16;

  private final Path home;
  private final String version;
  private FileChannel packed;

  /**
   * Packs nothing yet.
   *
   * @param home its directory
   */
  Installation(Path home, String version) {
    this.home = home;
    this.version = version;
  }

  /** The one that this program belongs to, or null when it runs from somewhere else. */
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

  /** As {@code uname -s -m} says it. */
  String system() {
    String machine = System.getProperty("os.arch");
    return "Linux " + (machine.equals("amd64") ? "x86_64" : machine);
  }

  /** Whether it brings a Java of its own. */
  boolean hasJava() {
    return Files.isExecutable(home.resolve("lib/java/bin/java"));
  }

  /** The script that finds a Java for it. */
  String launcher() throws IOException {
    return Files.readString(home.resolve("bin/launch"));
  }

  /** What it takes on a disk. */
  long megabytes() {
    try (Stream<Path> files = Files.walk(home)) {
      return files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum()
          / BYTES_OF_MB;
    } catch (IOException unreadable) {
      throw Failure.refused(
          "cannot read the local Mosey installation: " + FileTrouble.why(unreadable), null);
    }
  }

  /** Caches belong to the Java for which they were made. */
  private List<String> packing() {
    List<String> words = new ArrayList<>(List.of("tar", "-C", home.toString(), "-cf", "-"));
    if (!hasJava()) {
      words.add("--exclude=./lib/cache");
    }
    words.add(".");
    return words;
  }

  /**
   * Writes an archive of it, compressed with little effort: networks are quick too. The archive has
   * no name, so that nothing stays whatever ends this process.
   *
   * @throws Failure when it can't be made
   * @throws IOException when it is not taken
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
