package dev.mosey.node.software;

import dev.mosey.policy.script.JobScan;
import dev.mosey.policy.script.JobScan.Program;
import dev.mosey.policy.script.ShellCommand;
import dev.mosey.policy.script.ShellScript;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Follows a job's command through wrappers, interpreters and the user's scripts. Runs as the job's
 * user; blocks.
 */
public final class JobScanner {
  /** The most text that is read of all scripts together. */
  public static final int BYTES_MAX = 1 << 20;

  private static final int DEPTH_MAX = 40;
  private static final int WRAPPER_WORDS_MAX = 40;
  private static final int SHEBANG_BYTES_MAX = 255;

  private static final Set<String> SHELLS = Set.of("sh", "bash", "dash");

  /** These have builtins and syntax that the parser does not know. */
  private static final Set<String> OTHER_SHELLS =
      Set.of("ash", "ksh", "mksh", "zsh", "csh", "tcsh", "fish");

  private static final Set<String> WRAPPERS =
      Set.of(
          ("command env eval exec flock ionice mpiexec mpirun nice nohup numactl setsid srun stdbuf"
                  + " taskset time timeout xargs")
              .split(" "));

  /** These commands create no program. The empty name stands for assignments. */
  private static final Set<String> CREATE_NO_PROGRAM =
      Set.of(
          "", "cd", "date", "echo", "exit", "export", "hostname", "mkdir", "printf", "pwd", "set");

  private static final Pattern NOT_A_NAME = Pattern.compile("-|\\w+=|\\d[\\d.,:-]*[smhdKMGT]?$");

  /** The word after such a word of a wrapper may be a value instead of the command. */
  private static final Pattern TAKES_VALUE = Pattern.compile("--?[a-zA-Z][a-zA-Z-]*|flock|taskset");

  /**
   * The code in which a command was found.
   *
   * @param isOwn false inside an installed script, such as a conda environment's {@code R}
   */
  private record Context(boolean isCertain, boolean isOwn, int depth) {
    Context inner() {
      return new Context(isCertain, isOwn, depth + 1);
    }

    Context certainIf(boolean condition) {
      return new Context(isCertain && condition, isOwn, depth);
    }

    Context ownIf(boolean condition) {
      return new Context(isCertain, isOwn && condition, depth);
    }
  }

  private final CommandLookup lookup;
  private final Map<String, String> environment;

  private final Set<Program> programs = new LinkedHashSet<>();
  private final Set<String> missing = new LinkedHashSet<>();
  private final Set<String> optionalNames = new HashSet<>();
  private final List<ShellCommand> commands = new ArrayList<>();
  private final List<ShellCommand> ownCommands = new ArrayList<>();
  private final List<String> words = new ArrayList<>();
  private final List<String> ownWords = new ArrayList<>();
  private final List<String> hereDocuments = new ArrayList<>();
  private final Set<String> shellFiles = new HashSet<>();
  private int bytesLeft = BYTES_MAX;
  private boolean isComplete = true;

  /** False once the job may have changed its {@code PATH}, or defined commands elsewhere. */
  private boolean knowsNames = true;

  /** False once the job may have created programs, or changed to an unknown directory. */
  private boolean knowsPaths = true;

  private JobScanner(Path cwd, Map<String, String> environment) {
    this.lookup = new CommandLookup(cwd, environment);
    this.environment = environment;
  }

  /**
   * Scans a job.
   *
   * @param script the start of the job's script, or null if the command is a program
   */
  public static JobScan scan(
      List<String> command, @Nullable String script, Path cwd, Map<String, String> environment) {
    JobScanner scanner = new JobScanner(cwd, environment);
    Context context = new Context(/* isCertain= */ true, /* isOwn= */ true, /* depth= */ 0);
    scanner.addWords(command, context);
    scanner.ownCommands.add(new ShellCommand(List.of(), command));
    if (script == null) {
      scanner.addCommand(command, context);
    } else if (!scanner.addScript(script, context)) {
      scanner.addWords(
          script.lines().filter(line -> !line.strip().startsWith("#")).toList(), context);
    }
    scanner.missing.removeAll(scanner.optionalNames);
    return new JobScan(
        List.copyOf(scanner.programs),
        List.copyOf(scanner.missing),
        scanner.commands,
        scanner.ownCommands,
        scanner.words,
        scanner.ownWords,
        scanner.hereDocuments,
        scanner.isComplete && !scanner.lookup.isExhausted());
  }

  private void addWords(List<String> added, Context context) {
    words.addAll(added);
    if (context.isOwn()) {
      ownWords.addAll(added);
    }
  }

