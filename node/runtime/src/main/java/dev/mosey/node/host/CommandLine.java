package dev.mosey.node.host;

import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.user.Account;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.protocol.text.ProgressPattern;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Builds a task's command line and environment from its job specification. */
final class CommandLine {
  /** Used when the job's environment has no PATH. */
  static final String PATH_DEFAULT = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /** Linux reads no more than this many bytes of a shebang line. */
  private static final int FIRST_LINE_MAX = 255;

  private CommandLine() {}

  /**
   * Returns the command line that runs a script with its shebang interpreter, or {@code sh}. The
   * submitted content is linked or copied under the script's original name, so that {@code $0} and
   * error messages show that name.
   *
   * @param kept the stored script, readable by the job's user
   */
  static List<String> ofScript(WorkloadRequest order, Path kept) throws IOException {
    boolean travels = order.spec().move() == MoveMode.LIVE;
    Path folder = travels ? CriuCheckpointer.travels(order) : order.directory();
    Path script = folder.resolve("script").resolve(order.spec().command().getFirst());
    Files.createDirectories(script.getParent());
    Files.deleteIfExists(script);
    if (travels) {
      Files.copy(kept, script);
    } else {
      Files.createSymbolicLink(script, order.visible(kept.toAbsolutePath()));
    }
    List<String> line = new ArrayList<>(deaf(order.spec().slurm()));
    line.addAll(interpreter(kept));
    line.add(order.visible(script).toString());
    line.addAll(of(order).subList(1, order.spec().command().size()));
    return line;
  }

  /**
   * Returns a command prefix that makes the batch script ignore the Slurm warning signal, if that
   * signal is meant only for the steps started by srun.
   */
  private static List<String> deaf(SlurmSpec wish) {
    return wish == null || wish.signal() == null || Boolean.TRUE.equals(wish.batch())
        ? List.of()
        : List.of("/bin/sh", "-c", "trap '' " + wish.signal() + "; exec \"$0\" \"$@\"");
  }

  /** Parses the shebang line into a program and at most one argument, the rest of the line. */
  private static List<String> interpreter(Path script) throws IOException {
    String first;
    try (InputStream in = Files.newInputStream(script)) {
      String text = new String(in.readNBytes(FIRST_LINE_MAX), StandardCharsets.UTF_8);
      first = text.lines().findFirst().orElse("");
    }
    String named = first.startsWith("#!") ? first.substring(2).strip() : "";
    return named.isEmpty() ? List.of("/bin/sh") : List.of(named.split("\\s+", 2));
  }

  /** Returns the command, with {@code {}} replaced by the task's entry if it has one. */
  static List<String> of(WorkloadRequest order) {
    List<String> command = order.spec().command();
    String entry = order.entry();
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
  static Map<String, String> environment(
      WorkloadRequest order, String host, Path checkpoints, Account account) {
    Map<String, String> environment = WorkloadSpec.environmentOf(account, order.environment());
    environment.putIfAbsent("PATH", PATH_DEFAULT);
    environment.remove(ProgressPattern.VARIABLE); // Must not leak into nested submits.
    ProcessId id = order.id();
    environment.put("MOSEY_ID", id.toString());
    environment.put("MOSEY_JOB", id.jobId().toString());
    if (id.isElement()) {
      environment.put("MOSEY_TASK", Integer.toString(id.task()));
    }
    environment.put("MOSEY_HOME", id.home().toString());
    environment.put("MOSEY_HOST", host);
    environment.put("MOSEY_INCARNATION", Integer.toString(order.incarnation()));
    if (checkpoints != null) {
      environment.put("MOSEY_CHECKPOINT_DIR", order.visible(checkpoints).toString());
    }
    if (order.entry() != null) {
      environment.put("MOSEY_ENTRY", order.entry());
    }
    environment.putAll(DeviceVariables.of(order.devices()));
    if (order.spec().slurm() != null) {
      addSlurm(order, host, environment);
    }
    return environment;
  }

  private static String machine() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException unknown) {
      return "localhost";
    }
  }

  /** Adds the Slurm variables whose values only the host knows. */
  private static void addSlurm(
      WorkloadRequest order, String host, Map<String, String> environment) {
    ProcessId id = order.id();
    String number = Long.toString(JobNumber.of(id));
    environment.put("SLURM_JOB_ID", number);
    environment.put("SLURM_JOBID", number);
    if (id.isElement()) {
      environment.put("SLURM_ARRAY_JOB_ID", Long.toString(JobNumber.of(id.jobId().process(-1))));
      environment.put("SLURM_ARRAY_TASK_ID", Integer.toString(id.task()));
    }
    environment.put("SLURMD_NODENAME", host);
    // Distributed programs derive their rendezvous address from the node list, so use the hostname.
    environment.put("SLURM_JOB_NODELIST", machine());
    environment.put("SLURM_NODELIST", machine());
    if (order.incarnation() > 1) {
      environment.put("SLURM_RESTART_COUNT", Integer.toString(order.incarnation() - 1));
    }
    if (!deaf(order.spec().slurm()).isEmpty()) {
      environment.put("MOSEY_WARNED_BY", order.spec().slurm().signal().toString());
    }
    String stdout = order.spec().stdoutFile();
    String stderr = order.spec().stderrFile();
    if (stdout != null && (stderr == null || stderr.equals(stdout))) {
      environment.put(WorkloadSpec.STDERR, "/dev/stdout"); // Keeps the lines in order.
    }
  }
}
