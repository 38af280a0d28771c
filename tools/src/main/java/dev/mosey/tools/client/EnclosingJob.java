package dev.mosey.tools.client;

import dev.mosey.tools.caller.Caller;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Describes the job in which a command runs, for {@link CallerKeys}. */
final class EnclosingJob {
  private static final String KEYS_VARIABLE = "MOSEY_HOST_KEY_DIR";

  private EnclosingJob() {}

  /** True in the PID namespace of a live job, in which the daemon is invisible. */
  static boolean isLive() {
    return readOfInit("comm").equals("mosd-live\n");
  }

  /**
   * Returns where the host's key directory may be, or nothing outside a job. A migrated job has its
   * first host's variable, but each host passes its directory to {@code mosd-live} as an argument.
   */
  static List<Path> keyDirectoryCandidates(Caller caller) {
    String variable = caller.variable(KEYS_VARIABLE);
    if (variable == null) {
      return List.of();
    }
    List<Path> candidates = new ArrayList<>(List.of(Path.of(variable)));
    if (isLive()) {
      Stream.of(readOfInit("cmdline").split("\0"))
          .filter(argument -> argument.startsWith("/"))
          .map(Path::of)
          .forEach(candidates::addFirst);
    }
    return candidates;
  }

  private static String readOfInit(String name) {
    try {
      return new String(Files.readAllBytes(Path.of("/proc/1", name)), StandardCharsets.UTF_8);
    } catch (IOException hidden) {
      return "";
    }
  }
}
