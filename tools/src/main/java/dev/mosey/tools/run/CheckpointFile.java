package dev.mosey.tools.run;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The file written by {@code mosrun -C FILE}. MOSIX stored an image there; Mosey stores the id of
 * the job, whose home keeps the checkpoints. Images are never accepted from users, because root may
 * have to restore them.
 *
 * @param name the file name as the user would enter it
 * @param id the job id
 */
record CheckpointFile(String name, String id) {
  private static final Pattern JOB_ID_PATTERN =
      Pattern.compile("The checkpoints of (\\S+) are at its home");
  private static final int FILE_BYTES_MAX = 1024;

  /**
   * Creates the first unused of FILE.1, FILE.2, ... and then submits, so that no job lacks a file.
   */
  static CheckpointFile create(CommandContext context, String stem, Supplier<String> submit) {
    for (int number = 1; ; number++) {
      String name = stem + "." + number;
      Path file = context.caller().resolveFile(name);
      try {
        Files.createFile(file);
        try {
          String id = submit.get();
          Files.writeString(
              file, "The checkpoints of " + id + " are at its home: mosrun -R " + name + "\n");
          return new CheckpointFile(name, id);
        } catch (Failure failure) {
          Files.delete(file);
          throw failure;
        }
      } catch (FileAlreadyExistsException e) {
        // The name is in use; try the next number.
      } catch (IOException e) {
        String reason = e instanceof NoSuchFileException ? "no such directory" : FileTrouble.why(e);
        throw Failure.refused(
            "cannot write '" + name + "': " + reason,
            "give -C a path in a directory that you can write to");
      }
    }
  }

  /**
   * Reads the named file or else the last of FILE.1, FILE.2, ... Returns null if neither is a
   * checkpoint file.
   */
  static CheckpointFile find(CommandContext context, String argument) {
    CheckpointFile exactMatch = read(context, argument);
    if (exactMatch != null) {
      return exactMatch;
    }
    int lastNumber = 0;
    while (Files.exists(context.caller().resolveFile(argument + "." + (lastNumber + 1)))) {
      lastNumber++;
    }
    return read(context, argument + "." + lastNumber);
  }

  private static CheckpointFile read(CommandContext context, String name) {
    Path file = context.caller().resolveFile(name);
    try {
      if (!Files.isRegularFile(file) || Files.size(file) > FILE_BYTES_MAX) {
        return null;
      }
      Matcher matcher = JOB_ID_PATTERN.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
      return matcher.find() ? new CheckpointFile(name, matcher.group(1)) : null;
    } catch (IOException e) {
      throw Failure.refused("cannot read '" + name + "': " + FileTrouble.why(e), /* hint= */ null);
    }
  }
}
