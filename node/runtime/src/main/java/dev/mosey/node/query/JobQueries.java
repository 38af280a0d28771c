package dev.mosey.node.query;

import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.protocol.api.JobView.State;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullUnmarked;

/** Parses the query parameters of a job listing. */
@NullUnmarked
public final class JobQueries {
  /** The maximum page size. */
  private static final int LIMIT_MAX = 10_000;

  private JobQueries() {}

  /**
   * Translates {@code mine=true} into a {@code user} filter, which every home understands. A home
   * that ignored {@code mine} would return all users' jobs, and the caller may be about to cancel
   * them.
   */
  public static ApiRequest resolveMineFilter(ApiRequest request) {
    return request.flag("mine") ? request.withParameter("user", request.user()) : request;
  }

  public static HomeQuery parse(ApiRequest request) {
    Set<State> states = EnumSet.noneOf(State.class);
    for (String value : request.text("state").map(list -> list.split(",")).orElse(new String[0])) {
      try {
        states.add(State.of(value));
      } catch (IllegalArgumentException e) {
        throw ApiException.badRequest(
            "unknown job state '" + value + "'",
            "valid states: waiting held starting running moving frozen done failed cancelled lost"
                + " unknown");
      }
    }
    return new HomeQuery(
        states,
        request.text("user").orElse(null),
        request.flag("elements"),
        request.flag("ended") || states.stream().anyMatch(State::isEnd),
        oneOf(request, "order", "queue", "newest").equals("newest"),
        parseInstant(request, "since"),
        parseInstant(request, "until"),
        (int) request.number("limit", 100, 1, LIMIT_MAX),
        request.text("after").orElse(null),
        request.text("name").orElse(null));
  }

  /** Returns a parameter that must have one of the given values. The first value is the default. */
  public static String oneOf(ApiRequest request, String name, String... allowedValues) {
    String value = request.text(name).orElse(allowedValues[0]);
    if (!List.of(allowedValues).contains(value)) {
      throw ApiException.badRequest(
          "invalid value '" + value + "' for '" + name + "'",
          "use " + String.join(" or ", allowedValues));
    }
    return value;
  }

  private static Instant parseInstant(ApiRequest request, String name) {
    try {
      return request.text(name).map(Instant::parse).orElse(null);
    } catch (DateTimeParseException e) {
      throw ApiException.badRequest(
          "invalid time '" + request.query().get(name) + "' for '" + name + "'",
          "use ISO 8601, such as 2030-01-31T08:00:00Z");
    }
  }
}
