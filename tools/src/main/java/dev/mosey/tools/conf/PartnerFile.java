package dev.mosey.tools.conf;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses a file from MOSIX's {@code partners} directory: a description line, then {@code PRIORITY
 * CANGO CANTAKE CANEXPAND}, then {@code FIRST-HOST COUNT CORE PARTICIPATE PROXIMATE} on each
 * remaining line.
 */
final class PartnerFile {
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9_-]*");
  private static final Pattern NUMBERED = Pattern.compile("(.*?)(\\d{1,9})");
  private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|.*:.*");
  private static final Pattern NUMBER = Pattern.compile("\\d{1,6}");
  private static final Pattern FLAG = Pattern.compile("[01]");
  private static final String HINT =
      "fix the file, or define the cluster with 'setcl NAME --nodes LIST'";
  private static final int RULE_FIELDS_LEAST = 3;
  private static final int RULE_FIELDS_MOST = 4;
  private static final int HOST_FIELDS_MOST = 5;
  private static final int PARTICIPATE = 3;

  private final String name;
  private final List<String> nodes = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private final List<Failure> faults = new ArrayList<>();
  private Integer priority;
  private boolean go;
  private boolean come;
  private int line;

  /** Creates a parser. The file name is used only in messages. */
  PartnerFile(String name) {
    this.name = name;
  }

  /** Returns a message for each ignored entry, with file name and line number. */
  List<String> notes() {
    return notes;
  }

  /** Returns the errors, each with file name and line number. */
  List<Failure> faults() {
    return faults;
  }

  /** Returns the body of the request that configures the partner cluster. */
  JsonValue.Members wish() {
    return new JsonValue.Members()
        .put("nodes", String.join(",", nodes))
        .put("priority", priority)
        .put("may_go", go)
        .put("may_come", come);
  }

  PartnerFile read(List<String> lines) {
    if (lines.isEmpty()) {
      faults.add(Failure.refused(name + " is empty", HINT));
    }
    for (String each : lines) {
      line++;
      String words = each.replaceFirst("#.*", "").strip();
      if (line == 1 || words.isEmpty()) {
        continue; // The first line is a free-text description.
      }
      if (priority == null) {
        rule(words.split("\\s+"));
      } else {
        hosts(words.split("\\s+"));
      }
    }
    if (priority == null && faults.isEmpty()) {
      fault("missing second line: expected PRIORITY CANGO CANTAKE CANEXPAND");
    } else if (nodes.isEmpty() && faults.isEmpty()) {
      fault("the file lists no participating hosts");
    }
    return this;
  }

  private void rule(String[] words) {
    boolean right =
        words.length >= RULE_FIELDS_LEAST
            && words.length <= RULE_FIELDS_MOST
            && NUMBER.matcher(words[0]).matches();
    for (int i = 1; i < words.length; i++) {
      right &= FLAG.matcher(words[i]).matches();
    }
    priority = right ? Integer.valueOf(words[0]) : Integer.valueOf(0);
    if (!right) {
      fault("invalid line: expected PRIORITY CANGO CANTAKE CANEXPAND, e.g. '45 1 1 1'");
      return;
    }
    go = words[1].equals("1");
    come = words[2].equals("1");
    if (words.length == RULE_FIELDS_MOST && words[RULE_FIELDS_MOST - 1].equals("1")) {
      note(
          "ignoring CANEXPAND: a task belongs to the cluster of its home node, wherever the task"
              + " ran before");
    }
  }

  private void hosts(String[] words) {
    boolean right =
        words.length >= 2 && words.length <= HOST_FIELDS_MOST && NUMBER.matcher(words[1]).matches();
    for (int i = 2; i < words.length; i++) {
      right &= FLAG.matcher(words[i]).matches();
    }
    if (!right || Integer.parseInt(words[1]) < 1) {
      fault("invalid line: expected FIRST-HOST COUNT CORE PARTICIPATE PROXIMATE");
      return;
    }
    if (words.length > PARTICIPATE && words[PARTICIPATE].equals("0")) {
      note("ignoring " + words[0] + ": PARTICIPATE is 0");
      return;
    }
    if (ADDRESS.matcher(words[0]).matches()) {
      fault("'" + words[0] + "' is an IP address: expected a node name");
      return;
    }
    String first = words[0].toLowerCase(java.util.Locale.ROOT).replaceFirst("\\..*", "");
    int count = Integer.parseInt(words[1]);
    Matcher numbered = NUMBERED.matcher(first);
    if (!NAME.matcher(first).matches()) {
      fault("invalid node name '" + first + "'");
    } else if (count == 1) {
      nodes.add(first);
    } else if (numbered.matches()) {
      String digits = Long.toString(Long.parseLong(numbered.group(2)) + count - 1);
      String zeros = "0".repeat(Math.max(0, numbered.group(2).length() - digits.length()));
      nodes.add(first + ".." + numbered.group(1) + zeros + digits);
    } else {
      fault(
          "cannot expand '"
              + first
              + "' to "
              + count
              + " hosts: the name does not end in a number");
    }
  }

  private void note(String what) {
    notes.add(name + ":" + line + ": " + what);
  }

  private void fault(String what) {
    faults.add(Failure.refused(name + ":" + line + ": " + what, HINT));
  }
}
