package dev.mosey.examples;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.Step;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Counts the words in all files of a directory tree and prints the most frequent. Each step reopens
 * the current file at a saved offset, so the program can migrate in the middle of a file. The tree
 * must have the same path on every host.
 *
 * <p>Arguments: the directory, and optionally the number of words to print (default 20). A word
 * consists of letters and digits. Unreadable files are reported on standard error and skipped.
 * Symbolic links are not followed.
 */
public final class WordCount implements Program<WordCount.State> {
  private static final int CHUNK_BYTES = 128 * 1024;

  /**
   * The progress of the count.
   *
   * @param pending the stack of files and directories to read; the last entry is the current one
   * @param offset the number of bytes already processed in the current file
   * @param files the number of files processed
   * @param bytes the total number of bytes processed
   * @param counts the number of occurrences of each word
   * @param top the number of words to print
   */
  public record State(
      List<String> pending,
      long offset,
      long files,
      long bytes,
      TreeMap<String, Long> counts,
      int top) {}

  @Override
  public Class<State> stateType() {
    return State.class;
  }

  @Override
  public State start(List<String> arguments, Context context) {
    if (arguments.isEmpty()) {
      throw new IllegalArgumentException("the directory argument is missing");
    }
    int top = 20;
    if (arguments.size() > 1) {
      top = Arguments.parseInt(arguments, 1, "the number of words", 0, 1_000_000);
    }
    String root = Path.of(arguments.get(0)).toAbsolutePath().normalize().toString();
    return new State(new ArrayList<>(List.of(root)), 0, 0, 0, new TreeMap<>(), top);
  }

  @Override
  public Step<State> step(State state, Context context) {
    if (state.pending().isEmpty()) {
      print(state, context);
      return Step.done();
    }
    String name = state.pending().getLast();
    Path path = Path.of(name);
    context.progress(state.files() + " files, now " + path.getFileName());
    try {
      if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
        state.pending().removeLast();
        state.pending().addAll(listEntries(path));
        return Step.next(state);
      }
      return Step.next(readChunk(state, path));
    } catch (IOException e) {
      context.printError("skipped: " + e + "\n");
      state.pending().removeLast();
      return Step.next(withProgress(state, 0, state.files(), state.bytes()));
    }
  }

  /** Lists files and subdirectories in reverse name order, so that the stack pops them in order. */
  private static List<String> listEntries(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries
          .filter(entry ->
              Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
                  || Files.isRegularFile(entry, LinkOption.NOFOLLOW_LINKS))
          .map(Path::toString)
          .sorted(Collections.reverseOrder())
          .toList();
    }
  }

  private static State readChunk(State state, Path file) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(CHUNK_BYTES);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
      channel.position(state.offset());
      while (buffer.hasRemaining() && channel.read(buffer) >= 0) {
        // Keep reading until the chunk is full or the file ends.
      }
    }
    boolean isLastChunk = buffer.hasRemaining();
    int length =
        isLastChunk ? buffer.position() : lastWordBoundary(buffer.array(), buffer.position());
    countWords(new String(buffer.array(), 0, length, StandardCharsets.UTF_8), state.counts());
    if (isLastChunk) {
      state.pending().removeLast();
    }
    return withProgress(
        state,
        isLastChunk ? 0 : state.offset() + length,
        state.files() + (isLastChunk ? 1 : 0),
        state.bytes() + length);
  }

  private static State withProgress(State state, long offset, long files, long bytes) {
    return new State(state.pending(), offset, files, bytes, state.counts(), state.top());
  }

  /**
   * Returns the position after the last space or newline, so that no word or character is split.
   */
  private static int lastWordBoundary(byte[] bytes, int length) {
    int end = length;
    while (end > 0 && bytes[end - 1] != ' ' && bytes[end - 1] != '\n') {
      end--;
    }
    return end == 0 ? length : end;
  }

  private static void countWords(String text, Map<String, Long> counts) {
    int wordStart = -1;
    for (int i = 0; i <= text.length(); i++) {
      boolean isInWord = i < text.length() && Character.isLetterOrDigit(text.charAt(i));
      if (isInWord && wordStart < 0) {
        wordStart = i;
      }
      if (!isInWord && wordStart >= 0) {
        counts.merge(text.substring(wordStart, i).toLowerCase(Locale.ROOT), 1L, Long::sum);
        wordStart = -1;
      }
    }
  }

  private static void print(State state, Context context) {
    long words = state.counts().values().stream().mapToLong(Long::longValue).sum();
    context.println(
        words
            + " words, "
            + state.counts().size()
            + " different, in "
            + state.files()
            + " files of "
            + state.bytes()
            + " bytes");
    state.counts().entrySet().stream()
        .sorted(
            Map.Entry.<String, Long>comparingByValue(Comparator.reverseOrder())
                .thenComparing(Map.Entry.comparingByKey()))
        .limit(state.top())
        .forEach(entry -> context.println(entry.getValue() + " " + entry.getKey()));
  }
}
