package dev.mosey.node.host;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.Staging;
import dev.mosey.protocol.json.Json;
import java.util.List;

/** Builds job specifications. */
public final class HostSpecs {
  private HostSpecs() {}

  public static JobSpec shell(MoveMode moveMode, String script) {
    return command(moveMode, "sh", "-c", script);
  }

  /** Returns a shell job that is checkpointed at the given interval. */
  static JobSpec checkpointing(long intervalMillis, String script) {
    return of(
        Kind.COMMAND,
        MoveMode.CHECKPOINT,
        List.of("sh", "-c", script),
        "/tmp",
        null,
        null,
        0,
        null,
        null,
        intervalMillis,
        null,
        0);
  }

  public static JobSpec command(MoveMode moveMode, String... command) {
    return of(Kind.COMMAND, moveMode, List.of(command), "/tmp", null, null, 0, null, null);
  }

  public static JobSpec inDirectory(String directory, String... command) {
    return of(Kind.COMMAND, MoveMode.NEVER, List.of(command), directory, null, null, 0, null, null);
  }

  public static JobSpec commandWith(Blob env, Blob stdin, long timeLimitMillis, String... command) {
    return of(
        Kind.COMMAND,
        MoveMode.NEVER,
        List.of(command),
        "/tmp",
        env,
        stdin,
        timeLimitMillis,
        null,
        null);
  }

  /** Returns a shell job with staged files and a working directory that does not exist. */
  public static JobSpec staged(Blob inputs, List<String> outputPatterns, String script) {
    JobSpec spec = inDirectory("/no/such/directory", "sh", "-c", script);
    return new JobSpec(
        spec.kind(),
        spec.name(),
        spec.user(),
        spec.command(),
        spec.cwd(),
        spec.resources(),
        spec.priority(),
        null,
        null,
        null,
        null,
        null,
        null,
        0,
        spec.graceMillis(),
        spec.leaseMillis(),
        0,
        spec.move(),
        spec.nodeLoss(),
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null,
        0,
        null,
        null,
        0,
        new Staging(inputs, outputPatterns),
        null);
  }

  public static JobSpec withGrace(long millis, JobSpec spec) {
    ObjectNode json = Json.MAPPER.valueToTree(spec);
    return Json.parse(Json.bytes(json.put("grace_millis", millis)), JobSpec.class);
  }

  public static JobSpec suspendedOnExpiry(JobSpec spec) {
    ObjectNode json = Json.MAPPER.valueToTree(spec);
    return Json.parse(Json.bytes(json.putPOJO("on_expiry", ExpiryAction.SUSPEND)), JobSpec.class);
  }

  static JobSpec withUser(String user, JobSpec spec) {
    ObjectNode json = Json.MAPPER.valueToTree(spec);
    return Json.parse(Json.bytes(json.put("user", user)), JobSpec.class);
  }

  public static JobSpec java(Blob jar, Class<?> program, String... arguments) {
    return java(jar, program.getName(), arguments);
  }

  public static JobSpec java(Blob jar, String program, String... arguments) {
    return of(Kind.JAVA, MoveMode.LIVE, List.of(arguments), "/tmp", null, null, 0, jar, program);
  }

  private static JobSpec of(
      Kind kind,
      MoveMode moveMode,
      List<String> command,
      String directory,
      Blob env,
      Blob stdin,
      long timeLimitMillis,
      Blob jar,
      String className) {
    return of(
        kind,
        moveMode,
        command,
        directory,
        env,
        stdin,
        timeLimitMillis,
        jar,
        className,
        0,
        null,
        0);
  }

  /** Returns a job that runs a script blob. The command holds the script's name and arguments. */
  public static JobSpec script(MoveMode moveMode, Blob script, String... command) {
    return of(
        Kind.COMMAND, moveMode, List.of(command), "/tmp", null, null, 0, null, null, 0, script, 0);
  }

  public static JobSpec withIdleLimit(long limitMillis, MoveMode moveMode, String script) {
    return of(
        Kind.COMMAND,
        moveMode,
        List.of("sh", "-c", script),
        "/tmp",
        null,
        null,
        0,
        null,
        null,
        0,
        null,
        limitMillis);
  }

  private static JobSpec of(
      Kind kind,
      MoveMode moveMode,
      List<String> command,
      String directory,
      Blob env,
      Blob stdin,
      long timeLimitMillis,
      Blob jar,
      String className,
      long checkpointMillis,
      Blob script,
      long idleLimitMillis) {
    return new JobSpec(
        kind,
        "test",
        "ann",
        command,
        directory,
        Resources.of(1, 64),
        50,
        null,
        null,
        env,
        stdin,
        null,
        null,
        timeLimitMillis,
        30_000,
        10_000,
        0,
        moveMode,
        NodeLoss.RESTART,
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        jar,
        className,
        checkpointMillis,
        null,
        script,
        idleLimitMillis,
        null,
        null);
  }
}
