package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/** What came of MOSIX's files, and with it what was typed. Not safe for use by several threads. */
final class ImportResult {
  private final Map<String, Object> values = new LinkedHashMap<>();
  private final List<String> taken = new ArrayList<>();
  private final List<String> leftOut = new ArrayList<>();
  private final List<Failure> faults = new ArrayList<>();

  /** Takes a file in, read in this way. */
  void take(CommandContext run, String file, BiConsumer<MosixFile, List<String>> how) {
    MosixFile read = new MosixFile(file, Runtime.getRuntime().availableProcessors());
    how.accept(read, new FileArgument(run.caller(), file).lines());
    values.putAll(read.values());
    taken.addAll(read.taken());
    leftOut.addAll(read.leftOut());
    faults.addAll(read.faults());
  }

  /** By key; what is put in here later wins. */
  Map<String, Object> values() {
    return values;
  }

  /** What became of lines that were taken. */
  List<String> taken() {
    return taken;
  }

  /** What was not taken, and why. */
  List<String> leftOut() {
    return leftOut;
  }

  /** What is wrong. */
  List<Failure> faults() {
    return faults;
  }
}
