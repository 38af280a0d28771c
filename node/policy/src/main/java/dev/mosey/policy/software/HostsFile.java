package dev.mosey.policy.software;

import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Adds the names in a home's {@code /etc/hosts} to a host's. */
public final class HostsFile {
  /** The file's path on every machine. */
  public static final String PATH = "/etc/hosts";

  /** On another machine, loopback and unspecified addresses would lead to that machine. */
  private static final Pattern LOCAL_ADDRESS =
      Pattern.compile("127\\..*|0\\.0\\.0\\.0|[0:]+1?|f[ef]0.:.*");

  private HostsFile() {}

  /** Returns the host's text, followed by the names that it lacks. */
  public static String merge(String host, String home) {
    Set<String> known =
        host.toLowerCase(Locale.ROOT)
            .lines()
            .flatMap(line -> words(line).stream().skip(1))
            .collect(Collectors.toSet());
    StringBuilder added = new StringBuilder();
    for (String line : home.lines().toList()) {
      List<String> words = words(line);
      List<String> names =
          words.stream()
              .skip(1)
              .filter(name -> !known.contains(name.toLowerCase(Locale.ROOT)))
              .toList();
      if (!names.isEmpty() && !LOCAL_ADDRESS.matcher(words.getFirst()).matches()) {
        added.append(words.getFirst() + " " + String.join(" ", names) + "\n");
      }
    }
    return added.isEmpty() ? host : host + "\n" + added;
  }

  private static List<String> words(String line) {
    return List.of(line.replaceFirst("#.*", "").strip().split("\\s+"));
  }
}