  private void addCommand(List<String> line, Context context) {
    if (line.isEmpty() || !ShellCommand.isLiteral(line.getFirst()) || isTooDeep(context)) {
      return;
    }
    ShellCommand command = new ShellCommand(List.of(), line);
    commands.add(command);
    String name = line.getFirst();
    boolean isPath = name.contains("/");
    Optional<Path> file = find(name);
    if (file.isPresent()) {
      addFile(
          file.get(),
          context
              .certainIf(!isPath || lookup.isCertain(name))
              .ownIf(isPath && !name.contains("bin/")));
    } else {
      addMissing(name, isPath ? knowsPaths : knowsNames, context);
    }
    if (WRAPPERS.contains(command.name())) {
      knowsNames &= !command.mayProvideCommands();
      knowsPaths &= line.stream().noneMatch(word -> word.matches("-[CD].*|--?(chdir|wdir|wd).*"));
      addWrapped(line, context);
    } else if (isShell(command.name())) {
      addShellArguments(command, context);
    }
  }

  private void addMissing(String name, boolean isKnown, Context context) {
    if (isKnown && isComplete && context.isCertain() && context.isOwn()) {
      missing.add(name);
    }
  }

  private boolean isTooDeep(Context context) {
    isComplete &= context.depth() < DEPTH_MAX;
    return context.depth() >= DEPTH_MAX;
  }

  /**
   * Adds the command behind a wrapper. It is certain only if no other word could be the command.
   */
  private void addWrapped(List<String> line, Context context) {
    List<Integer> candidates = new ArrayList<>();
    boolean isAmbiguous = false;
    for (int i = 1; i < Math.min(line.size(), WRAPPER_WORDS_MAX); i++) {
      String word = line.get(i);
      boolean mayBeValue = TAKES_VALUE.matcher(line.get(i - 1)).matches();
      if (NOT_A_NAME.matcher(word).lookingAt() || !ShellCommand.isLiteral(word)) {
        isAmbiguous |= !NOT_A_NAME.matcher(word).lookingAt();
        continue;
      }
      isAmbiguous |= mayBeValue;
      if (find(word).isPresent() || !isAmbiguous) {
        candidates.add(i);
        if (!mayBeValue) {
          break;
        }
      }
    }
    for (int start : candidates) {
      boolean isLast = start == candidates.getLast();
      addCommand(
          line.subList(start, isLast ? line.size() : start + 1),
          context.inner().certainIf(candidates.size() == 1 && isOnlyOperand(line, start)));
    }
  }

  /** False if a word that cannot be looked up, such as a variable, may be the command instead. */
  private static boolean isOnlyOperand(List<String> line, int index) {
    IntPredicate isOperand =
        i ->
            !NOT_A_NAME.matcher(line.get(i)).lookingAt()
                && !TAKES_VALUE.matcher(line.get(i - 1)).matches();
    return IntStream.range(1, index).noneMatch(isOperand)
        && (isOperand.test(index) || IntStream.range(index + 1, line.size()).noneMatch(isOperand));
  }

  private static boolean isShell(String name) {
    return SHELLS.contains(name) || OTHER_SHELLS.contains(name);
  }

  private void addShellArguments(ShellCommand shell, Context context) {
    List<String> line = shell.words();
    int operand = 1;
    while (operand < line.size() && line.get(operand).startsWith("-")) {
      operand += line.get(operand).matches("-[a-z]*[oO]") ? 2 : 1;
    }
    List<String> options = line.subList(1, Math.min(operand, line.size()));
    // Start-up files can change PATH.
    knowsNames &=
        SHELLS.contains(shell.name())
            && !environment.containsKey("BASH_ENV")
            && options.stream()
                .noneMatch(option ->
                    option.equals("--login") || hasFlag(option, 'l') || hasFlag(option, 'i'));
    if (operand >= line.size()) {
      return;
    }
    String word = line.get(operand);
    if (options.stream().anyMatch(option -> hasFlag(option, 'c'))) {
      if (context.depth() == 0) {
        words.remove(word);
        ownWords.remove(word);
      }
      addShellCode(word, context);
    } else if (ShellCommand.isLiteral(word) && shellFiles.add(word)) {
      lookup
          .script(word)
          .ifPresentOrElse(
              file ->
                  addShellCode(
                      readStart(file, bytesLeft), context.certainIf(lookup.isCertain(word))),
              () ->
                  addMissing(
                      word.contains("/") ? word : "./" + word,
                      knowsPaths && options.isEmpty() && find(word).isEmpty() && isNamedOnce(word),
                      context));
    }
  }

  /** False if a redirection may write the file. A shell also runs files that are not executable. */
  private boolean isNamedOnce(String path) {
    String name = path.substring(path.lastIndexOf('/') + 1);
    return words.stream().filter(word -> word.equals(name) || word.endsWith("/" + name)).count()
        < 2;
  }

