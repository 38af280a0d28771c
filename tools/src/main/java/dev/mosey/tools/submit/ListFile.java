package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A job's input list, stored as a JSON array in a temporary file because it may not fit in memory.
 * The file is deleted when the command finishes.
 *
 * @param size the number of entries
 */
record ListFile(Path file, int size) {
  static ListFile of(CommandContext context, EntryList entries) {
    try {
      Path file = Files.createTempFile("mosq-", ".json");
      context.deleteOnClose(file);
      int[] size = {0};
      try (BufferedWriter writer = Files.newBufferedWriter(file)) {
        entries.read(entry -> {
          try {
            writer.append(size[0]++ == 0 ? '[' : ',').append(new JsonValue.Text(entry).toString());
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
        writer.append(']');
      }
      return new ListFile(file, size[0]);
    } catch (IOException e) {
      throw writeFailure(e);
    } catch (UncheckedIOException e) {
      throw writeFailure(e.getCause());
    }
  }

  private static Failure writeFailure(IOException failure) {
    return Failure.refused(
        "cannot copy the input list to "
            + System.getProperty("java.io.tmpdir")
            + ": "
            + FileTrouble.why(failure),
        /* hint= */ null);
  }
}
