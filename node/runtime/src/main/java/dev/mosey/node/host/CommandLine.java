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

/** Makes of a job's specification the command line and the environment of one of its tasks. */
final class CommandLine {
  /** Where programs are looked for when the environment does not say. */
  static final String PATH_DEFAULT = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /** Linux reads no more of it. */
  private static final int FIRST_LINE_MAX = 255;

  private CommandLine() {}

  /**
   * The command line of a script: what its first line names, else {@code sh}, as the kernel would
   * do it. The script is a link of its own name to what was kept at submit, so that it and its
   * messages are called as their writer knows them.
   *
   * @param kept where its content lies, for its user to read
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

  /** What warns only what srun starts must not end the script that waits for it. */
  private static List<String> deaf(SlurmSpec wish) {
    return wish == null || wish.signal() == null || Boolean.TRUE.equals(wish.batch())
        ? List.of()
        : List.of("/bin/sh", "-c", "trap '' " + wish.signal() + "; exec \"$0\" \"$@\"");
  }

  /** A program and at most one argument: all that stands behind it. */
  private static List<String> interpreter(Path script) throws IOException {
    String first;
    try (InputStream in = Files.newInputStream(script)) {
      String text = new String(in.readNBytes(FIRST_LINE_MAX), StandardCharsets.UTF_8);
      first = text.lines().findFirst().orElse("");
    }
    String named = first.startsWith("#!") ? first.substring(2).strip() : "";
    return named.isEmpty() ? List.of("/bin/sh") : List.of(named.split("\\s+", 2));
  }

  /** The command; {@code {}} in it has become the entry, if there is one. */
  static List<String> of(WorkloadRequest order) {
    List<String> command = order.spec().command();
    String entry = order.entry();
    if (entry == null) {
      return command;
    }
    return new CommandTemplate(command).with(entry);
  }

  /**
   * What the user gave along, and what Mosey says.
   *
   * @param account as whom it runs, or null as whoever runs the daemon
   */
  static Map<String, String> environment(
      WorkloadRequest order, String host, Path checkpoints, Account account) {
    Map<String, String> environment = WorkloadSpec.environmentOf(account, order.environment());
    environment.putIfAbsent("PATH", PATH_DEFAULT);
    environment.remove(
        ProgressPattern.VARIABLE); // it is of this job, and of none that this submits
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

  /** What only its host can say of it to a program that was written for Slurm. */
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
    // Programs make of it the address at which their parts find each other.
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
      environment.put(WorkloadSpec.STDERR, "/dev/stdout"); // one file: each line in its place
    }
  }
}
