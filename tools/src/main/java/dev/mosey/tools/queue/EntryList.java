package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Reads the input list of {@code --each-line}, with one entry per task. Empty lines are skipped,
 * because an empty file name could make a task act on the whole directory.
 */
final class EntryList {
  /** Matches a quoted CSV cell, in which embedded quotes are doubled. */
  private static final Pattern CELL = Pattern.compile("\"(?:[^\"]++|\"\")*+\"?");

  private static final Pattern EMPTY_CELLS = Pattern.compile("(?:\t+|,+|;+)$");

  private static final Pattern SPACE_AROUND = Pattern.compile("^[\\h\\s]++|[\\h\\s]++$");

  private final CommandContext run;
  private final FileArgument file;
  private final Path directory;

  EntryList(CommandContext run, String named) {
    this.run = run;
    this.file = new FileArgument(run.caller(), named);
    this.directory = new SubmitFiles(run).directory(run.in().text(SubmitOptions.CWD));
  }

  /** Reads all entries, which are lines or, with {@code --null}, NUL-terminated strings. */
  List<String> read() {
    List<String> entries = new ArrayList<>();
    read(entries::add);
    return entries;
  }

  /** Passes the entries to the consumer one at a time, because they may not all fit in memory. */
  void read(Consumer<String> reader) {
    int[] count = {0};
    Consumer<String> counting =
        entry -> {
          count[0]++;
          reader.accept(entry);
        };
    if (run.in().has(SubmitOptions.NULL)) {
      betweenZeros(counting);
    } else {
      new Lines(counting).read();
    }
    if (count[0] == 0) {
      throw Failure.refused("'" + file.named() + "' is empty: no tasks to run", null);
    }
  }

  /** Reads line-separated entries and warns about likely mistakes. */
  private final class Lines {
    private final Consumer<String> reader;

    /** False if the entries are shell commands, which may contain any quoting. */
    private final boolean names = !new CommandTemplate(run.in().operands()).runsEntries();

    private int number;
    private int empty;
    private int gaps;
    private int spaced;
    private String spacedFirst;
    private String first;
    private boolean othersAreFiles = true;
    private boolean hasOthers;

    Lines(Consumer<String> reader) {
      this.reader = reader;
    }

    void read() {
      file.lines("use --null for a list written by find -print0", some -> some.forEach(this::take));
      if (gaps > 0) {
        note(gaps == 1 ? "skipped 1 empty line" : "skipped " + gaps + " empty lines");
      }
      // A column exported from a spreadsheet often starts with a header.
      if (hasOthers && othersAreFiles && !isThere(first)) {
        note(
            "the first line, '"
                + first
                + "', may be a header: unlike the other lines it is not a file name; it still runs"
                + " as a task");
      }
      // Surrounding whitespace is invisible, but it may be part of a file name.
      if (spaced > 0) {
        String others = spaced == 1 ? "" : " (and in " + (spaced - 1) + " more)";
        note("keeping leading or trailing whitespace in " + spacedFirst + others);
      }
    }

    private void take(String line) {
      number++;
      String bare = bare(line);
      if (bare.isEmpty()) {
        empty++;
        return;
      }
      gaps += empty;
      empty = 0;
      if (names) {
        look(line, bare);
      }
      reader.accept(line);
    }

    private void look(String line, String bare) {
      refuseCell(number, line);
      if (first == null) {
        first = line;
      } else {
        hasOthers = true;
        othersAreFiles = othersAreFiles && isThere(line);
      }
      if (!bare.equals(line) && spaced++ == 0) {
        spacedFirst = "'" + line + "' on line " + number;
      }
    }
  }

  /** Strips leading and trailing whitespace, including non-breaking spaces. */
  private static String bare(String line) {
    return SPACE_AROUND.matcher(line).replaceAll("");
  }

  /** Rejects a line to which a spreadsheet has added quotes or empty trailing cells. */
  private void refuseCell(int number, String line) {
    String bare = EMPTY_CELLS.matcher(line).replaceFirst("");
    boolean empty = !bare.equals(line) && !isThere(line) && isThere(bare);
    if (empty || line.length() > 1 && CELL.matcher(line).matches()) {
      throw Failure.refused(
          file.called()
              + ":"
              + number
              + ": "
              + line.strip()
              + " looks like a CSV row or quoted cell",
          "save one column as plain text, or pipe the list through tr '\\n"
              + "' '\\0' and add --null to use it as is");
    }
  }

  private boolean isThere(String name) {
    try {
      return java.nio.file.Files.exists(directory.resolve(name));
    } catch (InvalidPathException inThisLocale) {
      return false;
    }
  }

  private void note(String what) {
    if (run.mode().forPeople()) {
      run.note(file.called() + ": " + what);
    }
  }

  private void betweenZeros(Consumer<String> reader) {
    int[] count = {0};
    file.parts(
        '\0',
        content -> {
          int begin = 0;
          for (int i = 0; i <= content.length; i++) {
            if (i == content.length || content[i] == 0) {
              if (i > begin) {
                refuseLines(count[0]++, content, i);
                reader.accept(text(content, begin, i));
              }
              begin = i + 1;
            }
          }
        });
  }

  private void refuseLines(int before, byte[] content, int end) {
    if (before == 0 && end == content.length && content[end - 1] == '\n') {
      throw Failure.refused(
          file.called() + " contains no NUL bytes, but --null expects one after each entry",
          "omit --null to run one task per line");
    }
  }

  private String text(byte[] content, int from, int to) {
    try {
      ByteBuffer bytes = ByteBuffer.wrap(content, from, to - from);
      return StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException other) {
      String shown = new String(content, from, to - from, StandardCharsets.UTF_8);
      throw Failure.refused(
          file.called() + ": '" + shown + "' is not valid UTF-8",
          "convert the file names to UTF-8, for example with convmv");
    }
  }
}
