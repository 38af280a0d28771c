package dev.mosey.node.gateway;

import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * An authenticated API request, received over HTTP or from another node's gateway.
 *
 * @param method the HTTP method
 * @param path the segments after {@code /mosey/v1}
 * @param query the query parameters by name; the last value of a repeated parameter wins
 * @param user the requesting user
 * @param key the idempotency key, or null
 * @param body the request body, or an empty array if there is none
 */
record ApiRequest(
    String method,
    List<String> path,
    Map<String, String> query,
    String user,
    String key,
    byte[] body) {
  /** Returns a query parameter if it is present and not empty. */
  Optional<String> text(String name) {
    return Optional.ofNullable(query.get(name)).filter(value -> !value.isEmpty());
  }

  /**
   * Returns a boolean parameter, or false if it is absent. Only true/false, 1/0 and yes/no are
   * accepted.
   */
  boolean flag(String name) {
    return switch (text(name).orElse("false")) {
      case "true", "1", "yes" -> true;
      case "false", "0", "no" -> false;
      default ->
          throw ApiException.badRequest(
              "invalid value '" + query.get(name) + "' for '" + name + "': expected true or false",
              null);
    };
  }

  /** Returns an integer parameter within the given range, or the default if it is absent. */
  long number(String name, long absent, long min, long max) {
    String text = text(name).orElse(null);
    if (text == null) {
      return absent;
    }
    try {
      long value = Long.parseLong(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below with the same message as an out-of-range value.
    }
    throw outside(name, text, min, max);
  }

  private static ApiException outside(String name, String text, Object min, Object max) {
    return ApiException.badRequest(
        "invalid value '%s' for '%s': expected a number from %s to %s"
            .formatted(text, name, min, max),
        null);
  }

  /** Returns a decimal parameter within the given range, or the default if it is absent. */
  double decimal(String name, double absent, double min, double max) {
    String text = text(name).orElse(null);
    if (text == null) {
      return absent;
    }
    try {
      double value = Double.parseDouble(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below with the same message as an out-of-range value.
    }
    throw outside(name, text, min, max);
  }

  /**
   * Parses a client's JSON body. Unknown fields are rejected, because the client expects them to
   * have an effect.
   *
   * @throws ApiException 400 with the location of the error
   */
  <T> T json(Class<T> type) {
    try {
      return Json.parseStrictly(body, type);
    } catch (IllegalArgumentException wrong) {
      throw ApiException.badRequest(
          body.length == 0 ? "the request has no body" : wrong.getMessage(),
          "send one JSON object; see GET /mosey/v1/openapi.json for its fields");
    }
  }

  /** Returns the encoded path and query, for forwarding to another node. */
  String target() {
    StringBuilder target = new StringBuilder();
    for (String segment : path) {
      target.append('/').append(encode(segment));
    }
    char separator = '?';
    for (Map.Entry<String, String> entry : query.entrySet()) {
      target
          .append(separator)
          .append(encode(entry.getKey()))
          .append('=')
          .append(encode(entry.getValue()));
      separator = '&';
    }
    return target.toString();
  }

  ApiRequest at(List<String> other) {
    return new ApiRequest(method, other, query, user, key, body);
  }

  ApiRequest saying(byte[] other) {
    return new ApiRequest(method, path, query, user, key, other);
  }

  /** Returns a copy with the query parameter added or replaced. */
  ApiRequest with(String name, String value) {
    Map<String, String> more = new java.util.LinkedHashMap<>(query);
    more.put(name, value);
    return new ApiRequest(method, path, more, user, key, body);
  }

  /** Parses a request target such as {@code /a/b?c=d}. */
  static ApiRequest parse(String method, String target, String user, String key, byte[] body) {
    int mark = target.indexOf('?');
    String path = mark < 0 ? target : target.substring(0, mark);
    List<String> segments =
        java.util.Arrays.stream(path.split("/"))
            .filter(s -> !s.isEmpty())
            .map(ApiRequest::decode)
            .toList();
    Map<String, String> query = new java.util.LinkedHashMap<>();
    if (mark >= 0) {
      for (String pair : target.substring(mark + 1).split("&")) {
        int equals = pair.indexOf('=');
        if (!pair.isEmpty()) {
          query.put(
              decode(equals < 0 ? pair : pair.substring(0, equals)),
              equals < 0 ? "true" : decode(pair.substring(equals + 1)));
        }
      }
    }
    return new ApiRequest(method, segments, query, user, key, body == null ? new byte[0] : body);
  }

  private static String encode(String text) {
    return java.net.URLEncoder.encode(text, java.nio.charset.StandardCharsets.UTF_8);
  }

  private static String decode(String text) {
    try {
      return java.net.URLDecoder.decode(text, java.nio.charset.StandardCharsets.UTF_8);
    } catch (IllegalArgumentException malformed) {
      throw ApiException.badRequest("invalid percent-encoding in the URL", null);
    }
  }
}
