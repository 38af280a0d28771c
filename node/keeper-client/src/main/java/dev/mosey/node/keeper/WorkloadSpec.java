package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.user.Account;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Specifies a workload for a keeper to run.
 *
 * @param command the program and its arguments; a program without a slash is looked up in the
 *     {@code PATH} of {@code environment}
 * @param account the account to run as, or null for the keeper's user
 * @param environment the complete environment; the keeper adds {@code MOSEY_FENCE}
 * @param directory the absolute working directory, or null for the daemon's
 * @param stdin the source of standard input
 * @param control true to open the control channel on descriptors 3 and 4
 * @param nice the nice value relative to the daemon, 0 to 19; also applied to the session's
 *     autogroup
 * @param limits the kernel resource limits
 * @param leaseBootMillis the initial lease deadline on {@link BootClock}; 0 means no lease
 * @param outputCreditBytes the initial credit shared by stdout and stderr, 0 to {@link
 *     #CREDIT_BYTES_MAX}
 * @param controlCreditBytes the initial credit for control output
 */
public record WorkloadSpec(
    List<String> command,
    Account account,
    Map<String, String> environment,
    Path directory,
    Input stdin,
    boolean control,
    int nice,
    Map<ResourceLimit, Long> limits,
    long leaseBootMillis,
    int outputCreditBytes,
    int controlCreditBytes) {

  /** The maximum outstanding credit. Larger grants are capped. */
  public static final int CREDIT_BYTES_MAX = 64 << 20;

  /** The variable that sets the umask, in octal. The default is the keeper's umask. */
  public static final String UMASK = "MOSEY_UMASK";

  /** The variable that names a file to which the workload writes its stdout directly. */
  public static final String STDOUT = "MOSEY_STDOUT";

  /** Like {@link #STDOUT}, for stderr. */
  public static final String STDERR = "MOSEY_STDERR";

  /** The variable that names the directory of the cgroup to join. */
  public static final String CGROUP = "MOSEY_CGROUP";

  /** Makes new files readable by everyone who can enter their directory. */
  private static final String UMASK_DEFAULT = "0022";

  /**
   * Returns the submitted environment, completed with the account's login variables.
   *
   * @param account null for the keeper's user, in which case nothing is added
   */
  public static Map<String, String> environmentOf(
      Account account, Map<String, String> jobEnvironment) {
    HashMap<String, String> environment = new HashMap<>(jobEnvironment);
    environment.keySet().removeAll(List.of(STDOUT, STDERR, CGROUP)); // Reserved for the daemon.
    if (account != null) {
      environment.put("USER", account.name());
      environment.put("LOGNAME", account.name());
      environment.putIfAbsent("HOME", account.home().toString());
      environment.putIfAbsent("SHELL", account.shell().isEmpty() ? "/bin/sh" : account.shell());
      environment.putIfAbsent(UMASK, UMASK_DEFAULT);
    }
    return environment;
  }

  /** The source of a workload's standard input. */
  public sealed interface Input {
    /** {@code /dev/null}. */
    record Nothing() implements Input {}

    /**
     * Input from a file.
     *
     * @param path the file; a relative path is resolved against the working directory
     */
    record FromFile(Path path) implements Input {}

    /** A pipe, written through {@link KeeperWorkload#write}. */
    record FromPipe() implements Input {}

    /**
     * A controlling terminal that also serves as stdout. Keystrokes are sent with {@link
     * KeeperWorkload#write}, and the terminal's output is delivered as stdout.
     *
     * @param rows the height, 0 (unknown) to 65535
     * @param columns the width, in the same range
     * @param separateStderr true if stderr is a separate pipe
     */
    record FromTerminal(int rows, int columns, boolean separateStderr) implements Input {
      public FromTerminal {
        if (rows >> 16 != 0 || columns >> 16 != 0) {
          throw new IllegalArgumentException(
              "invalid terminal size: " + columns + " columns by " + rows + " rows");
        }
      }
    }
  }

  /** Rejects specifications that no node could start. */
  public WorkloadSpec {
    command = List.copyOf(command);
    environment = Map.copyOf(environment);
    limits = Map.copyOf(limits);
    if (command.isEmpty()) {
      throw new IllegalArgumentException("the command is empty");
    }
    if (nice < 0 || nice > 19) {
      throw new IllegalArgumentException("invalid nice value " + nice + ": expected 0 to 19");
    }
    if (leaseBootMillis < 0) {
      throw new IllegalArgumentException("the lease deadline cannot be negative");
    }
    checkCredit("output", outputCreditBytes);
    checkCredit("control", controlCreditBytes);
    command.forEach(argument -> checkText("an argument", argument));
    environment.forEach((name, value) -> {
      checkText("the name of an environment variable", name);
      if (value.indexOf('\0') >= 0) {
        throw containsNul("the environment variable " + name);
      }
      if (name.isEmpty() || name.indexOf('=') >= 0) {
        throw new IllegalArgumentException("invalid environment variable name '" + name + "'");
      }
    });
    if (directory != null) {
      checkText("the working directory", directory.toString());
    }
    if (stdin instanceof Input.FromFile file) {
      checkText("the input file", file.path().toString());
    }
    limits.forEach((limit, value) -> {
      if (value < 0) {
        throw new IllegalArgumentException(
            "the resource limit " + limit + " is negative: " + value);
      }
    });
  }

  private static void checkCredit(String description, int bytes) {
    if (bytes < 0 || bytes > CREDIT_BYTES_MAX) {
      throw new IllegalArgumentException(
          "invalid "
              + description
              + " credit of "
              + bytes
              + " bytes: expected 0 to "
              + CREDIT_BYTES_MAX);
    }
  }

  private static void checkText(String description, String text) {
    if (text.indexOf('\0') >= 0) {
      throw containsNul(description);
    }
  }

  private static IllegalArgumentException containsNul(String description) {
    return new IllegalArgumentException(description + " contains a NUL byte");
  }

  /** Returns a builder for the command, with no input and 256 KiB of credit by default. */
  public static Builder of(List<String> command) {
    return new Builder(command);
  }

  /** Returns a builder for the command, with no input and 256 KiB of credit by default. */
  public static Builder of(String... command) {
    return new Builder(List.of(command));
  }

  /** Builds a {@link WorkloadSpec}. */
  public static final class Builder {
    private static final int CREDIT_BYTES_DEFAULT = 256 << 10;

    private final List<String> command;
    private Account account;
    private Map<String, String> environment = Map.of();
    private Path directory;
    private Input stdin = new Input.Nothing();
    private boolean control;
    private int nice;
    private final Map<ResourceLimit, Long> limits = new EnumMap<>(ResourceLimit.class);
    private long leaseBootMillis;
    private int outputCreditBytes = CREDIT_BYTES_DEFAULT;

    private Builder(List<String> command) {
      this.command = command;
    }

    /** Sets the account to run as; null means the keeper's user. */
    public Builder runAs(Account account) {
      this.account = account;
      return this;
    }

    /** Sets the complete environment. */
    public Builder environment(Map<String, String> environment) {
      this.environment = environment;
      return this;
    }

    public Builder directory(Path directory) {
      this.directory = directory;
      return this;
    }

    /** Redirects stdin from a file. */
    public Builder stdinFile(Path file) {
      this.stdin = new Input.FromFile(file);
      return this;
    }

    /** Makes stdin a pipe fed by {@link KeeperWorkload#write}. */
    public Builder stdinPipe() {
      this.stdin = new Input.FromPipe();
      return this;
    }

    /** Connects stdin, stdout and optionally stderr to a terminal of the given size. */
    public Builder terminal(int rows, int columns, boolean separateStderr) {
      this.stdin = new Input.FromTerminal(rows, columns, separateStderr);
      return this;
    }

    /** Opens the control channel on descriptors 3 and 4. */
    public Builder control() {
      this.control = true;
      return this;
    }

    /** Sets the nice value relative to the daemon, 0 to 19. */
    public Builder nice(int nice) {
      this.nice = nice;
      return this;
    }

    /** Sets both the soft and the hard value of a resource limit. */
    public Builder limit(ResourceLimit limit, long value) {
      limits.put(limit, value);
      return this;
    }

    /** Sets the initial lease deadline on {@link BootClock}; 0 means no lease. */
    public Builder leaseBootMillis(long leaseBootMillis) {
      this.leaseBootMillis = leaseBootMillis;
      return this;
    }

    /** Sets the initial credit shared by stdout and stderr. */
    public Builder outputCreditBytes(int bytes) {
      this.outputCreditBytes = bytes;
      return this;
    }

    /** Validates and returns the specification. */
    public WorkloadSpec build() {
      return new WorkloadSpec(
          command,
          account,
          environment,
          directory,
          stdin,
          control,
          nice,
          limits,
          leaseBootMillis,
          outputCreditBytes,
          CREDIT_BYTES_DEFAULT);
    }
  }
}
