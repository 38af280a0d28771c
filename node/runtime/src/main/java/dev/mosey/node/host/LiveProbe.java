package dev.mosey.node.host;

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
 * Whether any program can be moved on this machine: {@code mosd-live} finds out by moving one.
 *
 * @param why it can't; null where it can
 * @param cure what an administrator types then; null where nothing is known
 * @param criu version of CRIU, where it can; else null
 * @param xsaveBytes the size of the CPU's register save area, where it can; else 0
 */
public record LiveProbe(String why, String cure, String criu, int xsaveBytes) {
  private static final int PATIENCE_SECONDS = 30;

  /** Whom every Linux has for what is to have no rights. */
  private static final Account NOBODY =
      new Account("nobody", 65_534, 65_534, List.of(), Path.of("/"), "");

  private static final Map<LiveTools, LiveProbe> KNOWN = new ConcurrentHashMap<>();

  private LiveProbe(String why, String cure) {
    this(why, cure, null, 0);
  }

  /** Of which kind this machine is. */
  public MachineCompatibility kind() {
    return CompatibilityProbe.here().withCriu(criu).withXsaveBytes(xsaveBytes);
  }

  /** Whether it can. */
  public boolean isAble() {
    return why == null;
  }

  /** Tries it, once. */
  public static LiveProbe of(LiveTools tools) {
    return KNOWN.computeIfAbsent(tools, LiveProbe::tried);
  }

  private static LiveProbe tried(LiveTools tools) {
    if (tools.isOff()) {
      return new LiveProbe("live migration is disabled by mosd.processes.live.criu", null);
    }
    if (!tools.starter().toFile().canExecute()) {
      return new LiveProbe("this installation was built without mosd-live", null);
    }
    List<String> command = new ArrayList<>(tools.command(UnaryOperator.identity()));
    command.add("-p");
    try {
      ProcessBuilder builder =
          new ProcessBuilder(tools.forUsers() ? Keepers.as(NOBODY, "/", command) : command);
      if (tools.forUsers()) {
        builder.environment().clear();
        builder.environment().put("PATH", CommandLine.PATH_DEFAULT);
      }
      Process trial = builder.redirectError(ProcessBuilder.Redirect.DISCARD).start();
      trial.getOutputStream().close();
      if (!trial.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
        trial.destroyForcibly();
        return new LiveProbe("the test migration timed out", null);
      }
      return read(new String(trial.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      return new LiveProbe("cannot run the test migration: " + ErrorMessages.of(e), null);
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      return new LiveProbe("the test migration was interrupted", null);
    }
  }

  static LiveProbe read(String said) {
    String[] parts = said.strip().split("\t", 3);
    if (parts[0].equals("able")) {
      int xsaveBytes = parts.length < 3 ? 0 : Integer.parseInt(parts[2]);
      return new LiveProbe(null, null, parts.length < 2 ? null : parts[1], xsaveBytes);
    }
    String cure = parts.length < 3 || parts[2].isBlank() ? null : parts[2];
    return new LiveProbe(
        parts.length < 2 ? "the test migration failed without an error message" : parts[1], cure);
  }
}
