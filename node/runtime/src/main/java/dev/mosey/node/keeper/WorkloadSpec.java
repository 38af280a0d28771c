package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;
import dev.mosey.node.user.Account;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What a keeper is to run.
 *
 * @param command program and arguments; a program without a slash is looked for in the {@code PATH}
 *     of {@code environment}
 * @param as as which user it runs; null as whoever runs the keeper
 * @param environment the whole environment; the keeper adds {@code MOSEY_FENCE}
 * @param directory working directory, absolute, or null for the daemon's
 * @param stdin where standard input comes from
 * @param control whether descriptors 3 and 4 are the control channel
 * @param nice how much lower than the daemon's its priority is, 0 to 19; it is applied to the
 *     session's autogroup as well
 * @param limits limits of the kernel
 * @param leaseBootMillis when it must have ended unless the lease is extended, on {@link BootClock}
 *     in milliseconds; 0 if it needs no lease
 * @param outputCreditBytes how much output may come before more is granted: stdout and stderr
 *     together, 0 to {@link #CREDIT_BYTES_MAX}
 * @param controlCreditBytes the same for control output
 */
public record WorkloadSpec(
    List<String> command,
    Account as,
    Map<String, String> environment,
    Path directory,
    Input stdin,
    boolean control,
    int nice,
    Map<ResourceLimit, Long> limits,
    long leaseBootMillis,
    int outputCreditBytes,
    int controlCreditBytes) {

  /** More credit than this is never outstanding; further grants are cut to it. */
  public static final int CREDIT_BYTES_MAX = 64 << 20;

  /**
   * The variable that says, in octal digits, with which umask it runs; without it, the keeper's.
   */
  public static final String UMASK = "MOSEY_UMASK";

  /**
   * The variable that is its soft limits, like {@code stack=8388608 core=0}. Above the keeper's
   * hard ones none goes.
   */
  public static final String LIMITS = "MOSEY_LIMITS";

  /** The variable that names a file to which it is to write its standard output itself. */
  public static final String STDOUT = "MOSEY_STDOUT";

  /** The same for standard error. A keeper may know none of the two: then both are told. */
  public static final String STDERR = "MOSEY_STDERR";

  /** The variable that names the directory of the control group that it is to run in. */
  public static final String CGROUP = "MOSEY_CGROUP";

  /** Where new files may be read by all who may enter their directory. */
  private static final String UMASK_USUAL = "0022";

  /**
   * What a program of this user is told: what was given along, and what a login would say where
   * that says nothing.
   *
   * @param account null for whoever runs the keeper, which adds nothing
   */
  public static Map<String, String> environmentOf(Account account, Map<String, String> given) {
    HashMap<String, String> environment = new HashMap<>(given);
    environment.keySet().removeAll(List.of(STDOUT, STDERR, CGROUP)); // the daemon's to say
    if (account != null) {
      environment.put("USER", account.name());
      environment.put("LOGNAME", account.name());
      environment.putIfAbsent("HOME", account.home().toString());
      environment.putIfAbsent("SHELL", account.shell().isEmpty() ? "/bin/sh" : account.shell());
      environment.putIfAbsent(UMASK, UMASK_USUAL);
    }
    return environment;
  }

  /** Where a body's standard input comes from. */
  public sealed interface Input {
    /** {@code /dev/null}. */
    record Nothing() implements Input {}

    /**
     * A file that the body reads.
     *
     * @param path its path; a relative one is seen from the body's directory
     */
    record FromFile(Path path) implements Input {}

    /** A pipe, written through {@link KeeperWorkload#write}. */
    record FromPipe() implements Input {}

    /**
     * A terminal, which is standard output and its controlling terminal as well: what is typed goes
     * through {@link KeeperWorkload#write}, and what it shows comes as standard output.
     *
     * @param rows its height, 0 (unknown) to 65535
     * @param columns its width, the same
     * @param stderrApart whether standard error is a pipe all the same
     */
    record FromTerminal(int rows, int columns, boolean stderrApart) implements Input {
      public FromTerminal {
        if (rows >> 16 != 0 || columns >> 16 != 0) {
          throw new IllegalArgumentException(
              "invalid terminal size: " + columns + " columns by " + rows + " rows");
        }
      }
    }
  }

  /** Checks every bound; what is refused here could be started nowhere. */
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
    environment.forEach(
        (name, value) -> {
          checkText("the name of an environment variable", name);
          checkText("the environment variable " + name, value);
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
    limits.forEach(
        (limit, value) -> {
          if (value < 0) {
            throw new IllegalArgumentException(
                "the resource limit " + limit + " is negative: " + value);
          }
        });
  }

  private static void checkCredit(String what, int bytes) {
    if (bytes < 0 || bytes > CREDIT_BYTES_MAX) {
      throw new IllegalArgumentException(
          "invalid " + what + " credit of " + bytes + " bytes: expected 0 to " + CREDIT_BYTES_MAX);
    }
  }

  private static void checkText(String what, String text) {
    if (text.indexOf('\0') >= 0) {
      throw new IllegalArgumentException(what + " contains a NUL byte");
    }
  }

  /** Starts a specification of this command with the defaults: no input, 256 KiB of credit. */
  public static Builder of(List<String> command) {
    return new Builder(command);
  }

  /** Starts a specification of this command with the defaults: no input, 256 KiB of credit. */
  public static Builder of(String... command) {
    return new Builder(List.of(command));
  }

  /** Collects the parts of a {@link WorkloadSpec}; each method sets the part of its name. */
  public static final class Builder {
    private static final int CREDIT_BYTES_DEFAULT = 256 << 10;

    private final List<String> command;
    private Account as;
    private Map<String, String> environment = Map.of();
    private Path directory;
    private Input stdin = new Input.Nothing();
    private boolean control;
    private int nice;
    private final Map<ResourceLimit, Long> limits = new EnumMap<>(ResourceLimit.class);
    private long leaseBootMillis;
    private int outputCreditBytes = CREDIT_BYTES_DEFAULT;
    private int controlCreditBytes = CREDIT_BYTES_DEFAULT;

    private Builder(List<String> command) {
      this.command = command;
    }

    /** As which user; null as whoever runs the keeper. */
    public Builder as(Account account) {
      this.as = account;
      return this;
    }

    /** The whole environment. */
    public Builder environment(Map<String, String> environment) {
      this.environment = environment;
      return this;
    }

    public Builder directory(Path directory) {
      this.directory = directory;
      return this;
    }

    /** Standard input from this file. */
    public Builder stdinFile(Path file) {
      this.stdin = new Input.FromFile(file);
      return this;
    }

    /** Standard input through {@link KeeperWorkload#write}. */
    public Builder stdinPipe() {
      this.stdin = new Input.FromPipe();
      return this;
    }

    /** Standard input, output and, unless it is to be apart, error are a terminal of this size. */
    public Builder terminal(int rows, int columns, boolean stderrApart) {
      this.stdin = new Input.FromTerminal(rows, columns, stderrApart);
      return this;
    }

    /** With the control channel on descriptors 3 and 4. */
    public Builder control() {
      this.control = true;
      return this;
    }

    /** How much lower its priority is, 0 to 19. */
    public Builder nice(int nice) {
      this.nice = nice;
      return this;
    }

    /** One limit of the kernel; soft and hard limit alike. */
    public Builder limit(ResourceLimit limit, long value) {
      limits.put(limit, value);
      return this;
    }

    /** The first lease, on {@link BootClock} in milliseconds; 0 for none. */
    public Builder leaseBootMillis(long leaseBootMillis) {
      this.leaseBootMillis = leaseBootMillis;
      return this;
    }

    /** Bytes of stdout and stderr before more is granted. */
    public Builder outputCreditBytes(int bytes) {
      this.outputCreditBytes = bytes;
      return this;
    }

    /** Bytes of control output before more is granted. */
    public Builder controlCreditBytes(int bytes) {
      this.controlCreditBytes = bytes;
      return this;
    }

    /** The specification, checked. */
    public WorkloadSpec build() {
      return new WorkloadSpec(
          command,
          as,
          environment,
          directory,
          stdin,
          control,
          nice,
          limits,
          leaseBootMillis,
          outputCreditBytes,
          controlCreditBytes);
    }
  }
}
