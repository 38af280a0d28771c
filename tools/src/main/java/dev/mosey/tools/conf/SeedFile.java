package dev.mosey.tools.conf;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Parses a seed list with one {@code HOST:PORT} or {@code HOST} per line, or a MOSIX map: {@code
 * FIRST-HOST COUNT [FLAGS]} as in {@code mosix.map}, or openMosix's {@code NUMBER IP COUNT}. A
 * {@code #} starts a comment. Not thread-safe.
 */
final class SeedFile {
  /** A longer list only adds overhead, because one reachable seed is enough. */
  static final int SEEDS_MAX = 1000;

  private static final Pattern HOST = Pattern.compile("[A-Za-z0-9_.-]+|\\[?[0-9A-Fa-f:.]+]?");
  private static final Pattern NUMBER = Pattern.compile("\\d{1,8}");
  private static final Pattern FLAGS = Pattern.compile("[op]+");

  private final String fileName;
  private final int defaultPort;
  private final HostResolver resolver;
  private final Set<String> seeds = new LinkedHashSet<>();
  private final List<Failure> errors = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private int lineNumber;

  @FunctionalInterface
  interface HostResolver {
    /** Resolves a host name like {@link InetAddress#getByName}. */
    InetAddress resolve(String host) throws UnknownHostException;
  }

  /**
   * Creates a parser.
   *
   * @param fileName the file name, for messages
   * @param defaultPort the port for seeds that specify none
   * @param resolver resolves the first host of a range
   */
  SeedFile(String fileName, int defaultPort, HostResolver resolver) {
    this.fileName = fileName;
    this.defaultPort = defaultPort;
    this.resolver = resolver;
  }

  /** Returns the distinct seeds in file order. */
  List<String> seeds() {
    return List.copyOf(seeds);
  }

  /** Returns the errors, each with its location. */
  List<Failure> errors() {
    return List.copyOf(errors);
  }

  /** Returns a message for each ignored entry, with file name and line number. */
  List<String> notes() {
    return List.copyOf(notes);
  }

  void read(List<String> lines) {
    for (String rawLine : lines) {
      lineNumber++;
      String content = rawLine.replaceFirst("#.*", "").strip();
      if (!content.isEmpty()) {
        read(content.split("\\s+"));
      }
    }
    if (seeds.isEmpty() && errors.isEmpty()) {
      errors.add(
          Failure.refused("no seeds found in " + fileName, "to clear the list, run 'setpe -off'"));
    }
    if (seeds.size() > SEEDS_MAX) {
      errors.add(
          Failure.refused(
              fileName + " lists more than " + SEEDS_MAX + " hosts",
              "list only a few stable nodes; the others are discovered through them"));
    }
  }

  private void read(String[] fields) {
    boolean hasNodeNumber = fields.length == 3 && NUMBER.matcher(fields[0]).matches();
    if (fields.length == 1) {
      addSeed(fields[0]);
    } else if (hasNodeNumber && fields[2].equalsIgnoreCase("ALIAS")) {
      addNote("ignoring alias " + fields[1] + ": a seed needs only one address");
    } else if (hasNodeNumber && NUMBER.matcher(fields[2]).matches()) {
      addRange(fields[1], fields[2]);
    } else if (fields.length <= 3 && NUMBER.matcher(fields[1]).matches()) {
      if (fields.length == 3 && !checkFlags(fields[2])) {
        addError("invalid MOSIX map flags '" + fields[2] + "': expected o, p or both", null);
      } else {
        addRange(fields[0], fields[1]);
      }
    } else {
      addError(
          "line is neither a seed nor a MOSIX map entry",
          "write HOST:PORT or FIRST-HOST COUNT on each line");
    }
  }

  private boolean checkFlags(String flags) {
    if (!FLAGS.matcher(flags).matches()) {
      return false;
    }
    if (flags.contains("o")) {
      addNote(
          "ignoring flag o (only for programs started with -G): define partner clusters with setcl"
              + " instead");
    }
    if (flags.contains("p")) {
      addNote(
          "ignoring flag p (nearby host, no compression): Mosey measures the cost of migration");
    }
    return true;
  }

  private void addSeed(String text) {
    try {
      seeds.add(parseSeed(text, defaultPort));
    } catch (Failure e) {
      addError(e.getMessage(), e.hint());
    }
  }

  private void addRange(String firstHost, String count) {
    int hostCount = Integer.parseInt(count);
    if (!HOST.matcher(firstHost).matches()) {
      addError("invalid host name or address '" + firstHost + "'", null);
    } else if (hostCount < 1 || hostCount > SEEDS_MAX) {
      addError(
          "invalid host count " + count + ": expected 1 to " + SEEDS_MAX,
          "list only a few stable nodes; the others are discovered through them");
    } else if (hostCount == 1) {
      seeds.add(withDefaultPort(firstHost));
    } else {
      try {
        byte[] address = resolver.resolve(firstHost).getAddress();
        for (int i = 0; i < hostCount; i++) {
          seeds.add(withDefaultPort(InetAddress.getByAddress(address).getHostAddress()));
          if (!increment(address) && i + 1 < hostCount) {
            addError(
                "a range of "
                    + count
                    + " hosts from "
                    + firstHost
                    + " runs past the last IP address",
                null);
            return;
          }
        }
      } catch (UnknownHostException e) {
        addError(
            "cannot resolve '" + firstHost + "', the first of a range of " + count + " hosts",
            "replace the name with its IP address");
      }
    }
  }

  /** Increments an address in place. Returns false on overflow. */
  private static boolean increment(byte[] address) {
    for (int i = address.length - 1; i >= 0; i--) {
      if (++address[i] != 0) {
        return true;
      }
    }
    return false;
  }

  private String withDefaultPort(String host) {
    return parseSeed(host, defaultPort);
  }

  private void addError(String message, String hint) {
    errors.add(Failure.refused(fileName + ":" + lineNumber + ": " + message, hint));
  }

  private void addNote(String message) {
    notes.add(fileName + ":" + lineNumber + ": " + message);
  }

  /**
   * Normalizes a seed to {@code HOST:PORT}.
   *
   * @param defaultPort used if the text has no port
   * @throws Failure if the text is malformed
   */
  static String parseSeed(String text, int defaultPort) {
    try {
      return NodeAddress.parse(text, defaultPort).toString();
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), NodeAddress.example(text));
    }
  }
}