  private static boolean hasFlag(String option, char letter) {
    return option.matches("-[a-zA-Z]+") && option.indexOf(letter) > 0;
  }

  /** Returns false if the script is not shell code. */
  private boolean addScript(String text, Context context) {
    boolean isShellCode = !text.startsWith("#!") || addInterpreter(text, context);
    if (isShellCode) {
      addShellCode(text, context);
    }
    return isShellCode;
  }

  /** Returns true if the interpreter is a shell. */
  private boolean addInterpreter(String text, Context context) {
    List<String> line =
        Stream.of(text.lines().findFirst().orElseThrow().substring(2).strip().split("\\s+"))
            .dropWhile(word -> word.endsWith("/env") || word.startsWith("-") || word.contains("="))
            .toList();
    addCommand(line, context.inner());
    return isShell(new ShellCommand(List.of(), line).name());
  }

  private void addShellCode(String code, Context context) {
    int bytes = code.getBytes(StandardCharsets.UTF_8).length;
    isComplete &= bytes < bytesLeft;
    ShellScript script = ShellScript.parse(code.substring(0, Math.min(code.length(), bytesLeft)));
    bytesLeft = Math.max(0, bytesLeft - bytes);
    addWords(script.words(), context);
    hereDocuments.addAll(script.hereDocuments());
    optionalNames.addAll(script.functions());
    boolean knewNames = knowsNames;
    // A function runs later than it is defined.
    knowsPaths &= script.functions().isEmpty();
    knowsNames &=
        script.functions().isEmpty()
            || script.commands().stream().noneMatch(ShellCommand::mayProvideCommands);
    for (int i = 0; i < script.commands().size(); i++) {
      ShellCommand written = script.commands().get(i);
      if (context.isOwn()) {
        ownCommands.add(written);
      }
      ShellCommand command =
          new ShellCommand(
              written.assignments(), written.words().stream().map(lookup::expand).toList());
      Context inner = context.inner().certainIf(i < script.certainCount());
      // A program such as conda must itself be found before it can provide others.
      boolean isPlainProgram = !command.isBuiltin() && command.assignments().isEmpty();
      knowsNames &= isPlainProgram || !command.mayProvideCommands();
      if (command.isLookup()) {
        optionalNames.addAll(command.words());
      } else if (List.of("cd", "pushd").contains(command.name())) {
        knowsPaths &= lookup.changeDirectory(command.words().getLast());
      } else if (List.of(".", "source").contains(command.name()) && command.words().size() > 1) {
        addSourcedFile(command.words().get(1), inner);
      } else if (!command.isBuiltin()) {
        String name = command.words().getFirst();
        if (environment.containsKey("BASH_FUNC_" + name + "%%")) {
          knowsNames = false;
        } else if (!script.functions().contains(name)) {
          addCommand(command.words(), inner);
        }
      } else if (WRAPPERS.contains(command.name())
          && !new ShellCommand(List.of(), command.words().subList(1, command.words().size()))
              .isBuiltin()) {
        addWrapped(command.words(), inner);
      }
      knowsNames &= !command.mayProvideCommands();
      knowsPaths &= CREATE_NO_PROGRAM.contains(command.name());
    }
    knowsNames = knewNames;
  }

  /**
   * Only tests that the file exists. The shell searches {@code PATH} for a name without a slash.
   */
  private void addSourcedFile(String path, Context context) {
    if (knowsPaths && path.contains("/") && ShellCommand.isLiteral(path) && !lookup.exists(path)) {
      addMissing(path, isNamedOnce(path), context);
    }
  }

  private Optional<Path> find(String name) {
    Optional<Path> file = lookup.program(name);
    isComplete &= !lookup.isExhausted();
    return file;
  }

  private void addFile(Path file, Context context) {
    Program program = new Program(file.normalize().toString(), context.isCertain());
    if (isTooDeep(context) || !programs.add(program)) {
      return;
    }
    if (!program.isInstalled() && Files.isSymbolicLink(file)) {
      try {
        // The python of a venv is such a link.
        addFile(file.resolveSibling(Files.readSymbolicLink(file)), context.inner());
      } catch (IOException removedMeanwhile) {
        // The job reports the error when it starts.
      }
      return;
    }
    String start = readStart(file, SHEBANG_BYTES_MAX);
    // The machine's scripts name many programs that they rarely run.
    if (start.startsWith("#!") && addInterpreter(start, context) && !program.isInstalled()) {
      addShellCode(readStart(file, bytesLeft), context);
    }
  }

  /** Returns "" for a file that cannot be read, which the job itself reports. */
  private String readStart(Path file, int bytes) {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(bytes), StandardCharsets.UTF_8);
    } catch (IOException unreadable) {
      return "";
    }
  }
}
