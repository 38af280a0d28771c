package dev.mosey.tools.follow;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.output.Units;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds a program or script that was modified while an array ran, for {@code mosq wait}. */
final class EditedScripts {
  private static final Pattern INTERPRETER =
      Pattern.compile("(.*/)?(python[\\d.]*|(ba|da|z)?sh|perl|Rscript|julia|ruby|node|octave)");

  private EditedScripts() {}

  /** Returns a note if the tasks of a finished array may have run different versions. */
  static Optional<String> note(JobText job) {
    Instant started = Units.parseInstant(job.json().text(JobKey.STARTED));
    String directory = job.json().text(JobKey.CWD);
    boolean hasCopy = job.json().get(JobKey.OPTIONS).has(JobOptions.RESULTS);
    if (hasCopy || !job.isArray() || job.taskCount() < 2 || started == null || directory == null) {
      return Optional.empty();
    }
    return programs(job.json().texts(JobKey.COMMAND))
        .filter(name -> wasModifiedBetween(directory, name, started, job.ended()))
        .findFirst()
        .map(name ->
            name
                + " was modified while the array ran; its tasks may have run different"
                + " versions");
  }

  /** Other arguments may name outputs, which change anyway. */
  private static Stream<String> programs(List<String> command) {
    boolean isInterpreted = !command.isEmpty() && INTERPRETER.matcher(command.getFirst()).matches();
    return isInterpreted
        ? command.stream().skip(1).dropWhile(word -> word.matches("-[a-bd-ln-z]|--.+")).limit(1)
        : command.stream().limit(1).filter(program -> program.contains("/"));
  }

  private static boolean wasModifiedBetween(
      String directory, String name, Instant start, Instant end) {
    try {
      Instant modified = Files.getLastModifiedTime(Path.of(directory).resolve(name)).toInstant();
      return modified.isAfter(start) && modified.isBefore(end);
    } catch (IOException | InvalidPathException notOnThisMachine) {
      return false;
    }
  }
}
