package dev.mosey.node.gateway;

import dev.mosey.node.home.HomeQuery;
import dev.mosey.protocol.api.JobView.State;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Parses the query parameters of a job listing. */
final class JobQueries {
  /** The maximum page size. */
  private static final int LIMIT_MAX = 10_000;

  private JobQueries() {}

  /**
   * Translates {@code mine=true} into a {@code user} filter, which every home understands. A home
   * that ignored {@code mine} would return all users' jobs, and the caller may be about to cancel
   * them.
   */
  static ApiRequest named(ApiRequest request) {
    return request.flag("mine") ? request.with("user", request.user()) : request;
  }

  static HomeQuery of(ApiRequest request) {
    Set<State> states = EnumSet.noneOf(State.class);
    for (String word : request.text("state").map(s -> s.split(",")).orElse(new String[0])) {
      try {
        states.add(State.of(word));
      } catch (IllegalArgumentException e) {
        throw ApiException.badRequest(
            "unknown job state '" + word + "'",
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
        instant(request, "since"),
        instant(request, "until"),
        (int) request.number("limit", 100, 1, LIMIT_MAX),
        request.text("after").orElse(null));
  }

  /** Returns a parameter that must have one of the given values. The first value is the default. */
  static String oneOf(ApiRequest request, String name, String... words) {
    String word = request.text(name).orElse(words[0]);
    if (!List.of(words).contains(word)) {
      throw ApiException.badRequest(
          "invalid value '" + word + "' for '" + name + "'", "use " + String.join(" or ", words));
    }
    return word;
  }

  private static Instant instant(ApiRequest request, String name) {
    try {
      return request.text(name).map(Instant::parse).orElse(null);
    } catch (DateTimeParseException e) {
      throw ApiException.badRequest(
          "invalid time '" + request.query().get(name) + "' for '" + name + "'",
          "use ISO 8601, such as 2030-01-31T08:00:00Z");
    }
  }

  /** Returns a copy of the query with a different limit and cursor. */
  static HomeQuery page(HomeQuery query, int most, String from) {
    return new HomeQuery(
        query.states(),
        query.user(),
        query.elements(),
        query.ended(),
        query.newest(),
        query.since(),
        query.until(),
        most,
        from);
  }
}
