package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Carries the files that options name to {@link SrunPlanner}, which cannot open them: it runs in
 * the daemon, and perhaps on another machine. Each file is a variable, in hexadecimal.
 */
final class StepFiles {
  /** Encoded, a file must fit into one variable. {@code mosd-step} has the same limit. */
  static final int BYTES_MAX = 60_000;

  /** Makes {@code mosd-step} read a file and repeat its request. */
  static final class MissingException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final String variable;
    private final String file;

    private MissingException(String variable, String file) {
      this.variable = variable;
      this.file = file;
    }

    StepPlan reply() {
      return new StepPlan().put(variable, file);
    }
  }

  private StepFiles() {}

  static void add(Map<String, String> environment, String key, byte[] content) {
    environment.put(variable(key), HexFormat.of().formatHex(content));
  }

  /** Returns the lines of an option's file, or throws {@link MissingException}. */
  static List<String> lines(Map<String, String> environment, String key, String file) {
    String hex = environment.get(variable(key));
    if (hex == null || hex.length() % 2 != 0 || !hex.matches("[0-9a-f]*")) {
      throw new MissingException(variable(key), file);
    }
    try {
      return SavedText.lines(HexFormat.of().parseHex(hex));
    } catch (NotText e) {
      throw Failure.refused(e.what(file), e.hint(file, null));
    }
  }

  private static String variable(String key) {
    return "SRUN_FILE_" + key.toUpperCase(Locale.ROOT).replace('-', '_');
  }
}
