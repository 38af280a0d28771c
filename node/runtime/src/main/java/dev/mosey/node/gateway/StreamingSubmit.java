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
 * A submit that is larger than other requests may be, because of its lines ({@code entries}), or
 * because each task has a command of its own ({@code commands}). They go to the blob store as they
 * come, so that never more than one of them is in memory.
 */
final class StreamingSubmit {
  /** What the lines of one job may take together. */
  static final long LINES_BYTES_MAX = 256 << 20;

  private static final String LINES = "entries";
  private static final String COMMANDS = "commands";

  /** Keeps what the stream has; fails with what that fails with. */
  @FunctionalInterface
  interface Store {
    Blob put(InputStream bytes) throws IOException;
  }

  /**
   * What came.
   *
   * @param body without the lines, if these are kept; an array takes their place
   * @param lines null when the whole body is no larger than others
   */
  record Taken(byte[] body, Blob lines) {}

  private final long bodyBytesMax;
  private final Store store;

  StreamingSubmit(long bodyBytesMax, Store store) {
    this.bodyBytesMax = bodyBytesMax;
    this.store = store;
  }

  /**
   * Reads a body to its end, also when it is refused: most clients look for an answer only when
   * they have sent everything.
   *
   * @return null when it is too large for other reasons than its lines
   * @throws ApiException when its lines can't be taken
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
      // What follows is still to be read.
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

  /** Pekko's streams fail when they are read again after their end. */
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

  /** The rest of a body has grown too large. */
  private static final class TooLarge extends IOException {
    private static final long serialVersionUID = 1L;
  }

  /** Takes so many bytes and no more. */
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

  /** The array of texts that a parser is at the beginning of, as JSON again. */
  private static final class Lines extends InputStream {
    private final String name;
    private final JsonParser from;
    private byte[] part = {'['};
    private int given;
    private int count;
    private long bytes;
    private boolean ended;

    /** The first one that a program could misread; the others are as good or bad. */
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
