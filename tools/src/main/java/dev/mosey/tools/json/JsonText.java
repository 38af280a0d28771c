package dev.mosey.tools.json;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Reads and writes {@link JsonValue}. */
public final class JsonText {
  private static final int DEPTH_MAX = 100;

  private final String text;
  private int position;
  private int depth;

  private JsonText(String text) {
    this.text = text;
  }

  /**
   * Parses one value.
   *
   * @throws IllegalArgumentException if the text is invalid; the message includes the position
   */
  public static JsonValue parse(String text) {
    JsonText reader = new JsonText(text);
    JsonValue value = reader.readValue();
    reader.skipWhitespace();
    if (reader.position < text.length()) {
      throw reader.syntaxError("unexpected text after the value");
    }
    return value;
  }

  private JsonValue readValue() {
    skipWhitespace();
    if (++depth > DEPTH_MAX) {
      throw syntaxError("nesting is too deep");
    }
    JsonValue value =
        switch (peek()) {
          case '{' -> readObject();
          case '[' -> readArray();
          case '"' -> new JsonValue.Text(readString());
          default -> readLiteral();
        };
    depth--;
    return value;
  }

  private JsonValue readObject() {
    Map<String, JsonValue> members = new LinkedHashMap<>();
    position++;
    skipWhitespace();
    if (peek() == '}') {
      position++;
      return new JsonValue.Members(members);
    }
    while (true) {
      skipWhitespace();
      if (peek() != '"') {
        throw syntaxError("expected a field name");
      }
      String name = readString();
      skipWhitespace();
      expect(':');
      members.put(name, readValue());
      skipWhitespace();
      if (peek() == '}') {
        position++;
        return new JsonValue.Members(members);
      }
      expect(',');
    }
  }

  private JsonValue readArray() {
    List<JsonValue> items = new ArrayList<>();
    position++;
    skipWhitespace();
    if (peek() == ']') {
      position++;
      return new JsonValue.Items(items);
    }
    while (true) {
      items.add(readValue());
      skipWhitespace();
      if (peek() == ']') {
        position++;
        return new JsonValue.Items(items);
      }
      expect(',');
    }
  }

  private JsonValue readLiteral() {
    int start = position;
    while (position < text.length() && ",]} \t\r\n".indexOf(text.charAt(position)) < 0) {
      position++;
    }
    String token = text.substring(start, position);
    switch (token) {
      case "null":
        return JsonValue.Literal.NULL;
      case "true", "false":
        return new JsonValue.Literal(token);
      default:
        if (!isNumber(token)) {
          position = start;
          throw syntaxError("expected a value");
        }
        return new JsonValue.Literal(token);
    }
  }

  private static boolean isNumber(String token) {
    if (token.isEmpty()) {
      return false;
    }
    for (int i = 0; i < token.length(); i++) {
      if ("0123456789+-.eE".indexOf(token.charAt(i)) < 0) {
        return false;
      }
    }
    try {
      Double.parseDouble(token);
      return true;
    } catch (NumberFormatException e) {
      return false;
    }
  }

  private String readString() {
    int start = ++position;
    while (position < text.length()
        && text.charAt(position) != '"'
        && text.charAt(position) != '\\') {
      position++;
    }
    if (position < text.length() && text.charAt(position) == '"') {
      return text.substring(start, position++);
    }
    StringBuilder result = new StringBuilder(text.substring(start, position));
    while (true) {
      char c = peek();
      position++;
      if (c == '"') {
        return result.toString();
      }
      result.append(c == '\\' ? readEscape() : c);
    }
  }

  private char readEscape() {
    char c = peek();
    position++;
    return switch (c) {
      case 'n' -> '\n';
      case 't' -> '\t';
      case 'r' -> '\r';
      case 'b' -> '\b';
      case 'f' -> '\f';
      case 'u' -> {
        if (position + 4 > text.length()) {
          throw syntaxError("unexpected end of input");
        }
        position += 4;
        try {
          yield (char) Integer.parseInt(text, position - 4, position, 16);
        } catch (NumberFormatException e) {
          throw syntaxError("invalid escape sequence");
        }
      }
      case '"', '\\', '/' -> c;
      default -> throw syntaxError("invalid escape sequence");
    };
  }

  private void skipWhitespace() {
    while (position < text.length() && " \t\r\n".indexOf(text.charAt(position)) >= 0) {
      position++;
    }
  }

  private char peek() {
    if (position >= text.length()) {
      throw syntaxError("unexpected end of input");
    }
    return text.charAt(position);
  }

  private void expect(char c) {
    if (peek() != c) {
      throw syntaxError("expected '" + c + "'");
    }
    position++;
  }

  private IllegalArgumentException syntaxError(String problem) {
    return new IllegalArgumentException("invalid JSON: " + problem + " at position " + position);
  }

  /** Writes a value on one line. */
  public static String write(JsonValue value) {
    StringBuilder out = new StringBuilder();
    write(value, out);
    return out.toString();
  }

  private static void write(JsonValue value, StringBuilder out) {
    switch (value) {
      case JsonValue.Literal literal -> out.append(literal.token());
      case JsonValue.Text string -> quote(string.value(), out);
      case JsonValue.Items items -> {
        char separator = '[';
        for (JsonValue item : items.values()) {
          out.append(separator);
          write(item, out);
          separator = ',';
        }
        out.append(items.values().isEmpty() ? "[]" : "]");
      }
      case JsonValue.Members members -> {
        char separator = '{';
        for (Map.Entry<String, JsonValue> member : members.entries().entrySet()) {
          out.append(separator);
          quote(member.getKey(), out);
          out.append(':');
          write(member.getValue(), out);
          separator = ',';
        }
        out.append(members.entries().isEmpty() ? "{}" : "}");
      }
    }
  }

  private static void quote(String text, StringBuilder out) {
    out.append('"');
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      switch (c) {
        case '"' -> out.append("\\\"");
        case '\\' -> out.append("\\\\");
        case '\n' -> out.append("\\n");
        case '\r' -> out.append("\\r");
        case '\t' -> out.append("\\t");
        default -> {
          if (c < ' ' || isLoneSurrogate(text, i)) {
            out.append("\\u").append(HexFormat.of().toHexDigits(c));
          } else {
            out.append(c);
          }
        }
      }
    }
    out.append('"');
  }

  /**
   * Detects an unpaired surrogate, which represents an undecodable byte and has no UTF-8 encoding.
   */
  private static boolean isLoneSurrogate(String text, int position) {
    char c = text.charAt(position);
    return Character.isLowSurrogate(c)
        ? position == 0 || !Character.isHighSurrogate(text.charAt(position - 1))
        : Character.isHighSurrogate(c)
            && !Character.isSupplementaryCodePoint(text.codePointAt(position));
  }

  /** Formats a number, omitting the fraction of integers. */
  static String formatNumber(Number number) {
    double value = number.doubleValue();
    boolean isInteger = value == Math.rint(value) && Math.abs(value) < 1e15;
    return isInteger ? Long.toString(number.longValue()) : number.toString();
  }
}
