package dev.mosey.node.gateway.http;

import dev.mosey.protocol.api.Problem;
import org.apache.pekko.event.LoggingAdapter;
import org.apache.pekko.http.ParsingErrorHandler;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.scaladsl.model.ErrorInfo;
import org.apache.pekko.http.scaladsl.model.StatusCode;
import org.apache.pekko.http.scaladsl.settings.ServerSettings;

/**
 * Responds to unparsable HTTP requests with problem+json, like all other errors. Configured in
 * {@code mosd-pekko.conf}.
 */
public final class MalformedRequests extends ParsingErrorHandler {
  private static final int TITLE_MAX = 200;

  /** Called by Pekko through reflection. */
  public MalformedRequests() {}

  @Override
  public HttpResponse handle(
      StatusCode status, ErrorInfo error, LoggingAdapter log, ServerSettings settings) {
    String line = error.summary().lines().findFirst().orElse("").replace("`", "");
    String title = "malformed HTTP request: " + line;
    return HttpServer.problemResponse(
        Problem.of(
            status.intValue(),
            "malformed",
            title.length() > TITLE_MAX ? title.substring(0, TITLE_MAX) : title,
            "send a valid HTTP/1.1 request (RFC 9112)"));
  }
}
