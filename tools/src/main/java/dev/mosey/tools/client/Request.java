package dev.mosey.tools.client;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * An HTTP request to a node.
 *
 * @param method the HTTP method
 * @param target the absolute path and query
 * @param headers headers in addition to the standard ones
 * @param body the body, or null
 * @param trailingFile a file to send after the body, followed by a closing brace; or null
 * @param extraTimeout time added to the normal response timeout
 */
public record Request(
    String method,
    String target,
    Map<String, String> headers,
    byte[] body,
    Path trailingFile,
    Duration extraTimeout) {
  private static final String PREFIX = "/mosey/v1";

  /** Creates a GET request for a path under {@code /mosey/v1}. */
  public static Request get(String path) {
    return withoutBody("GET", PREFIX + path, Map.of());
  }

  /** Creates a GET request for an absolute path, such as a Pekko Management route. */
  public static Request getAbsolute(String target) {
    return withoutBody("GET", target, Map.of());
  }

  /** Creates a request with a JSON body for a path under {@code /mosey/v1}. */
  public static Request json(String method, String path, Object json) {
    return raw(
        method,
        path,
        Map.of("Content-Type", "application/json"),
        json == null ? new byte[0] : json.toString().getBytes(StandardCharsets.UTF_8));
  }

  /** Creates a POST request with an empty body for a path under {@code /mosey/v1}. */
  public static Request post(String path) {
    return json("POST", path, "");
  }

  /** Creates a request with a binary body for a path under {@code /mosey/v1}. */
  public static Request raw(String method, String path, Map<String, String> headers, byte[] body) {
    return new Request(
        method, PREFIX + path, headers, body, /* trailingFile= */ null, Duration.ZERO);
  }

  /** Creates a PUT request under {@code /mosey/v1} whose body is streamed separately. */
  static Request put(String path, long length) {
    Map<String, String> headers =
        Map.of("Content-Type", "application/octet-stream", "Content-Length", Long.toString(length));
    return withoutBody("PUT", PREFIX + path, headers);
  }

  private static Request withoutBody(String method, String target, Map<String, String> headers) {
    return new Request(
        method, target, headers, /* body= */ null, /* trailingFile= */ null, Duration.ZERO);
  }

  /** Returns a copy without body or headers, for {@link Client#openRequestStream}. */
  public Request streamed() {
    return withoutBody(method, target, Map.of()).withExtraTimeout(extraTimeout);
  }

  /** Returns a HEAD request for the same target. */
  public Request head() {
    return withoutBody("HEAD", target, headers).withExtraTimeout(extraTimeout);
  }

  /** Returns a copy with an additional header. */
  public Request with(String name, String value) {
    Map<String, String> newHeaders = new LinkedHashMap<>(headers);
    newHeaders.put(name, value);
    return new Request(method, target, newHeaders, body, trailingFile, extraTimeout);
  }

  /** Returns a copy whose JSON body has an additional member, streamed from a JSON file. */
  public Request with(String member, Path value) {
    String unclosedJson = new String(body, StandardCharsets.UTF_8).replaceFirst("}$", "");
    String comma = unclosedJson.length() == 1 ? "" : ",";
    byte[] bodyPrefix =
        (unclosedJson + comma + '"' + member + "\":").getBytes(StandardCharsets.UTF_8);
    return new Request(method, target, headers, bodyPrefix, value, extraTimeout);
  }

  /** Returns a copy that allows extra time for the response. */
  public Request withExtraTimeout(Duration timeout) {
    return new Request(method, target, headers, body, trailingFile, timeout);
  }

  /** Returns a copy with an additional query parameter. */
  Request withQuery(String parameter) {
    String newTarget = target + (target.indexOf('?') < 0 ? "?" : "&") + parameter;
    return new Request(method, newTarget, headers, body, trailingFile, extraTimeout);
  }

  boolean isReadOnly() {
    return method.equals("GET") || method.equals("HEAD");
  }

  /** True if the receiving node can deduplicate the request by its key. */
  boolean hasIdempotencyKey() {
    return headers.containsKey("Idempotency-Key");
  }

  boolean isIdempotent() {
    return isReadOnly() || method.equals("PUT");
  }
}
