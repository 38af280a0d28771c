package dev.mosey.node.files.daemon;

import dev.mosey.linux.Flags;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.HelperJvm;
import dev.mosey.node.user.Launcher;
import dev.mosey.node.user.NativePrograms;
import dev.mosey.policy.files.CachePolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** Builds the commands of {@code mosd-view}, and of the helpers that handle a user's files. */
final class HelperPrograms {
  /** Tests override the path to use a build with sanitizers. */
  private static final Path VIEW_PROGRAM =
      Path.of(System.getProperty("mosey.view.path", NativePrograms.path("mosd-view").toString()));

  private static final List<String> HEAP_OPTIONS = List.of("-Xms32m", "-Xmn24m", "-Xmx512m");

  private HelperPrograms() {}

  /** Returns whether this installation can run the helpers. */
  static boolean areInstalled() {
    return Flags.IS_SUPPORTED && Files.isExecutable(VIEW_PROGRAM);
  }

  static List<String> viewCommand(String mode, List<String> arguments) {
    return Stream.concat(Stream.of(VIEW_PROGRAM.toString(), mode), arguments.stream()).toList();
  }

  static List<String> javaCommand(Class<?> main, List<String> options, String... arguments) {
    return HelperJvm.command(
        List.of(main, CachePolicy.class, Flags.class),
        Stream.concat(HEAP_OPTIONS.stream(), options.stream()).toList(),
        List.of(arguments));
  }

  /** A null account stands for the daemon's own user. Errors go to the daemon's log. */
  static Launcher launcher(Account account, List<String> command) {
    return Launcher.isolated(command).with(HelperJvm.ENVIRONMENT).as(account).loggingErrors();
  }

  /** Waits for {@code mosd-view}. Returns null on success, and otherwise the reason and the fix. */
  static String awaitFailureReason(Process process, Duration timeout) throws IOException {
    Launcher.Result result = Launcher.await(process, timeout);
    if (result.hasTimedOut()) {
      return "mounting timed out after " + timeout.toSeconds() + " s";
    }
    String line = result.text().strip();
    return result.exitCode() == 0
        ? null
        : line.isEmpty()
            ? "mosd-view failed without an error message"
            : line.replace("\t", "; fix: ");
  }
}
