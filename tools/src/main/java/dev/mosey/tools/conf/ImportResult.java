package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Accumulates the settings imported from MOSIX files and those given on the command line. Not
 * thread-safe.
 */
final class ImportResult {
  private final Map<String, Object> values = new LinkedHashMap<>();
  private final List<String> taken = new ArrayList<>();
  private final List<String> leftOut = new ArrayList<>();
  private final List<Failure> faults = new ArrayList<>();

  /** Reads a file with the given parser and merges its results. */
  void take(CommandContext run, String file, BiConsumer<MosixFile, List<String>> how) {
    MosixFile read = new MosixFile(file, Runtime.getRuntime().availableProcessors());
    how.accept(read, new FileArgument(run.caller(), file).lines());
    values.putAll(read.values());
    taken.addAll(read.taken());
    leftOut.addAll(read.leftOut());
    faults.addAll(read.faults());
  }

  /** Returns the mutable map of settings by key. Later entries override earlier ones. */
  Map<String, Object> values() {
    return values;
  }

  /** Returns a message for each imported entry. */
  List<String> taken() {
    return taken;
  }

  /** Returns a message with the reason for each ignored entry. */
  List<String> leftOut() {
    return leftOut;
  }

  List<Failure> faults() {
    return faults;
  }
}
