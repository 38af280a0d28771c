package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.slurm.option.OptionValues;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Redirects the streams of an {@code srun} outside a job to files on the caller's machine, which
 * the job's host may be unable to reach.
 */
final class LocalFiles implements AutoCloseable {
  private static final int FILE_MODE = 0b110_110_110;

  private final Caller caller;
  private final boolean appends;
  private final Map<String, StreamMode> modesByKey = new HashMap<>();
  private final Map<Path, PrintStream> outputs = new HashMap<>();
  private InputStream input = InputStream.nullInputStream();

  LocalFiles(Caller caller, OptionValues values, int tasks) {
    this.caller = caller;
    this.appends = TaskSettings.appends(values);
    for (String key : StreamMode.KEYS) {
      StreamMode mode = StreamMode.of(values, key);
      if (mode.isFile(tasks) && !mode.isOnHost() && !mode.text().equals("/dev/null")) {
        modesByKey.put(key, mode);
      }
    }
  }

  boolean isEmpty() {
    return modesByKey.isEmpty();
  }

  /** Returns the options for the step on the host, which sends the redirected streams here. */
  OptionValues forHost(OptionValues values) {
    OptionValues remaining = values;
    for (String key : modesByKey.keySet()) {
      // Merging on the host keeps the lines of stdout and stderr in order.

      remaining = remaining.with(key, !key.equals("input") && isMerged() ? "/dev/stdout" : "all");
    }
    return remaining;
  }

  private boolean isMerged() {
    return Objects.equals(modesByKey.get("output"), modesByKey.get("error"));
  }

  /** Finds the usual mistakes before a job is submitted, whose number may be part of a name. */
  void check() {
    modesByKey.forEach((key, mode) -> {
      Path file = caller.resolveOwnFile(mode.text());
      Path required = key.equals("input") || file.getParent() == null ? file : file.getParent();
      if (!required.toString().matches(".*[%\\\\].*") && Files.notExists(required)) {
        throw Failure.refused(
            "cannot open " + file + " (No such file or directory)", /* hint= */ null);
      }
    });
  }

  /** Opens the files, and returns a caller whose streams lead to them. */
  Caller open(Map<String, String> variables) {
    try {
      StreamMode inputMode = modesByKey.get("input");
      boolean readsFile = inputMode != null && !inputMode.text().equals("/dev/stdin");
      if (readsFile) {
        input = new FileInputStream(caller.resolveOwnFile(inputMode.firstFile(variables)).toFile());
      }
      return new Caller(
          caller.environment(),
          caller.directory(),
          readsFile ? input : caller.in(),
          openOutput("output", "/dev/stdout", variables),
          // Only srun's own messages remain on the stderr of a step that merges its tasks' streams.
          isMerged() ? caller.err() : openOutput("error", "/dev/stderr", variables),
          new Caller.Terminal(
              !readsFile && caller.terminal().in(), /* out= */ false, /* err= */ false, 0),
          caller.signals());
    } catch (IOException e) {
      throw Failure.refused("cannot open " + e.getMessage(), /* hint= */ null);
    }
  }

  private PrintStream openOutput(String key, String defaultName, Map<String, String> variables)
      throws IOException {
    String name =
        modesByKey.containsKey(key) ? modesByKey.get(key).firstFile(variables) : defaultName;
    if (name.equals("/dev/stdout") || name.equals("/dev/stderr")) {
      return name.equals("/dev/stdout") ? caller.out() : caller.err();
    }
    Path file = caller.resolveOwnFile(name);
    if (!outputs.containsKey(file)) {
      boolean isNew = Files.notExists(file);
      outputs.put(
          file,
          new PrintStream(
              new FileOutputStream(file.toFile(), appends), false, StandardCharsets.UTF_8));
      if (isNew) {
        applyUmask(file);
      }
    }
    return outputs.get(file);
  }

  /** The tool server's own umask differs from the caller's. */
  private void applyUmask(Path file) {
    String umask = caller.variable(CallerEnvironment.UMASK);
    try {
      if (umask != null) {
        Files.setAttribute(file, "unix:mode", FILE_MODE & ~Integer.parseInt(umask, 8));
      }
    } catch (IOException e) {
      // The file system has no permissions.
    }
  }

  /** Closes the files, and fails if any output was lost. */
  @Override
  public void close() {
    outputs.values().forEach(PrintStream::close);
    try {
      input.close();
    } catch (IOException e) {
      // Nothing is lost, because the file was only read.
    }
    outputs.forEach((file, stream) -> {
      if (stream.checkError()) {
        throw Failure.refused(
            "cannot write the tasks' output to " + file, "check the free disk space");
      }
    });
  }
}
