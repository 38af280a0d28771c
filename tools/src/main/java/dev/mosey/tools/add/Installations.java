package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The installations that can be copied to other machines: this one, and that of {@code --archive}.
 */
@NullMarked
final class Installations implements AutoCloseable {
  static final Option ARCHIVE =
      Option.value(
              "--archive",
              "FILE",
              "Install this Mosey archive on machines of its platform, e.g. ARM.")
          .of(Values.FILE);

  private static final Pattern PROTOCOL_JAR = Pattern.compile("mosey-protocol-(.+)\\.jar");
  private static final int ELF_MACHINE_OFFSET = 18;
  private static final Map<Integer, String> ELF_MACHINES = Map.of(62, "x86_64", 183, "aarch64");

  private final @Nullable Installation local = Installation.current();
  private @Nullable Path directory;
  private @Nullable Installation unpacked;

  /** Unpacks the archive into a temporary directory, if one is given. */
  Installations(CommandContext context) {
    String name = context.arguments().text(ARCHIVE);
    if (name == null) {
      return;
    }
    try {
      Path archive = context.caller().resolveFile(name).toRealPath();
      directory = Files.createTempDirectory("mosey-");
      unpacked = unpack(archive, directory);
    } catch (IOException e) {
      close();
      throw Failure.refused(
          "cannot use the archive " + name + ": " + FileTrouble.why(e),
          "create it with deploy/package on a machine of that platform");
    }
  }

  private static Installation unpack(Path archive, Path directory) throws IOException {
    Path home = Files.createDirectory(directory.resolve("mosey"));
    Process tar =
        new ProcessBuilder(
                "tar",
                "-xf",
                archive.toString(),
                "-C",
                home.toString(),
                "--strip-components=1",
                "--no-same-owner")
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    Path keeper = home.resolve("lib/node/native/mosd-keeper");
    if (tar.onExit().join().exitValue() != 0 || !Files.isRegularFile(keeper)) {
      throw new IOException("it is not a complete archive of Mosey");
    }
    Files.setPosixFilePermissions(home, PosixFilePermissions.fromString("rwxr-xr-x"));
    byte[] header;
    try (InputStream in = Files.newInputStream(keeper)) {
      header = Arrays.copyOf(in.readNBytes(ELF_MACHINE_OFFSET + 1), ELF_MACHINE_OFFSET + 1);
    }
    String machine = ELF_MACHINES.get(Byte.toUnsignedInt(header[ELF_MACHINE_OFFSET]));
    try (Stream<Path> files = Files.list(home.resolve("lib"))) {
      Optional<String> version =
          files
              .map(file -> PROTOCOL_JAR.matcher(file.getFileName().toString()))
              .filter(Matcher::matches)
              .map(jar -> jar.group(1))
              .findFirst();
      if (machine == null || version.isEmpty()) {
        throw new IOException("its platform or version is unknown");
      }
      return new Installation(home, version.get(), machine);
    }
  }

  /** Returns the installation of this program, or null if it was not started from one. */
  @Nullable Installation local() {
    return local;
  }

  /** Returns the archive's installation if it suits the machine, and otherwise {@link #local}. */
  @Nullable Installation forMachine(RemoteMachine machine) {
    return unpacked != null && unpacked.platform().equals(machine.text("system"))
        ? unpacked
        : local;
  }

  @Override
  public void close() {
    if (directory != null) {
      try (Stream<Path> files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
      } catch (IOException | UncheckedIOException e) {
        // The system cleans its temporary directory eventually.
      }
    }
  }
}
