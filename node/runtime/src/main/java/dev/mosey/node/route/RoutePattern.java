package dev.mosey.node.route;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullUnmarked;

/** An HTTP method and a path template such as {@code jobs/{id}/cancel}. */
@NullUnmarked
public final class RoutePattern {
  private static final String WILDCARD = "*";

  private final String method;
  private final String template;

  /** The segments of the template, with a wildcard in place of each variable. */
  private final List<String> segments = new ArrayList<>();

  private final List<String> variables = new ArrayList<>();
  private final String name;

  RoutePattern(String method, String template) {
    this.method = method;
    this.template = template;
    for (String segment : template.split("/")) {
      if (segment.startsWith("{")) {
        variables.add(segment.substring(1, segment.length() - 1));
        segments.add(WILDCARD);
      } else {
        segments.add(segment);
      }
    }
    this.name = method + " " + String.join("/", segments);
  }

  /** Returns true if the decoded path is reserved for calls between nodes. */
  public static boolean isLocalPath(List<String> path) {
    return !path.isEmpty() && path.getFirst().equals("local");
  }

  boolean isLocal() {
    return isLocalPath(segments);
  }

  String method() {
    return method;
  }

  String template() {
    return template;
  }

  List<String> variables() {
    return List.copyOf(variables);
  }

  String name() {
    return name;
  }

  /** Returns true if this pattern matches every request that {@code other} matches. */
  boolean covers(RoutePattern other) {
    return matches(other.method, other.segments);
  }

  boolean matches(String requestMethod, List<String> path) {
    return method.equals(requestMethod) && matchesPath(path);
  }

  boolean matchesPath(List<String> path) {
    if (path.size() != segments.size()) {
      return false;
    }
    for (int i = 0; i < path.size(); i++) {
      if (!segments.get(i).equals(WILDCARD) && !segments.get(i).equals(path.get(i))) {
        return false;
      }
    }
    return true;
  }

  /** Returns the values of the variables in a path that matches this pattern. */
  public List<String> captures(List<String> path) {
    List<String> captures = new ArrayList<>();
    for (int i = 0; i < segments.size(); i++) {
      if (segments.get(i).equals(WILDCARD)) {
        captures.add(path.get(i));
      }
    }
    return captures;
  }
}
