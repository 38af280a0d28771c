package dev.mosey.node.host.workload;

import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.user.Account;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.ProgressPattern;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds a task's command line and environment from its job specification. */
public final class CommandLine {
  /** Linux reads no more than this many bytes of a shebang line. */
  private static final int SHEBANG_BYTES_MAX = 255;

  private CommandLine() {}

  /**
   * Returns the start of the command line that runs a script with its shebang interpreter, or
   * {@code sh}. The submitted content is linked or copied under the script's original name, so that
   * {@code $0} and error messages show that name.
   *
   * @param storedScript the stored script, readable by the job's user
   */
  public static List<String> ofScript(WorkloadRequest request, Path storedScript)
      throws IOException {
    boolean isLive = request.spec().move() == MoveMode.LIVE;
    Path directory = isLive ? request.privateDirectory() : request.directory();
    Path script = directory.resolve("script").resolve(request.spec().command().getFirst());
    Files.createDirectories(script.getParent());
    Files.deleteIfExists(script);
    if (isLive) {
      Files.copy(storedScript, script);
    } else {
      Files.createSymbolicLink(script, request.visiblePath(storedScript.toAbsolutePath()));
    }
    List<String> command = new ArrayList<>(interpreter(storedScript));
    command.add(request.visiblePath(script).toString());

    return command;
  }

  /** Parses the shebang line into a program and at most one argument, the rest of the line. */
  private static List<String> interpreter(Path script) throws IOException {
    String firstLine;
    try (InputStream in = Files.newInputStream(script)) {
      String text = new String(in.readNBytes(SHEBANG_BYTES_MAX), StandardCharsets.UTF_8);
      firstLine = text.lines().findFirst().orElse("");
    }
    String shebang = firstLine.startsWith("#!") ? firstLine.substring(2).strip() : "";
    return shebang.isEmpty() ? List.of("/bin/sh") : List.of(shebang.split("\\s+", 2));
  }

  /** Returns the command, with {@code {}} replaced by the task's entry if it has one. */
  public static List<String> of(WorkloadRequest request) {
    if (request.spec().options().isSpread()) {
      return List.of(Keepers.slotProgram().toString(), "slot");
    }
    List<String> command = request.spec().command();
    String entry = request.entry();
    if (entry == null) {
      return command;
    }
    return new CommandTemplate(command).with(entry);
  }

  /**
   * Returns the submitted environment plus the variables that Mosey sets.
   *
   * @param account the account to run as, or null for the daemon's user
   */
  public static Map<String, String> environment(
      WorkloadRequest request, String host, Path checkpointDirectory, Account account) {
    Map<String, String> environment =
        TaskEnvironment.of(request.spec(), request.environment(), account);
    environment.remove(ProgressPattern.VARIABLE); // Must not leak into nested submits.
    ProcessId id = request.id();

    environment.put("MOSEY_JOB", id.jobId().toString());

    environment.put("MOSEY_HOME", id.home().toString());
    environment.put("MOSEY_HOST", host);
    if (request.spec().options().has(OptionKey.COPY_VIEW)) {
      environment.put("MOSEY_COPY", id.jobId().toString());
      // bash looks at this directory when it starts, which would be reported as a missing path.
      environment.remove("OLDPWD");
    } else if (request.spec().attached() == null || request.spec().attached().beside() == null) {
      environment.remove("MOSEY_COPY");
    }
    environment.computeIfPresent(
        JobSoftware.HOST_KEYS_VARIABLE, (_, keys) -> request.visiblePath(Path.of(keys)).toString());
    environment.put(
        "MOSEY_CORES", Long.toString((long) Math.ceil(request.spec().resources().cores())));
    if (request.spec().options().isSpread()) {
      environment.put(
          "MOSEY_SPREAD_MEMORY_MB", Long.toString((long) request.spec().resources().memoryMb()));
    }
    environment.putAll(taskVariables(request));
    if (checkpointDirectory != null) {
      environment.put("MOSEY_CHECKPOINT_DIR", request.visiblePath(checkpointDirectory).toString());
    }

    DeviceVariables.addTo(environment, request.devices());
    if (request.spec().slurm() != null) {
      addSlurmVariables(request, host, environment);
    }
    return environment;
  }

  /** Returns the variables in which the attempts of an array's tasks differ on one host. */
  public static Map<String, String> taskVariables(WorkloadRequest request) {
    Map<String, String> variables = new HashMap<>();
    variables.put("MOSEY_ID", request.id().toString());
    variables.put("MOSEY_INCARNATION", Integer.toString(request.earlierRuns() + 1));
    if (request.id().isElement()) {
      variables.put("MOSEY_TASK", Integer.toString(request.id().task()));
    }
    if (request.entry() != null) {
      variables.put("MOSEY_ENTRY", request.entry());
    }
    if (request.spec().slurm() != null) {
      SlurmVariables.addTaskVariables(variables, request);
    }
    return variables;
  }

  /** Adds the Slurm variables whose values only the host knows. */
  private static void addSlurmVariables(
      WorkloadRequest request, String host, Map<String, String> environment) {
    SlurmVariables.addTo(environment, request, host);
    String stdout = request.spec().stdoutFile();
    String stderr = request.spec().stderrFile();
    if (stdout != null && (stderr == null || stderr.equals(stdout))) {
      environment.put(WorkloadSpec.STDERR, "/dev/stdout"); // Keeps the lines in order.
    }
  }
}
