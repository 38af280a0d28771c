package dev.mosey.node.host.live;

import dev.mosey.node.host.workload.CommandLine;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.LiveTools;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.user.Account;
import dev.mosey.policy.balance.MachineCompatibility;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * The result of the test migration with which {@code mosd-live} checks whether live migration works
 * on this machine.
 *
 * @param failure why live migration is unavailable, or null if it works
 * @param fix a command with which an administrator can fix the problem, or null if none is known
 * @param criuVersion the CRIU version, or null if the test failed
 * @param xsaveBytes the size of the CPU's register save area, or 0 if the test failed
 */
public record LiveProbe(String failure, String fix, String criuVersion, int xsaveBytes) {
  private static final int TIMEOUT_SECONDS = 30;

  /** The unprivileged account that exists on every Linux system. */
  private static final Account NOBODY =
      new Account("nobody", 65_534, 65_534, List.of(), Path.of("/"), "");

  private static final Map<LiveTools, LiveProbe> CACHE = new ConcurrentHashMap<>();

  private static LiveProbe failed(String failure) {
    return failed(failure, /* fix= */ null);
  }

  private static LiveProbe failed(String failure, String fix) {
    return new LiveProbe(failure, fix, /* criuVersion= */ null, /* xsaveBytes= */ 0);
  }

  /** Returns the properties that determine which images this machine can restore. */
  public MachineCompatibility compatibility() {
    return CompatibilityProbe.localMachine().withCriu(criuVersion).withXsaveBytes(xsaveBytes);
  }

  /** Returns true if live migration works on this machine. */
  public boolean isSupported() {
    return failure == null;
  }

  /** Runs the test on first use and caches the result. */
  public static LiveProbe of(LiveTools tools) {
    return CACHE.computeIfAbsent(tools, LiveProbe::runTest);
  }

  private static LiveProbe runTest(LiveTools tools) {
    if (tools.isDisabled()) {
      return failed("live migration is disabled by mosd.processes.live.criu");
    }
    if (!tools.launcher().toFile().canExecute()) {
      return failed("this installation was built without mosd-live");
    }
    List<String> command = new ArrayList<>(tools.command(UnaryOperator.identity()));
    command.add("-p");
    try {
      ProcessBuilder builder =
          new ProcessBuilder(
              tools.isMultiUser() ? Keepers.commandAsUser(NOBODY, "/", command) : command);
      if (tools.isMultiUser()) {
        builder.environment().clear();
        builder.environment().put("PATH", CommandLine.PATH_DEFAULT);
      }
      Process process = builder.redirectError(ProcessBuilder.Redirect.DISCARD).start();
      process.getOutputStream().close();
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        return failed("the test migration timed out");
      }
      return parse(new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      return failed("cannot run the test migration: " + ErrorMessages.of(e));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return failed("the test migration was interrupted");
    }
  }

  static LiveProbe parse(String output) {
    String[] parts = output.strip().split("\t", 3);
    if (parts[0].equals("able")) {
      int xsaveBytes = parts.length < 3 ? 0 : Integer.parseInt(parts[2]);
      return new LiveProbe(
          /* failure= */ null, /* fix= */ null, parts.length < 2 ? null : parts[1], xsaveBytes);
    }
    String fix = parts.length < 3 || parts[2].isBlank() ? null : parts[2];
    return failed(
        parts.length < 2 ? "the test migration failed without an error message" : parts[1], fix);
  }
}
