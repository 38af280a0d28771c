package dev.mosey.node.gateway.submit;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.admission.CommandArguments;
import dev.mosey.node.admission.PlaceholderRules;
import dev.mosey.node.admission.SpecFields;
import dev.mosey.node.admission.SubmitRules;
import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.text.CommandTemplate;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads a submit request that exceeds the normal body limit because of its task list ({@code
 * entries} or {@code commands}). The list is streamed into the blob store, so only one item is in
 * memory at a time.
 */
public final class StreamingSubmit {
  /** The maximum total size of one job's task list. */
  static final long TASK_LIST_BYTES_MAX = 256 << 20;

  private static final String ENTRIES = "entries";
  private static final String COMMANDS = "commands";
  private static final String VALUES = "values";

  /** Stores a stream as a blob and propagates the stream's exceptions. */
  @FunctionalInterface
  public interface Store {
    Blob put(InputStream bytes) throws IOException;
  }

  /**
   * The request as read.
   *
   * @param body the request body; a stored task list is replaced by an {@code array} field
   * @param taskList the stored task list, or null if the whole body is within the normal limit
   * @param listName the field that held the stored list, or null
   */
  public record Result(byte[] body, Blob taskList, String listName) {}

  private final long bodyBytesMax;
  private final Store store;

  public StreamingSubmit(long bodyBytesMax, Store store) {
    this.bodyBytesMax = bodyBytesMax;
    this.store = store;
  }

  /**
   * Reads a body to its end even if it is rejected, because most clients read the response only
   * after they have sent everything.
   *
   * @return null if an oversized body is malformed, or is still too large without its task list
   * @throws ApiException if the task list is invalid or too large
   */
  public Result read(InputStream source) throws IOException {
    InputStream in = new StickyEofInputStream(source);
    byte[] prefix = in.readNBytes((int) bodyBytesMax + 1);
    if (prefix.length <= bodyBytesMax) {
      return new Result(prefix, /* taskList= */ null, /* listName= */ null);
    }
    try {
      return extractTaskList(new SequenceInputStream(new ByteArrayInputStream(prefix), in));
    } catch (JsonProcessingException | BodyTooLargeException e) {
      return null;
    } finally {
      in.transferTo(OutputStream.nullOutputStream());
    }
  }

