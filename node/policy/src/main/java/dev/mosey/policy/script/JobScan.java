package dev.mosey.policy.script;

import dev.mosey.policy.files.ExportRules;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The result of the one scan of a job's command and scripts, which all steps of admission share.
 *
 * @param programs the programs and interpreters that exist, in order
 * @param missing the commands that the job would not find, or could not execute
 * @param commands the commands, including those behind wrappers such as {@code timeout}
 * @param ownCommands the command line and the commands of the user's shell code as written,
 *     including builtins and assignments
 * @param words the words of the command line and of shell code
 * @param ownWords the same without installed scripts, which name many paths that they rarely use
 * @param hereDocuments the lines of here-documents
 * @param isComplete false if the scan reached a limit
 */
public record JobScan(
    List<Program> programs,
    List<String> missing,
    List<ShellCommand> commands,
    List<ShellCommand> ownCommands,
    List<String> words,
    List<String> ownWords,
    List<String> hereDocuments,
    boolean isComplete) {
  /**
   * A file that the job executes.
   *
   * @param isCertain false if the word may not be a command. Such a match only warns.
   */
  public record Program(String path, boolean isCertain) {
    private static final List<String> SOFTWARE_TREES =
        List.of("/bin", "/sbin", "/usr", "/opt", "/snap", "/var/lib/snapd", "/var/lib/flatpak");

    /** True if the file is part of the machine's software. */
    public boolean isInstalled() {
      return ExportRules.isWithinAny(path, SOFTWARE_TREES);
    }
  }

  /** The result if the scan failed or timed out. */
  public static final JobScan UNKNOWN =
      new JobScan(
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          /* isComplete= */ false);

  private static final String THREADS = "OMP_NUM_THREADS";
  private static final Pattern LAUNCHER =
      Pattern.compile(
          "\\b(mpirun|mpiexec|orterun|prterun|torchrun|horovodrun|deepspeed|accelerate launch"
              + "|torch[.]distributed[.](run|launch))\\b");

  /** True if the job may use a launcher that starts several ranks itself, such as mpirun. */
  public boolean mayStartRanks() {
    return equals(UNKNOWN) || LAUNCHER.matcher(String.join(" ", words)).find();
  }

  /** True if the job runs steps, and may itself set their thread count to this value. */
  public boolean maySetThreadsOfSteps(int count) {
    return words.stream().anyMatch(word -> word.contains("srun"))
        && words.stream()
            .filter(word -> word.startsWith(THREADS + "="))
            .map(word -> word.substring(THREADS.length() + 1))
            .anyMatch(value ->
                value.matches("\\d+")
                    ? value.equals(Integer.toString(count))
                    : !value.contains(THREADS));
  }

  /** Returns the name of the first command that logs in with ssh. */
  public Optional<String> sshCommand() {
    return commands.stream().filter(ShellCommand::usesSsh).map(ShellCommand::name).findFirst();
  }
}
