package dev.mosey.tools.node;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.service.Configuration;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Looks for the reason why no node answers on this machine, for {@link DoctorCommand}. */
final class OfflineDiagnosis {
  private static final List<String> THIS_MACHINE = List.of("localhost");
  private static final int COMMAND_TIMEOUT_SECONDS = 5;

  private OfflineDiagnosis() {}

  /** Returns a diagnosis in the format of {@code GET doctor}. */
  static JsonValue of(CommandContext context, Failure unreachable) {
    List<JsonValue> findings = new ArrayList<>();
    boolean isLocal =
        !context.arguments().has(Common.NODE) && context.caller().variable("MOSEY_NODE") == null;
    String fix = isLocal ? serviceFix() : null;
    findings.add(error(unreachable.getMessage(), fix == null ? unreachable.hint() : fix));
    if (isLocal) {
      try {
        Configuration.read(context, /* file= */ null, List.of());
      } catch (Failure invalid) {
        findings.add(error(invalid.getMessage(), invalid.hint()));
      }
    }
    JsonValue result =
        new JsonValue.Members()
            .put("check", "nodes")
            .put("status", "error")
            .put("unchecked", THIS_MACHINE);
    return new JsonValue.Members()
        .put("nodes", THIS_MACHINE)
        .put("checks", List.of(result))
        .put("items", findings)
        .put(
            "error",
            new JsonValue.Members()
                .put("code", unreachable.code())
                .put("message", unreachable.getMessage())
                .put("hint", unreachable.hint()));
  }

  private static JsonValue error(String message, String fix) {
    return new JsonValue.Members()
        .put("check", "nodes")
        .put("severity", "error")
        .put("nodes", THIS_MACHINE)
        .put("message", message)
        .put("fix", fix == null ? "run 'mos_checkconf', and correct what it reports" : fix);
  }

  /** Returns advice if the system service is installed but not running; otherwise null. */
  private static String serviceFix() {
    List<String> state = serviceState();
    if (!state.contains("LoadState=loaded") || state.contains("ActiveState=active")) {
      return null;
    }
    return state.contains("ActiveState=inactive")
        ? "the service is stopped; run 'sudo systemctl enable --now mosd'"
        : "the service has not come up; read 'sudo journalctl -u mosd -n 20', then run 'sudo"
            + " systemctl restart mosd'";
  }

  private static List<String> serviceState() {
    try {
      Process process =
          new ProcessBuilder(
                  "systemctl", "show", "--property=LoadState,ActiveState", "mosd.service")
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      if (process.waitFor(COMMAND_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
            .lines()
            .toList();
      }
      process.destroyForcibly();
    } catch (IOException noSystemd) {
      return List.of();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return List.of();
  }
}