  private Result extractTaskList(InputStream in) throws IOException {
    Blob taskList = null;
    int count = 0;
    String listName = null;
    String unsafeEntry = null;
    ByteArrayOutputStream otherFields = new ByteArrayOutputStream();
    try (JsonParser parser = Json.MAPPER.createParser(in);
        JsonGenerator generator =
            Json.MAPPER.createGenerator(new BoundedOutputStream(otherFields, bodyBytesMax))) {
      // The caller still has to drain the stream.
      parser.disable(JsonParser.Feature.AUTO_CLOSE_SOURCE);
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        return null;
      }
      generator.writeStartObject();
      while (parser.nextToken() == JsonToken.FIELD_NAME) {
        String fieldName = parser.currentName();
        boolean isTaskList =
            fieldName.equals(ENTRIES) || fieldName.equals(COMMANDS) || fieldName.equals(VALUES);
        if (parser.nextToken() != JsonToken.START_ARRAY || !isTaskList) {
          generator.writeFieldName(fieldName);
          generator.copyCurrentStructure(parser);
        } else if (taskList != null) {
          throw ApiException.badRequest(
              "only one 'entries', 'commands' or 'values' field is allowed");
        } else {
          TaskListInputStream listStream = new TaskListInputStream(fieldName, parser);
          taskList = store.put(listStream);
          count = listStream.count;
          listName = fieldName;
          unsafeEntry = listStream.unsafeEntry;
        }
      }
      generator.writeEndObject();
      if (taskList == null || parser.nextToken() != null) {
        return null;
      }
    }
    ObjectNode body = (ObjectNode) Json.MAPPER.readTree(otherFields.toByteArray());
    if (unsafeEntry != null) {
      List<String> command = new ArrayList<>();
      body.path(body.hasNonNull("command") ? "command" : "template")
          .forEach(argument -> command.add(argument.asText()));
      if (listName.equals(VALUES)) {
        PlaceholderRules.rejectCodeInjection(command, Stream.of(unsafeEntry));
      } else {
        SubmitRules.rejectCodeInjection(command, List.of(unsafeEntry));
      }
    }
    JsonNode array = body.path("array");
    if (array.isTextual() || array.isNull() || array.isMissingNode()) {
      body.put("array", SubmitRules.parseArray(array.textValue(), count).toString());
    }
    return new Result(Json.bytes(body), taskList, listName);
  }

  /** Keeps returning EOF, because Pekko's streams fail when they are read past their end. */
  private static final class StickyEofInputStream extends FilterInputStream {
    private boolean isAtEnd;

    StickyEofInputStream(InputStream in) {
      super(in);
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : buffer[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
      int count = isAtEnd ? -1 : super.read(buffer, offset, length);
      isAtEnd = count < 0;
      return count;
    }
  }

  /** Thrown when the body exceeds the limit even without its task list. */
  private static final class BodyTooLargeException extends IOException {
    private static final long serialVersionUID = 1L;
  }

  /** An output stream that fails once a byte limit is exceeded. */
  private static final class BoundedOutputStream extends OutputStream {
    private final OutputStream out;
    private long remainingBytes;

    BoundedOutputStream(OutputStream out, long maxBytes) {
      this.out = out;
      this.remainingBytes = maxBytes;
    }

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      remainingBytes -= length;
      if (remainingBytes < 0) {
        throw new BodyTooLargeException();
      }
      out.write(bytes, offset, length);
    }
  }

  /** Validates the array at the parser's position item by item and streams it as JSON. */
  private static final class TaskListInputStream extends InputStream {
    private final String fieldName;
    private final JsonParser parser;
    private byte[] chunk = {'['};
    private int position;
    private int count;
    private long totalBytes;
    private boolean isAtEnd;

    /**
     * The first entry that could be interpreted as code, or null. One such entry is enough to check
     * the command.
     */
    private String unsafeEntry;

    TaskListInputStream(String fieldName, JsonParser parser) {
      this.fieldName = fieldName;
      this.parser = parser;
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : buffer[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
      if (position == chunk.length) {
        if (isAtEnd) {
          return -1;
        }
        chunk = nextChunk();
        position = 0;
      }
      int copyLength = Math.min(length, chunk.length - position);
      System.arraycopy(chunk, position, buffer, offset, copyLength);
      position += copyLength;
      return copyLength;
    }

    private byte[] nextChunk() throws IOException {
      JsonToken token = parser.nextToken();
      if (token == JsonToken.END_ARRAY) {
        isAtEnd = true;
        return new byte[] {']'};
      }
      byte[] element = fieldName.equals(ENTRIES) ? readEntry(token) : readCommand(token);
      totalBytes += element.length;
      if (totalBytes > TASK_LIST_BYTES_MAX) {
        throw new ApiException(
            413,
            "too_large",
            "the list of tasks exceeds the limit of " + TASK_LIST_BYTES_MAX + " bytes",
            "split the list into several jobs, or pass file names instead of the data");
      }
      if (count++ == 0) {
        return element;
      }
      byte[] withComma = new byte[element.length + 1];
      withComma[0] = ',';
      System.arraycopy(element, 0, withComma, 1, element.length);
      return withComma;
    }

    private byte[] readEntry(JsonToken token) throws IOException {
      if (token != JsonToken.VALUE_STRING) {
        throw malformed("a string");
      }
      String line = readString();
      CommandArguments.checkLine(line, count + 1);
      if (unsafeEntry == null && !CommandTemplate.isTame(line)) {
        unsafeEntry = line;
      }
      return Json.bytes(line);
    }

    private byte[] readCommand(JsonToken token) throws IOException {
      List<String> arguments = new ArrayList<>();
      while (token == JsonToken.START_ARRAY && parser.nextToken() == JsonToken.VALUE_STRING) {
        arguments.add(readString());
      }
      if (arguments.isEmpty() || parser.currentToken() != JsonToken.END_ARRAY) {
        throw malformed("a non-empty array of strings");
      }
      if (fieldName.equals(COMMANDS)) {
        return Json.bytes(arguments);
      }
      if (unsafeEntry == null) {
        unsafeEntry =
            arguments.stream()
                .filter(value -> !CommandTemplate.isTame(value))
                .findFirst()
                .orElse(null);
      }
      return Json.bytes(PlaceholderRules.toEntry(arguments));
    }

    private String readString() throws IOException {
      String text = parser.getText();
      SpecFields.rejectNulCharacter(fieldName, text);
      return text;
    }

    private ApiException malformed(String expected) {
      return ApiException.badRequest("'" + fieldName + "[" + count + "]' must be " + expected);
    }
  }
}
