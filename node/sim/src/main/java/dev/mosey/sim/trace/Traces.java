package dev.mosey.sim.trace;

import com.fasterxml.jackson.core.JsonProcessingException;
import dev.mosey.protocol.option.Failure;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.LineNumberReader;
import java.io.OutputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/**
 * Reads recorded workloads, and detects their format, compression and encoding from the content.
 */
public final class Traces {
  private static final int GZIP_MAGIC = 0x1F8B;
  private static final Set<Integer> UTF_16_MARKS = Set.of(0xFFFE, 0xFEFF);

  /** Matches empty rows, comments, and warnings that were redirected along with sacct's output. */
  private static final Pattern IGNORED_LINE = Pattern.compile("[\\h|,;]*|#.*|sacct: .*");

  /** A file is rejected if its format is still unknown after this many lines. */
  private static final int UNKNOWN_LINES_MAX = 20;

  private static final String FORMATS_HINT =
      "use an SWF file, JSON lines, or the output of 'mosq history --export' or '"
          + SacctParser.COMMAND
          + "'";

  private Traces() {}

  /**
   * Reads a trace.
   *
   * @param nodes the number of machines for a {@link TaskTrace} that names none
   * @param onBadLine receives the message for each invalid line of a {@link JobLog}; the line is
   *     skipped unless the consumer throws
   * @throws Failure if the trace is unreadable or invalid; the message includes the line number
   */
  public static Trace read(Path file, int nodes, Consumer<String> onBadLine) {
    try (InputStream input = new BufferedInputStream(new FileInputStream(file.toFile()))) {
      return peekTwoBytes(input) == GZIP_MAGIC
          ? readGzip(file, input, nodes, onBadLine)
          : readText(file, input, nodes, onBadLine);
    } catch (EOFException | ZipException e) {
      throw Failure.usage(
          file + ": the gzip data is truncated or corrupt", "copy or download the file again");
    } catch (IOException e) {
      throw Failure.usage(
          Files.exists(file) ? "cannot read " + e.getMessage() : file + ": no such file",
          "check the path given to --trace");
    }
  }

  private static Trace readGzip(Path file, InputStream input, int nodes, Consumer<String> onBadLine)
      throws IOException {
    try (InputStream bytes = new BufferedInputStream(new GZIPInputStream(input))) {
      try {
        return readText(file, bytes, nodes, onBadLine);
      } catch (Failure failure) {
        // Corruption produces invalid lines long before the checksum at the end reveals it.
        bytes.transferTo(OutputStream.nullOutputStream());
        throw failure;
      }
    }
  }

  private static Trace readText(Path file, InputStream bytes, int nodes, Consumer<String> onBadLine)
      throws IOException {
    LineNumberReader reader = decode(bytes);
    String firstLine = nextLine(reader);
    if (firstLine == null) {
      throw Failure.usage(file + ": the file is empty", FORMATS_HINT);
    }
    return TraceBuilder.recognizes(firstLine)
        ? readTasks(file, firstLine, reader, nodes)
        : readJobLog(file, firstLine, reader, onBadLine);
  }

  private static LineNumberReader decode(InputStream bytes) throws IOException {
    Charset charset =
        UTF_16_MARKS.contains(peekTwoBytes(bytes))
            ? StandardCharsets.UTF_16
            : StandardCharsets.UTF_8;
    return new LineNumberReader(new InputStreamReader(bytes, charset));
  }

  private static int peekTwoBytes(InputStream bytes) throws IOException {
    bytes.mark(2);
    int value = bytes.read() << 8 | bytes.read();
    bytes.reset();
    return value;
  }

  /** Returns the next line with content, without a byte order mark, or null at the end. */
  private static String nextLine(LineNumberReader reader) throws IOException {
    for (String line = reader.readLine(); line != null; line = reader.readLine()) {
      String text = line.replace("\uFEFF", "");
      if (!IGNORED_LINE.matcher(text).matches()) {
        return text;
      }
    }
    return null;
  }

  private static JobLog readJobLog(
      Path file, String firstLine, LineNumberReader reader, Consumer<String> onBadLine)
      throws IOException {
    List<Integer> unknownLines = new ArrayList<>();
    String line = firstLine;
    while (!SwfParser.recognizes(line.strip()) && !SacctParser.isHeader(line)) {
      unknownLines.add(reader.getLineNumber());
      line = nextLine(reader);
      if (line == null || unknownLines.size() > UNKNOWN_LINES_MAX) {
        String reason =
            firstLine.matches("\\d[^|]*\\|.*")
                ? "the header is missing; run sacct without --noheader"
                : "unknown trace format";
        throw Failure.usage(describe(file, unknownLines.getFirst(), reason), FORMATS_HINT);
      }
    }
    boolean isSwf = SwfParser.recognizes(line.strip());
    BiConsumer<String, JobLogBuilder> parser;
    try {
      parser = isSwf ? SwfParser::parse : new SacctParser(line)::parse;
    } catch (IllegalArgumentException e) {
      throw Failure.usage(describe(file, reader.getLineNumber(), e.getMessage()), FORMATS_HINT);
    }
    JobLogBuilder builder = new JobLogBuilder();
    for (int lineNumber : unknownLines) {
      onBadLine.accept(describe(file, lineNumber, "expected an SWF job or a sacct header"));
      builder.skip(SkipReason.BAD_LINE);
    }
    for (; line != null; line = nextLine(reader)) {
      try {
        parser.accept(line, builder);
      } catch (IllegalArgumentException e) {
        onBadLine.accept(describe(file, reader.getLineNumber(), e.getMessage()));
        builder.skip(SkipReason.BAD_LINE);
      }
    }
    JobLog log = builder.build(String.valueOf(file.getFileName()));
    if (log.jobs().isEmpty()) {
      String skipped =
          log.skipped().isEmpty() ? "" : " (" + SkipReason.describe(log.skipped()) + ")";
      throw Failure.usage(
          file + ": no finished jobs" + skipped,
          isSwf
              ? "check that job lines follow the header, whose lines start with ';'"
              : "export a longer period; without -S and -a, sacct lists only your own jobs of"
                  + " today");
    }
    return log;
  }

  private static TaskTrace readTasks(
      Path file, String firstLine, LineNumberReader reader, int nodes) throws IOException {
    TraceBuilder builder = new TraceBuilder();
    try {
      builder.read(firstLine, reader);
    } catch (JsonProcessingException | IllegalArgumentException e) {
      throw Failure.usage(
          describe(file, builder.lineNumber(), e.getMessage()),
          "use the output of 'mosq history --export', or JSON lines like {\"arrival\": 0.5,"
              + " \"cpu\": 12, \"memory\": 100, \"home\": \"alpha\"}");
    }
    if (builder.taskCount() == 0) {
      throw Failure.usage(
          file + ": no tasks with recorded CPU time",
          "run 'mosq history --export' after some jobs have finished");
    }
    return new TaskTrace(
        builder.build(String.valueOf(file.getFileName()), nodes),
        builder.skippedJobs(),
        builder.warnings());
  }

  private static String describe(Path file, int line, String reason) {
    return file + ", line " + line + ": " + String.valueOf(reason).lines().findFirst().orElse("");
  }
}
