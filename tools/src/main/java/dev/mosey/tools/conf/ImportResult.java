package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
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
  private final List<String> importedNotes = new ArrayList<>();
  private final List<String> ignoredNotes = new ArrayList<>();
  private final List<Failure> errors = new ArrayList<>();

  /** Reads a file with the given parser and merges its results. */
  void importFile(CommandContext context, String file, BiConsumer<MosixFile, List<String>> parser) {
    MosixFile mosixFile = new MosixFile(file, Runtime.getRuntime().availableProcessors());
    parser.accept(mosixFile, new FileArgument(context.caller(), file).readLines());
    values.putAll(mosixFile.values());
    importedNotes.addAll(mosixFile.importedNotes());
    ignoredNotes.addAll(mosixFile.ignoredNotes());
    errors.addAll(mosixFile.errors());
  }

  /** Returns the mutable map of settings by key. Later entries override earlier ones. */
  Map<String, Object> values() {
    return values;
  }

  /** Returns a message for each imported entry. */
  List<String> importedNotes() {
    return importedNotes;
  }

  /** Returns a message with the reason for each ignored entry. */
  List<String> ignoredNotes() {
    return ignoredNotes;
  }

  List<Failure> errors() {
    return errors;
  }
}
