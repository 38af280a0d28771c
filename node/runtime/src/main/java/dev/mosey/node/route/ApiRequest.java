package dev.mosey.node.route;

import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.json.Json;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.NullUnmarked;

/**
 * An authenticated API request, received over HTTP or from another node's gateway.
 *
 * @param method the HTTP method
 * @param path the segments after {@code /mosey/v1}
 * @param query the query parameters by name; the last value of a repeated parameter wins
 * @param user the requesting user
 * @param idempotencyKey the idempotency key, or null
 * @param body the request body, or an empty array if there is none
 */
@NullUnmarked
public record ApiRequest(
    String method,
    List<String> path,
    Map<String, String> query,
    String user,
    String idempotencyKey,
    byte[] body) {
  /** Creates a GET request without a user or a body. */
  public static ApiRequest get(String target) {
    return parse("GET", target, "", /* idempotencyKey= */ null, /* body= */ null);
  }

  /** Creates a POST request without a user or a body. */
  public static ApiRequest post(String target) {
    return parse("POST", target, "", /* idempotencyKey= */ null, /* body= */ null);
  }

  /** Returns a query parameter if it is present and not empty. */
  public Optional<String> text(String name) {
    return Optional.ofNullable(query.get(name)).filter(value -> !value.isEmpty());
  }

  /**
   * Returns a boolean parameter, or false if it is absent. Only true/false, 1/0 and yes/no are
   * accepted.
   */
  public boolean flag(String name) {
    return switch (text(name).orElse("false")) {
      case "true", "1", "yes" -> true;
      case "false", "0", "no" -> false;
      default ->
          throw ApiException.badRequest(
              "invalid value '" + query.get(name) + "' for '" + name + "': expected true or false");
    };
  }

  /** Returns an integer parameter within the given range, or the default if it is absent. */
  public long number(String name, long defaultValue, long min, long max) {
    String text = text(name).orElse(null);
    if (text == null) {
      return defaultValue;
    }
    try {
      long value = Long.parseLong(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below with the same message as an out-of-range value.
    }
    throw outOfRange(name, text, min, max);
  }

  private static ApiException outOfRange(String name, String text, Object min, Object max) {
    return ApiException.badRequest(
        "invalid value '%s' for '%s': expected a number from %s to %s"
            .formatted(text, name, min, max));
  }

  /** Returns a decimal parameter within the given range, or the default if it is absent. */
  public double decimal(String name, double defaultValue, double min, double max) {
    String text = text(name).orElse(null);
    if (text == null) {
      return defaultValue;
    }
    try {
      double value = Double.parseDouble(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException notANumber) {
      // Reported below with the same message as an out-of-range value.
    }
    throw outOfRange(name, text, min, max);
  }

  /**
   * Parses a client's JSON body. Unknown fields are rejected, because the client expects them to
   * have an effect.
   *
   * @throws ApiException 400 with the location of the error
   */
  public <T> T parseBody(Class<T> type) {
    try {
      return Json.parseStrictly(body, type);
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest(
          body.length == 0 ? "the request has no body" : e.getMessage(),
          "send one JSON object; see GET /mosey/v1/openapi.json for its fields");
    }
  }

  /**
   * Applies {@code after} and {@code limit} to a complete list. There is no default limit.
   *
   * @param cursorOf returns an item's unique name
   */
  public <T> Page<T> page(List<T> items, Function<T, String> cursorOf, List<String> notes) {
    String after = text("after").orElse(null);
    int start = after == null ? 0 : items.stream().map(cursorOf).toList().indexOf(after) + 1;
    if (after != null && start == 0) {
      throw ApiException.badRequest(
          "invalid value for 'after': expected the 'next' value of the previous page");
    }
    int end =
        (int) Math.min(items.size(), start + number("limit", items.size(), 1, Integer.MAX_VALUE));
    String next = end < items.size() ? cursorOf.apply(items.get(end - 1)) : null;
    return new Page<>(items.subList(start, end), next, /* incomplete= */ null, notes);
  }

  /** Returns the encoded path and query, for forwarding to another node. */
  public String target() {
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

  public ApiRequest withPath(List<String> newPath) {
    return new ApiRequest(method, newPath, query, user, idempotencyKey, body);
  }

  public ApiRequest withUser(String newUser) {
    return new ApiRequest(method, path, query, newUser, idempotencyKey, body);
  }

  public ApiRequest withBody(byte[] newBody) {
    return new ApiRequest(method, path, query, user, idempotencyKey, newBody);
  }

  /** Returns a copy with the query parameter added or replaced. */
  public ApiRequest withParameter(String name, String value) {
    Map<String, String> newQuery = new java.util.LinkedHashMap<>(query);
    newQuery.put(name, value);
    return new ApiRequest(method, path, newQuery, user, idempotencyKey, body);
  }

  /** Parses a request target such as {@code /a/b?c=d}. */
  public static ApiRequest parse(
      String method, String target, String user, String idempotencyKey, byte[] body) {
    int queryStart = target.indexOf('?');
    String path = queryStart < 0 ? target : target.substring(0, queryStart);
    List<String> segments =
        java.util.Arrays.stream(path.split("/"))
            .filter(segment -> !segment.isEmpty())
            .map(ApiRequest::decode)
            .toList();
    Map<String, String> query = new java.util.LinkedHashMap<>();
    if (queryStart >= 0) {
      for (String pair : target.substring(queryStart + 1).split("&")) {
        int separator = pair.indexOf('=');
        if (!pair.isEmpty()) {
          query.put(
              decode(separator < 0 ? pair : pair.substring(0, separator)),
              separator < 0 ? "true" : decode(pair.substring(separator + 1)));
        }
      }
    }
    return new ApiRequest(
        method, segments, query, user, idempotencyKey, body == null ? new byte[0] : body);
  }

  private static String encode(String text) {
    return java.net.URLEncoder.encode(text, java.nio.charset.StandardCharsets.UTF_8);
  }

  private static String decode(String text) {
    try {
      return java.net.URLDecoder.decode(text, java.nio.charset.StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest("invalid percent-encoding in the URL");
    }
  }
}
