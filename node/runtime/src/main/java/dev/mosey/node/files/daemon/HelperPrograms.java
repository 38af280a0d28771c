package dev.mosey.node.files.daemon;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.copy.CopyHelper;
import dev.mosey.node.keeper.ClassLocation;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.user.Account;
import dev.mosey.policy.files.CachePolicy;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Starts {@code mosd-view} and the helpers' JVMs, as the user whose files they handle. */
final class HelperPrograms {
  /** Tests override the path to use a build with sanitizers. */
  private static final Path VIEW_PROGRAM =
      Path.of(
          System.getProperty(
              "mosey.view.path", Keepers.nativeDirectory().resolve("mosd-view").toString()));

  /** Null except in the training run of {@code libexec/make-caches}. */
  private static final String CACHE_OUTPUT_DIRECTORY = System.getenv("MOSEY_HELPER_AOT_OUTPUT");

  private HelperPrograms() {}

  /** Returns whether this installation can run the helpers. */
  static boolean areInstalled() {
    return Flags.IS_SUPPORTED && Files.isExecutable(VIEW_PROGRAM);
  }

  static List<String> viewCommand(String mode, List<String> arguments) {
    return Stream.concat(Stream.of(VIEW_PROGRAM.toString(), mode), arguments.stream()).toList();
  }

  static List<String> javaCommand(Class<?> main, String... arguments) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-XX:+ExitOnOutOfMemoryError",
                // The JVM would write its warnings to standard output, which carries a transfer.
                "-XX:+DisplayVMOutputToStderr",
                "-Xlog:disable",
                "-XX:MinHeapFreeRatio=20",
                "-XX:MaxHeapFreeRatio=40",
                "-XX:-ShrinkHeapInSteps",
                "-Xms32m",
                "-Xmn24m",
                "-Xmx512m",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                Stream.of(main, CachePolicy.class, Flags.class)
                    .map(type -> ClassLocation.of(type).toString())
                    .collect(Collectors.joining(File.pathSeparator))));
    command.addAll(cacheOptions(main));
    command.add(main.getName());
    command.addAll(List.of(arguments));
    return command;
  }

  /** Uses or records a helper's ahead-of-time cache, with the options of {@code bin/launch}. */
  private static List<String> cacheOptions(Class<?> main) {
    String name = main.getSimpleName() + ".aot";
    // Only the first helper of a kind records, because both sides of a transfer run the same one.
    if (CACHE_OUTPUT_DIRECTORY != null
        && new File(CACHE_OUTPUT_DIRECTORY, name + ".claimed").mkdir()) {
      return List.of(
          "-XX:AOTCacheOutput=" + Path.of(CACHE_OUTPUT_DIRECTORY, name),
          "-D" + CopyHelper.RECORDING_PROPERTY + "=true",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:-AOTRecordTraining",
          "-XX:-AOTAdapterCaching",
          "-XX:-AOTStubCaching");
    }
    Path cache = ClassLocation.of(main).getParent().resolveSibling("cache").resolve(name);
    return Files.isReadable(cache)
        ? List.of(
            "-XX:AOTCache=" + cache,
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:ArchiveRelocationMode=0",
            "-XX:-AOTReplayTraining",
            "-XX:-AOTAdapterCaching",
            "-XX:-AOTStubCaching")
        : List.of();
  }

  /** A null account stands for the daemon's own user. Errors go to the daemon's log. */
  static Process start(Account account, Path directory, List<String> command) throws IOException {
    return prepare(account, directory, command).start();
  }

  static ProcessBuilder prepare(Account account, Path directory, List<String> command) {
    ProcessBuilder builder =
        new ProcessBuilder(
            account == null
                ? command
                : Keepers.commandAsUser(account, directory.toString(), command));
    builder.environment().clear();
    builder.environment().put("LC_ALL", "C.UTF-8");
    return builder.directory(directory.toFile()).redirectError(ProcessBuilder.Redirect.INHERIT);
  }

  /** Waits for {@code mosd-view}. Returns null on success, and otherwise the reason and the fix. */
  static String awaitFailureReason(Process process, Duration timeout) throws IOException {
    try (InputStream output = process.getInputStream()) {
      if (!process.waitFor(timeout)) {
        process.destroyForcibly();
        return "mounting timed out after " + timeout.toSeconds() + " s";
      }
      String line = new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
      return process.exitValue() == 0
          ? null
          : line.isEmpty()
              ? "mosd-view failed without an error message"
              : line.replace("\t", "; fix: ");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }
}
