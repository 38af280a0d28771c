package dev.mosey.node.host.live;

import dev.mosey.linux.Flags;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.LiveTools;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Launcher;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.script.SearchPath;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The result of the test migration with which {@code mosd-live} checks whether live migration works
 * on this machine.
 *
 * @param failure why live migration is unavailable, or null if it works
 * @param fix a command with which an administrator can fix the problem, or null if none is known
 * @param criuVersion the CRIU version, or null if the test failed
 * @param xsaveBytes the size of the CPU's register save area, or 0 if the test failed
 * @param newerSets see {@link MachineCompatibility#newerSets}
 * @param receivesMemory true if this CRIU can be the target of a direct migration
 */
public record LiveProbe(
    String failure,
    String fix,
    String criuVersion,
    int xsaveBytes,
    int newerSets,
    boolean receivesMemory) {
  private static final Logger LOG = LoggerFactory.getLogger(LiveProbe.class);
  private static final Duration FIRST_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(10));
  private static final int ATTEMPTS_MAX = 3;

  /**
   * The test starts, saves and restores a program, migrates it directly, and asks for CRIU's
   * version.
   */
  private static final int STEPS = 7;

  private static final LiveProbe TIMED_OUT =
      failed("the test migration timed out repeatedly", "wait until the machine is less busy");

  /** The unprivileged account that exists on every Linux system. */
  private static final Account NOBODY =
      new Account("nobody", 65_534, 65_534, List.of(), Path.of("/"), "");

  private static final Map<LiveTools, LiveProbe> CACHE = new ConcurrentHashMap<>();

  private static LiveProbe failed(String failure) {
    return failed(failure, /* fix= */ null);
  }

  private static LiveProbe failed(String failure, String fix) {
    return new LiveProbe(
        failure,
        fix,
        /* criuVersion= */ null,
        /* xsaveBytes= */ 0,
        /* newerSets= */ 0,
        /* receivesMemory= */ false);
  }

  /** Returns the properties that determine which images this machine can restore. */
  public MachineCompatibility compatibility() {
    return CompatibilityProbe.localMachine()
        .withCriu(criuVersion)
        .withXsaveBytes(xsaveBytes)
        .withNewerSets(newerSets)
        .withImageVersion(MachineCompatibility.IMAGE_VERSION);
  }

  /** Returns true if live migration works on this machine. */
  public boolean isSupported() {
    return failure == null;
  }

  /** Runs the test on first use and caches the result. */
  public static LiveProbe of(LiveTools tools) {
    return CACHE.computeIfAbsent(tools, _ -> runUntilAnswered(tools, FIRST_TIMEOUT));
  }

  /**
   * A timeout says nothing about the machine's abilities, so the test gets twice the time again.
   */
  static LiveProbe runUntilAnswered(LiveTools tools, Duration firstTimeout) {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      LiveProbe result = runTest(tools, firstTimeout.multipliedBy(1L << attempt));
      if (!result.equals(TIMED_OUT)) {
        return result;
      }
      LOG.warn("event=live-probe-timeout attempt={} of={}", attempt + 1, ATTEMPTS_MAX);
    }
    return TIMED_OUT;
  }

  private static LiveProbe runTest(LiveTools tools, Duration stepTimeout) {
    if (tools.isDisabled()) {
      return failed("live migration is disabled by mosd.processes.live.criu");
    }
    if (!tools.launcher().toFile().canExecute()) {
      return failed(
          Flags.IS_ARM
              ? "live migration needs an x86-64 CPU"
              : "this installation was built without mosd-live");
    }
    List<String> command = new ArrayList<>(tools.command(UnaryOperator.identity()));
    command.addAll(List.of("-p", "-w", Long.toString(stepTimeout.toMillis())));
    try {
      Launcher launcher =
          tools.isMultiUser()
              ? Launcher.isolated(command).as(NOBODY).with(Map.of("PATH", SearchPath.DEFAULT))
              : Launcher.inheriting(command);
      Launcher.Result result = launcher.run(stepTimeout.multipliedBy(STEPS));
      return result.hasTimedOut() ? TIMED_OUT : parse(result.text());
    } catch (IOException e) {
      return failed("cannot run the test migration: " + ErrorMessages.of(e));
    }
  }

  static LiveProbe parse(String output) {
    String[] parts = output.strip().split("\t", 3);
    if (parts[0].equals("timeout")) {
      return TIMED_OUT;
    }
    if (parts[0].equals("able")) {
      String[] cpu = (parts.length < 3 ? "0" : parts[2]).split("\t", -1);
      return new LiveProbe(
          /* failure= */ null,
          /* fix= */ null,
          parts.length < 2 ? null : parts[1],
          Integer.parseInt(cpu[0]),
          cpu.length < 2 ? 0 : Integer.parseInt(cpu[1]),
          cpu.length > 2 && cpu[2].equals("direct"));
    }
    String fix = parts.length < 3 || parts[2].isBlank() ? null : parts[2];
    return failed(
        parts.length < 2 ? "the test migration failed without an error message" : parts[1], fix);
  }
}
