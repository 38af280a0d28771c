package dev.mosey.node.gateway;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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

/**
 * Reads a submit request that exceeds the normal body limit because of its task list ({@code
 * entries} or {@code commands}). The list is streamed into the blob store, so only one item is in
 * memory at a time.
 */
final class StreamingSubmit {
  /** The maximum total size of one job's task list. */
  static final long LINES_BYTES_MAX = 256 << 20;

  private static final String LINES = "entries";
  private static final String COMMANDS = "commands";

  /** Stores a stream as a blob and propagates the stream's exceptions. */
  @FunctionalInterface
  interface Store {
    Blob put(InputStream bytes) throws IOException;
  }

  /**
   * The request as read.
   *
   * @param body the request body; a stored task list is replaced by an {@code array} field
   * @param lines the stored task list, or null if the whole body is within the normal limit
   */
  record Taken(byte[] body, Blob lines) {}

  private final long bodyBytesMax;
  private final Store store;

  StreamingSubmit(long bodyBytesMax, Store store) {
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
  Taken read(InputStream from) throws IOException {
    InputStream in = new Ending(from);
    byte[] begin = in.readNBytes((int) bodyBytesMax + 1);
    if (begin.length <= bodyBytesMax) {
      return new Taken(begin, null);
    }
    try {
      return split(new SequenceInputStream(new ByteArrayInputStream(begin), in));
    } catch (JsonProcessingException | TooLarge refused) {
      return null;
    } finally {
      in.transferTo(OutputStream.nullOutputStream());
    }
  }

  private Taken split(InputStream all) throws IOException {
    Blob lines = null;
    int count = 0;
    String wild = null;
    ByteArrayOutputStream rest = new ByteArrayOutputStream();
    try (JsonParser from = Json.MAPPER.createParser(all);
        JsonGenerator to = Json.MAPPER.createGenerator(new Bounded(rest, bodyBytesMax))) {
      // The caller still has to drain the stream.
      from.disable(JsonParser.Feature.AUTO_CLOSE_SOURCE);
      if (from.nextToken() != JsonToken.START_OBJECT) {
        return null;
      }
      to.writeStartObject();
      while (from.nextToken() == JsonToken.FIELD_NAME) {
        String name = from.currentName();
        boolean large = name.equals(LINES) || name.equals(COMMANDS);
        if (from.nextToken() != JsonToken.START_ARRAY || !large) {
          to.writeFieldName(name);
          to.copyCurrentStructure(from);
        } else if (lines != null) {
          throw ApiException.badRequest(
              "only one '" + LINES + "' or '" + COMMANDS + "' field is allowed", null);
        } else {
          Lines read = new Lines(name, from);
          lines = store.put(read);
          count = read.count;
          wild = read.wild;
        }
      }
      to.writeEndObject();
      if (lines == null || from.nextToken() != null) {
        return null;
      }
    }
    ObjectNode body = (ObjectNode) Json.MAPPER.readTree(rest.toByteArray());
    if (wild != null) {
      List<String> command = new ArrayList<>();
      body.path("command").forEach(word -> command.add(word.asText()));
      SubmitRules.refuseMisread(command, List.of(wild));
    }
    JsonNode array = body.path("array");
    if (array.isTextual() || array.isNull() || array.isMissingNode()) {
      body.put("array", SubmitRules.array(array.textValue(), count).toString());
    }
    return new Taken(Json.bytes(body), lines);
  }

  /** Keeps returning EOF, because Pekko's streams fail when they are read past their end. */
  private static final class Ending extends FilterInputStream {
    private boolean ended;

    Ending(InputStream in) {
      super(in);
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int at, int length) throws IOException {
      int count = ended ? -1 : super.read(into, at, length);
      ended = count < 0;
      return count;
    }
  }

  /** Thrown when the body exceeds the limit even without its task list. */
  private static final class TooLarge extends IOException {
    private static final long serialVersionUID = 1L;
  }

  /** An output stream that fails once a byte limit is exceeded. */
  private static final class Bounded extends OutputStream {
    private final OutputStream to;
    private long left;

    Bounded(OutputStream to, long most) {
      this.to = to;
      this.left = most;
    }

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) throws IOException {
      left -= length;
      if (left < 0) {
        throw new TooLarge();
      }
      to.write(bytes, from, length);
    }
  }

  /** Validates the array at the parser's position item by item and streams it as JSON. */
  private static final class Lines extends InputStream {
    private final String name;
    private final JsonParser from;
    private byte[] part = {'['};
    private int given;
    private int count;
    private long bytes;
    private boolean ended;

    /**
     * The first entry that could be interpreted as code, or null. One such entry is enough to check
     * the command.
     */
    private String wild;

    Lines(String name, JsonParser from) {
      this.name = name;
      this.from = from;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int at, int length) throws IOException {
      if (given == part.length) {
        if (ended) {
          return -1;
        }
        part = next();
        given = 0;
      }
      int step = Math.min(length, part.length - given);
      System.arraycopy(part, given, into, at, step);
      given += step;
      return step;
    }

    private byte[] next() throws IOException {
      JsonToken token = from.nextToken();
      if (token == JsonToken.END_ARRAY) {
        ended = true;
        return new byte[] {']'};
      }
      byte[] element = name.equals(LINES) ? line(token) : command(token);
      bytes += element.length;
      if (bytes > LINES_BYTES_MAX) {
        throw new ApiException(
            413,
            "too_large",
            "the list of tasks exceeds the limit of " + LINES_BYTES_MAX + " bytes",
            "split the list into several jobs, or pass file names instead of the data");
      }
      if (count++ == 0) {
        return element;
      }
      byte[] next = new byte[element.length + 1];
      next[0] = ',';
      System.arraycopy(element, 0, next, 1, element.length);
      return next;
    }

    private byte[] line(JsonToken token) throws IOException {
      if (token != JsonToken.VALUE_STRING) {
        throw malformed("a string");
      }
      String line = text();
      CommandArguments.checkLine(line, count + 1);
      if (wild == null && !CommandTemplate.isTame(line)) {
        wild = line;
      }
      return Json.bytes(line);
    }

    private byte[] command(JsonToken token) throws IOException {
      List<String> words = new ArrayList<>();
      while (token == JsonToken.START_ARRAY && from.nextToken() == JsonToken.VALUE_STRING) {
        words.add(text());
      }
      if (words.isEmpty() || from.currentToken() != JsonToken.END_ARRAY) {
        throw malformed("a non-empty array of strings");
      }
      return Json.bytes(words);
    }

    private String text() throws IOException {
      String text = from.getText();
      SubmitRules.refuseZero(name, text);
      return text;
    }

    private ApiException malformed(String wanted) {
      return ApiException.badRequest("'" + name + "[" + count + "]' must be " + wanted, null);
    }
  }
}
