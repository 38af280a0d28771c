package dev.mosey.tools.run;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.CommandContext;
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
  private static final Pattern ID = Pattern.compile("The checkpoints of (\\S+) are at its home");
  private static final int BYTES_MOST = 1024;

  /**
   * Creates the first unused of FILE.1, FILE.2, ... and then submits, so that no job lacks a file.
   */
  static CheckpointFile create(CommandContext run, String stem, Supplier<String> submit) {
    for (int number = 1; ; number++) {
      String name = stem + "." + number;
      Path file = run.caller().file(name);
      try {
        Files.createFile(file);
        try {
          String id = submit.get();
          Files.writeString(
              file, "The checkpoints of " + id + " are at its home: mosrun -R " + name + "\n");
          return new CheckpointFile(name, id);
        } catch (Failure refused) {
          Files.delete(file);
          throw refused;
        }
      } catch (FileAlreadyExistsException taken) {
        // The name is in use; try the next number.
      } catch (IOException failed) {
        String why =
            failed instanceof NoSuchFileException ? "no such directory" : FileTrouble.why(failed);
        throw Failure.refused(
            "cannot write '" + name + "': " + why,
            "give -C a path in a directory that you can write to");
      }
    }
  }

  /**
   * Reads the named file or else the last of FILE.1, FILE.2, ... Returns null if neither is a
   * checkpoint file.
   */
  static CheckpointFile find(CommandContext run, String typed) {
    CheckpointFile named = read(run, typed);
    if (named != null) {
      return named;
    }
    int last = 0;
    while (Files.exists(run.caller().file(typed + "." + (last + 1)))) {
      last++;
    }
    return read(run, typed + "." + last);
  }

  private static CheckpointFile read(CommandContext run, String name) {
    Path file = run.caller().file(name);
    try {
      if (!Files.isRegularFile(file) || Files.size(file) > BYTES_MOST) {
        return null;
      }
      Matcher id = ID.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
      return id.find() ? new CheckpointFile(name, id.group(1)) : null;
    } catch (IOException failed) {
      throw Failure.refused("cannot read '" + name + "': " + FileTrouble.why(failed), null);
    }
  }
}
