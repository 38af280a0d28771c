package dev.mosey.node.admission;

import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Tells a resubmitted job from one that has the same command but works on something else. */
final class InputChecksum {
  /** Shells, terminals and logins set these, so they differ between two equal submissions. */
  private static final Pattern SESSION_VARIABLE =
      Pattern.compile(
          "_|OLDPWD|SHLVL|COLUMNS|LINES|DISPLAY|WINDOWID|(SSH|XDG_SESSION|TMUX|GPG)(_.*)?");

  private static final int HEX_DIGITS = 16;

  private InputChecksum() {}

  /** Returns the checksum of the job's variables, script, stdin, task list and input files. */
  static String of(SubmitRequest request, @Nullable Blob entries) {
    Map<String, String> variables =
        new TreeMap<>(Objects.requireNonNullElse(request.env(), Map.of()));
    variables.keySet().removeIf(SESSION_VARIABLE.asMatchPredicate());
    List<@Nullable Object> inputs =
        Arrays.asList(
            variables,
            request.taskEnv(),
            request.script(),
            request.stdin(),
            entries,
            request.in(),
            request.jar());
    return Sha256.hex(Sha256.newDigest().digest(Json.bytes(inputs))).substring(0, HEX_DIGITS);
  }
}
