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
  static final int SEEDS_MOST = 1000;

  private static final Pattern HOST = Pattern.compile("[A-Za-z0-9_.-]+|\\[?[0-9A-Fa-f:.]+]?");
  private static final Pattern NUMBER = Pattern.compile("\\d{1,8}");
  private static final Pattern FLAGS = Pattern.compile("[op]+");

  private final String name;
  private final int port;
  private final Names names;
  private final Set<String> seeds = new LinkedHashSet<>();
  private final List<Failure> faults = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private int line;

  @FunctionalInterface
  interface Names {
    /** Resolves a host name like {@link InetAddress#getByName}. */
    InetAddress find(String host) throws UnknownHostException;
  }

  /**
   * Creates a parser.
   *
   * @param name the file name, for messages
   * @param port the port for seeds that specify none
   * @param names resolves the first host of a range
   */
  SeedFile(String name, int port, Names names) {
    this.name = name;
    this.port = port;
    this.names = names;
  }

  /** Returns the distinct seeds in file order. */
  List<String> seeds() {
    return List.copyOf(seeds);
  }

  /** Returns the errors, each with its location. */
  List<Failure> faults() {
    return List.copyOf(faults);
  }

  /** Returns a message for each ignored entry, with file name and line number. */
  List<String> notes() {
    return List.copyOf(notes);
  }

  void read(List<String> lines) {
    for (String each : lines) {
      line++;
      String words = each.replaceFirst("#.*", "").strip();
      if (!words.isEmpty()) {
        read(words.split("\\s+"));
      }
    }
    if (seeds.isEmpty() && faults.isEmpty()) {
      faults.add(
          Failure.refused("no seeds found in " + name, "to clear the list, run 'setpe -off'"));
    }
    if (seeds.size() > SEEDS_MOST) {
      faults.add(
          Failure.refused(
              name + " lists more than " + SEEDS_MOST + " hosts",
              "list only a few stable nodes; the others are discovered through them"));
    }
  }

  private void read(String[] words) {
    boolean numbered = words.length == 3 && NUMBER.matcher(words[0]).matches();
    if (words.length == 1) {
      one(words[0]);
    } else if (numbered && words[2].equalsIgnoreCase("ALIAS")) {
      note("ignoring alias " + words[1] + ": a seed needs only one address");
    } else if (numbered && NUMBER.matcher(words[2]).matches()) {
      row(words[1], words[2]);
    } else if (words.length <= 3 && NUMBER.matcher(words[1]).matches()) {
      if (words.length == 3 && !flags(words[2])) {
        fault("invalid MOSIX map flags '" + words[2] + "': expected o, p or both", null);
      } else {
        row(words[0], words[1]);
      }
    } else {
      fault(
          "line is neither a seed nor a MOSIX map entry",
          "write HOST:PORT or FIRST-HOST COUNT on each line");
    }
  }

  private boolean flags(String flags) {
    if (!FLAGS.matcher(flags).matches()) {
      return false;
    }
    if (flags.contains("o")) {
      note(
          "ignoring flag o (only for programs started with -G): define partner clusters with setcl"
              + " instead");
    }
    if (flags.contains("p")) {
      note("ignoring flag p (nearby host, no compression): Mosey measures the cost of migration");
    }
    return true;
  }

  private void one(String text) {
    try {
      seeds.add(seed(text, port));
    } catch (Failure malformed) {
      fault(malformed.getMessage(), malformed.hint());
    }
  }

  private void row(String first, String count) {
    int hosts = Integer.parseInt(count);
    if (!HOST.matcher(first).matches()) {
      fault("invalid host name or address '" + first + "'", null);
    } else if (hosts < 1 || hosts > SEEDS_MOST) {
      fault(
          "invalid host count " + count + ": expected 1 to " + SEEDS_MOST,
          "list only a few stable nodes; the others are discovered through them");
    } else if (hosts == 1) {
      seeds.add(address(first));
    } else {
      try {
        byte[] address = names.find(first).getAddress();
        for (int i = 0; i < hosts; i++) {
          seeds.add(address(InetAddress.getByAddress(address).getHostAddress()));
          if (!next(address) && i + 1 < hosts) {
            fault(
                "a range of " + count + " hosts from " + first + " runs past the last IP address",
                null);
            return;
          }
        }
      } catch (UnknownHostException unknown) {
        fault(
            "cannot resolve '" + first + "', the first of a range of " + count + " hosts",
            "replace the name with its IP address");
      }
    }
  }

  /** Increments an address in place. Returns false on overflow. */
  private static boolean next(byte[] address) {
    for (int i = address.length - 1; i >= 0; i--) {
      if (++address[i] != 0) {
        return true;
      }
    }
    return false;
  }

  private String address(String host) {
    return seed(host, port);
  }

  private void fault(String what, String hint) {
    faults.add(Failure.refused(name + ":" + line + ": " + what, hint));
  }

  private void note(String what) {
    notes.add(name + ":" + line + ": " + what);
  }

  /**
   * Normalizes a seed to {@code HOST:PORT}.
   *
   * @param port used if the text has no port
   * @throws Failure if the text is malformed
   */
  static String seed(String text, int port) {
    try {
      return NodeAddress.parse(text, port).toString();
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), NodeAddress.example(text));
    }
  }
}
