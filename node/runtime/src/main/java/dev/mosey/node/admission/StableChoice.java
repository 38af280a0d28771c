package dev.mosey.node.admission;

import dev.mosey.node.files.CopyFiles;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.NullUnmarked;

/** Resolves a submission's stable trees from its option, its environment and the tune. */
@NullUnmarked
final class StableChoice {

  private static final String VARIABLE = "MOSEY_STABLE";
  private static final String NONE = "none";
  private static final int VALUES_MAX = 16;

  /** A path must fit into one command to the mount. */
  private static final int PATH_BYTES_MAX = 4000;

  private static final String HINT =
      "give up to " + VALUES_MAX + " directories without ':' in their paths, 'packages' or 'none'";

  private StableChoice() {}

  /** Returns the job with its stable trees; blocks. */
  static SubmitDirectoryCheck.Result apply(
      JobSpec spec, Map<String, String> environment, Tunes tunes, Users users) {
    List<String> option = spec.options().get(OptionKey.STABLE).orElse(null);
    String source = option == null ? VARIABLE : "--stable";
    List<String> values =
        parse(
            option != null ? option : List.of(environment.getOrDefault(VARIABLE, "").split(":")),
            source);
    if (spec.exports() == null) {
      boolean isIgnored = option != null && !values.contains(NONE);
      return new SubmitDirectoryCheck.Result(
          spec, isIgnored ? "--stable is ignored, because the job exports no files" : null);
    }
    List<String> trees = new ArrayList<>();
    List<String> warnings = new ArrayList<>();
    if (values.contains(JobOptions.STABLE_PACKAGES)
        || (!values.contains(NONE) && !tunes.text(Tune.STABLE).equals(NONE))) {
      trees.add(JobOptions.STABLE_PACKAGES);
    }
    for (String value : values) {
      if (value.equals(NONE) || value.equals(JobOptions.STABLE_PACKAGES)) {
        continue;
      }
      String path = resolve(value, spec, users);
      if (path == null && option != null) {
        throw ApiException.refused(source + ": cannot use the directory '" + value + "'", HINT);
      }
      // Nested jobs inherit the variable, so an outdated value must not stop them.
      if (path == null) {
        warnings.add(source + ": '" + value + "' is ignored, because it is not a usable directory");
      } else if (ExportRules.isWithinAny(path, spec.exports().directories())) {
        trees.add(path);
      } else if (ExportRules.isSystemDirectory(path)) {
        warnings.add(
            source + ": " + path + " is ignored, because system directories are never exported");
      } else {
        warnings.add(
            source
                + ": "
                + path
                + " is ignored, because it is not exported; add it to "
                + (spec.slurm() == null ? "--files" : "MOSEY_FILES"));
      }
    }
    return new SubmitDirectoryCheck.Result(
        spec.toBuilder()
            .options(spec.options().withStableTrees(trees.stream().distinct().toList()))
            .build(),
        warnings.isEmpty() ? null : String.join("; ", warnings));
  }

  private static List<String> parse(List<String> given, String source) {
    List<String> values = given.stream().filter(value -> !value.isEmpty()).distinct().toList();
    if (values.size() > VALUES_MAX) {
      throw ApiException.refused(source + " has " + values.size() + " values", HINT);
    }
    if (values.contains(NONE) && values.size() > 1) {
      throw ApiException.refused(
          source + ": 'none' cannot be combined with other values",
          "write ./none for a directory of that name");
    }
    return values;
  }

  /** Returns the real path of a directory, or null if it cannot be used. */
  private static String resolve(String value, JobSpec spec, Users users) {
    try {
      Path path = Path.of(spec.cwd()).resolve(value);
      String real =
          CopyLayout.viewOf(spec) != null
              ? CopyFiles.realPath(users, spec, path.toString())
              : users.callAs(
                  spec.user(),
                  () ->
                      Files.isDirectory(UserPath.of(path))
                          ? UserPath.of(path).toRealPath().toString()
                          : null);
      boolean isUsable =
          real != null
              && !real.contains(":")
              && real.getBytes(StandardCharsets.UTF_8).length <= PATH_BYTES_MAX;
      return isUsable ? real : null;
    } catch (IOException | InvalidPathException e) {
      return null;
    }
  }
}
