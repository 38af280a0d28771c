package dev.mosey.tools.client;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * An HTTP response from a node.
 *
 * @param from the node that responded
 * @param status the HTTP status code
 * @param headers the headers, keyed by lower-case name
 * @param body the raw body
 */
public record Response(Endpoint from, int status, Map<String, String> headers, byte[] body) {
  private static final int ERROR = 400;

  /** True if the status is below 400. */
  public boolean ok() {
    return status < ERROR;
  }

  /** Returns the header with this lower-case name, or null. */
  public String header(String name) {
    return headers.get(name);
  }

  /** Returns a numeric header, or the default if it is missing or invalid. */
  public long number(String name, long absent) {
    try {
      String text = headers.get(name);
      return text == null ? absent : Long.parseLong(text.trim());
    } catch (NumberFormatException notANumber) {
      return absent;
    }
  }

  /**
   * Parses the body of a successful response.
   *
   * @throws Failure if the node returned an error
   */
  public JsonValue json() {
    return orFail().parsed();
  }

  /**
   * Returns this response if it is successful.
   *
   * @throws Failure if the node returned an error
   */
  public Response orFail() {
    if (ok()) {
      return this;
    }
    throw failure();
  }

  /** True if the request failed because the job's home is unreachable. */
  public boolean isAway() {
    return !ok() && failure().code().equals("away");
  }

  /** Converts an error response to an exception. */
  public Failure failure() {
    JsonValue problem;
    try {
      problem = parsed();
    } catch (Failure notOurs) {
      return Failure.refused(
          "unexpected response from " + from + " (HTTP " + status + ")",
          "check that the address belongs to a Mosey node");
    }
    return new Failure(
        Failure.REFUSED,
        problem.text("code", "error"),
        problem.text("title", from + " returned HTTP " + status),
        problem.text("hint"));
  }

  private JsonValue parsed() {
    try {
      return JsonText.parse(new String(body, StandardCharsets.UTF_8));
    } catch (IllegalArgumentException malformed) {
      throw Failure.refused(
          "unexpected response from " + from + ": not valid JSON",
          "check that the address belongs to a Mosey node");
    }
  }
}
