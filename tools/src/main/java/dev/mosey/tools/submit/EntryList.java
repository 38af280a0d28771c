package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.CommandTemplate;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.command.CommandContext;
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
  private static final Pattern QUOTED_CELL = Pattern.compile("\"(?:[^\"]++|\"\")*+\"?");

  private static final Pattern EMPTY_CELLS = Pattern.compile("(?:\t+|,+|;+)$");

  private static final Pattern SURROUNDING_WHITESPACE = Pattern.compile("^[\\h\\s]++|[\\h\\s]++$");

  private final CommandContext context;
  private final FileArgument file;
  private final Path directory;

  EntryList(CommandContext context, String fileName) {
    this.context = context;
    this.file = new FileArgument(context.caller(), fileName);
    this.directory =
        new SubmitFiles(context).directory(context.arguments().text(SubmitOptions.CWD));
  }

  /** Reads all entries, which are lines or, with {@code --null}, NUL-terminated strings. */
  List<String> read() {
    List<String> entries = new ArrayList<>();
    read(entries::add);
    return entries;
  }

  /** Passes the entries to the consumer one at a time, because they may not all fit in memory. */
  void read(Consumer<String> consumer) {
    int[] count = {0};
    Consumer<String> countingConsumer =
        entry -> {
          count[0]++;
          consumer.accept(entry);
        };
    if (context.arguments().has(SubmitOptions.NULL)) {
      readNulSeparated(countingConsumer);
    } else {
      new LineReader(countingConsumer).read();
    }
    if (count[0] == 0) {
      throw Failure.refused("'" + file.name() + "' is empty: no tasks to run", /* hint= */ null);
    }
  }

  /** Reads line-separated entries and warns about likely mistakes. */
  private final class LineReader {
    private final Consumer<String> consumer;

    /** False if the entries are shell commands, which may contain any quoting. */
    private final boolean checksEntries =
        !new CommandTemplate(context.arguments().operands()).runsEntries();

    private int lineNumber;
    private int pendingEmptyLines;
    private int skippedLines;
    private int paddedLines;
    private String firstPaddedLine;
    private String firstLine;
    private boolean laterLinesAreFiles = true;
    private boolean hasLaterLines;

    LineReader(Consumer<String> consumer) {
      this.consumer = consumer;
    }

    void read() {
      file.readLines(
          "use --null for a list written by find -print0",
          batch -> batch.forEach(this::acceptLine));
      if (skippedLines > 0) {
        warn(
            skippedLines == 1
                ? "skipped 1 empty line"
                : "skipped " + skippedLines + " empty lines");
      }
      // A column exported from a spreadsheet often starts with a header.
      if (hasLaterLines && laterLinesAreFiles && !fileExists(firstLine)) {
        warn(
            "the first line, '"
                + firstLine
                + "', may be a header: unlike the other lines it is not a file name; it still runs"
                + " as a task");
      }
      // Surrounding whitespace is invisible, but it may be part of a file name.
      if (paddedLines > 0) {
        String suffix = paddedLines == 1 ? "" : " (and in " + (paddedLines - 1) + " more)";
        warn("keeping leading or trailing whitespace in " + firstPaddedLine + suffix);
      }
    }

    private void acceptLine(String line) {
      lineNumber++;
      String stripped = strip(line);
      if (stripped.isEmpty()) {
        pendingEmptyLines++;
        return;
      }
      skippedLines += pendingEmptyLines;
      pendingEmptyLines = 0;
      if (checksEntries) {
        checkLine(line, stripped);
      }
      consumer.accept(line);
    }

    private void checkLine(String line, String stripped) {
      rejectCsvRow(lineNumber, line);
      if (firstLine == null) {
        firstLine = line;
      } else {
        hasLaterLines = true;
        laterLinesAreFiles = laterLinesAreFiles && fileExists(line);
      }
      if (!stripped.equals(line) && paddedLines++ == 0) {
        firstPaddedLine = "'" + line + "' on line " + lineNumber;
      }
    }
  }

  /** Strips leading and trailing whitespace, including non-breaking spaces. */
  private static String strip(String line) {
    return SURROUNDING_WHITESPACE.matcher(line).replaceAll("");
  }

  /** Rejects a line to which a spreadsheet has added quotes or empty trailing cells. */
  private void rejectCsvRow(int lineNumber, String line) {
    String stripped = EMPTY_CELLS.matcher(line).replaceFirst("");
    boolean hasEmptyCells = !stripped.equals(line) && !fileExists(line) && fileExists(stripped);
    if (hasEmptyCells || line.length() > 1 && QUOTED_CELL.matcher(line).matches()) {
      throw Failure.refused(
          file.displayName()
              + ":"
              + lineNumber
              + ": "
              + line.strip()
              + " looks like a CSV row or quoted cell",
          "save one column as plain text, or pipe the list through tr '\\n"
              + "' '\\0' and add --null to use it as is");
    }
  }

  private boolean fileExists(String name) {
    try {
      return java.nio.file.Files.exists(directory.resolve(name));
    } catch (InvalidPathException e) {
      return false;
    }
  }

  private void warn(String message) {
    if (context.format().isHumanReadable()) {
      context.printNote(file.displayName() + ": " + message);
    }
  }

  private void readNulSeparated(Consumer<String> consumer) {
    int[] count = {0};
    file.readChunks(
        '\0',
        content -> {
          int start = 0;
          for (int i = 0; i <= content.length; i++) {
            if (i == content.length || content[i] == 0) {
              if (i > start) {
                rejectLineSeparated(count[0]++, content, i);
                consumer.accept(decodeUtf8(content, start, i));
              }
              start = i + 1;
            }
          }
        });
  }

  private void rejectLineSeparated(int entryIndex, byte[] content, int end) {
    if (entryIndex == 0 && end == content.length && content[end - 1] == '\n') {
      throw Failure.refused(
          file.displayName() + " contains no NUL bytes, but --null expects one after each entry",
          "omit --null to run one task per line");
    }
  }

  private String decodeUtf8(byte[] content, int from, int to) {
    try {
      ByteBuffer bytes = ByteBuffer.wrap(content, from, to - from);
      return StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      String displayText = new String(content, from, to - from, StandardCharsets.UTF_8);
      throw Failure.refused(
          file.displayName() + ": '" + displayText + "' is not valid UTF-8",
          "convert the file names to UTF-8, for example with convmv");
    }
  }
}
