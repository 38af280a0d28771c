package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * An HTTP response from a node.
 *
 * @param endpoint the node that responded
 * @param status the HTTP status code
 * @param headers the headers, keyed by lower-case name
 * @param body the raw body
 */
public record Response(Endpoint endpoint, int status, Map<String, String> headers, byte[] body) {
  private static final int FIRST_ERROR_STATUS = 400;

  /** True if the status is below 400. */
  public boolean isOk() {
    return status < FIRST_ERROR_STATUS;
  }

  /** Returns the header with this lower-case name, or null. */
  public String header(String name) {
    return headers.get(name);
  }

  /** Returns a numeric header, or the default if it is missing or invalid. */
  public long longHeader(String name, long defaultValue) {
    try {
      String text = headers.get(name);
      return text == null ? defaultValue : Long.parseLong(text.trim());
    } catch (NumberFormatException e) {
      return defaultValue;
    }
  }

  /**
   * Parses the body of a successful response.
   *
   * @throws Failure if the node returned an error
   */
  public JsonValue json() {
    return orFail().parseBody();
  }

  /**
   * Returns this response if it is successful.
   *
   * @throws Failure if the node returned an error
   */
  public Response orFail() {
    if (isOk()) {
      return this;
    }
    throw failure();
  }

  /** True if the request failed because the job's home is unreachable. */
  public boolean isHomeUnreachable() {
    return !isOk() && failure().code().equals("away");
  }

  /** Converts an error response to an exception. */
  public Failure failure() {
    JsonValue problem;
    try {
      problem = parseBody();
    } catch (Failure e) {
      return Failure.refused(
          "unexpected response from " + endpoint + " (HTTP " + status + ")",
          "check that the address belongs to a Mosey node");
    }
    return new Failure(
        Failure.REFUSED,
        problem.text("code", "error"),
        problem.text("title", endpoint + " returned HTTP " + status),
        problem.text("hint"));
  }

  private JsonValue parseBody() {
    try {
      return JsonText.parse(new String(body, StandardCharsets.UTF_8));
    } catch (IllegalArgumentException e) {
      throw Failure.refused(
          "unexpected response from " + endpoint + ": not valid JSON",
          "check that the address belongs to a Mosey node");
    }
  }
}
