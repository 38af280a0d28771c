package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Compiles test programs, and runs them directly or under the sanitized {@code mosd-spread}. */
final class SpreadProcess {
  static final Path PROGRAM = Path.of("target/sanitized/mosd-spread").toAbsolutePath();
  static final Path SOURCES = Path.of("src/test/resources/spread").toAbsolutePath();

  private final Path directory;

  /**
   * The outcome of a command.
   *
   * @param visits the lines of {@code MOSEY_SPREAD_LOG} for processes that have left
   */
  record Result(int status, String out, String err, List<String> visits) {}

  SpreadProcess(Path directory) {
    assumeTrue(Files.exists(PROGRAM), "mosd-spread is not built for this CPU");
    this.directory = directory;
  }

  /** Returns the path of the program. */
  String compile(String name, String... options) throws IOException {
    String program = directory.resolve(name).toString();
    List<String> command =
        new ArrayList<>(
            List.of("gcc", "-O2", "-o", program, SOURCES + "/" + name + ".c", "-pthread"));
    command.addAll(List.of(options));
    Result result = runDirectly(command.toArray(String[]::new));
    assertThat(result.status()).as(result.err()).isZero();
    return program;
  }

  Result runDirectly(String... command) throws IOException {
    return run(List.of(command), /* isForced= */ false);
  }

  /** Makes every process leave as often as it can, for slots on this machine. */
  Result runSpread(String... command) throws IOException {
    return runWithSlots("exec \"$@\"", command);
  }

  /** Like {@link #runSpread}, but each slot is started by a script that gets its command. */
  Result runWithSlots(String script, String... command) throws IOException {
    List<String> broker =
        List.of(SOURCES + "/broker.sh", "sh", "-c", script, "sh", PROGRAM.toString(), "slot");
    List<String> words =
        new ArrayList<>(List.of(PROGRAM.toString(), "run", Integer.toString(broker.size())));
    words.addAll(broker);
    words.addAll(List.of(command));
    Result result = run(words, /* isForced= */ true);
    assumeFalse(result.err().contains("forbids tracing"), "needs ptrace");
    return result;
  }

  private Result run(List<String> command, boolean isForced) throws IOException {
    Path work = Files.createTempDirectory(directory, "run");
    Path log = Files.createFile(work.resolve("log"));
    Path err = work.resolve("err");
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(work.toFile())
            .redirectError(ProcessBuilder.Redirect.appendTo(err.toFile()));
    if (isForced) {
      builder
          .environment()
          .putAll(
              Map.of(
                  "MOSEY_SPREAD_FORCE",
                  "1",
                  "MOSEY_SPREAD_LOG",
                  log.toString(),
                  "SLOT_ERRORS",
                  err.toString()));
    }
    // Java closes a process's output when it exits, but its background processes may still write.
    List<Process> pipeline =
        ProcessBuilder.startPipeline(List.of(builder, new ProcessBuilder("cat")));
    Process process = pipeline.getFirst();
    try {
      CompletableFuture<String> out =
          CompletableFuture.supplyAsync(
              () -> readAll(pipeline.getLast()), Thread.ofPlatform().daemon()::start);
      int status = process.waitFor();
      List<String> visits =
          Files.readAllLines(log).stream().filter(line -> !line.startsWith("node=- ")).toList();
      Result result = new Result(status, out.get(), Files.readString(err), visits);
      assertThat(result.err()).doesNotContain("Sanitizer", "runtime error");
      return result;
    } catch (InterruptedException | ExecutionException e) {
      throw new IOException("stopped waiting for " + command + ": " + Files.readString(err), e);
    } finally {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      pipeline.forEach(Process::destroyForcibly);
    }
  }

  private static String readAll(Process process) {
    try {
      return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
