package dev.mosey.node.gateway.auth;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Recognizes this machine's current host names for {@link Authenticator}. Only local files count,
 * because a DNS rebinding attack makes a foreign name resolve to this machine.
 *
 * @param root the directory that contains {@code proc} and {@code etc}
 */
record MachineNames(Path root) {
  /** The name must be in lower case. */
  boolean contains(String name) {
    Set<String> names = new HashSet<>();
    for (List<String> hostName : readLines("proc/sys/kernel/hostname")) {
      String shortName = hostName.getFirst().replaceFirst("\\..*", "");
      names.addAll(List.of(hostName.getFirst(), shortName, shortName + ".local"));
      for (List<String> line : readLines("etc/resolv.conf")) {
        if (List.of("search", "domain").contains(line.getFirst())) {
          line.stream().skip(1).forEach(domain -> names.add(shortName + "." + domain));
        }
      }
    }
    return names.contains(name)
        || readLines("etc/hosts").stream()
            .anyMatch(line -> line.contains(name) && !Collections.disjoint(line, names));
  }

  /** Returns the words of each line, without comments and trailing dots. */
  private List<List<String>> readLines(String file) {
    try {
      return Files.readAllLines(root.resolve(file), StandardCharsets.ISO_8859_1).stream()
          .map(line -> line.replaceFirst("#.*", "").strip().toLowerCase(Locale.ROOT))
          .map(line -> List.of((line + " ").split("\\.?\\s+")))
          .filter(words -> !words.isEmpty())
          .toList();
    } catch (IOException e) {
      return List.of();
    }
  }
}
