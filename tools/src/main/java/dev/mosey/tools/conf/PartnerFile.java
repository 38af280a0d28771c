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
  private static final Pattern NUMBERED_NAME = Pattern.compile("(.*?)(\\d{1,9})");
  private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|.*:.*");
  private static final Pattern NUMBER = Pattern.compile("\\d{1,6}");
  private static final Pattern FLAG = Pattern.compile("[01]");
  private static final String HINT =
      "fix the file, or define the cluster with 'setcl NAME --nodes LIST'";
  private static final int RULE_FIELDS_MIN = 3;
  private static final int RULE_FIELDS_MAX = 4;
  private static final int HOST_FIELDS_MAX = 5;
  private static final int PARTICIPATE_INDEX = 3;

  private final String fileName;
  private final List<String> nodes = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();
  private final List<Failure> errors = new ArrayList<>();
  private Integer priority;
  private boolean allowsOutgoing;
  private boolean allowsIncoming;
  private int lineNumber;

  /** Creates a parser. The file name is used only in messages. */
  PartnerFile(String fileName) {
    this.fileName = fileName;
  }

  /** Returns a message for each ignored entry, with file name and line number. */
  List<String> notes() {
    return notes;
  }

  /** Returns the errors, each with file name and line number. */
  List<Failure> errors() {
    return errors;
  }

  /** Returns the body of the request that configures the partner cluster. */
  JsonValue.Members toRequestBody() {
    return new JsonValue.Members()
        .put("nodes", String.join(",", nodes))
        .put("priority", priority)
        .put("may_go", allowsOutgoing)
        .put("may_come", allowsIncoming);
  }

  PartnerFile read(List<String> lines) {
    if (lines.isEmpty()) {
      errors.add(Failure.refused(fileName + " is empty", HINT));
    }
    for (String rawLine : lines) {
      lineNumber++;
      String content = rawLine.replaceFirst("#.*", "").strip();
      if (lineNumber == 1 || content.isEmpty()) {
        continue; // The first line is a free-text description.
      }
      if (priority == null) {
        parseRuleLine(content.split("\\s+"));
      } else {
        parseHostLine(content.split("\\s+"));
      }
    }
    if (priority == null && errors.isEmpty()) {
      addError("missing second line: expected PRIORITY CANGO CANTAKE CANEXPAND");
    } else if (nodes.isEmpty() && errors.isEmpty()) {
      addError("the file lists no participating hosts");
    }
    return this;
  }

  private void parseRuleLine(String[] fields) {
    boolean isValid =
        fields.length >= RULE_FIELDS_MIN
            && fields.length <= RULE_FIELDS_MAX
            && NUMBER.matcher(fields[0]).matches();
    for (int i = 1; i < fields.length; i++) {
      isValid &= FLAG.matcher(fields[i]).matches();
    }
    priority = isValid ? Integer.valueOf(fields[0]) : Integer.valueOf(0);
    if (!isValid) {
      addError("invalid line: expected PRIORITY CANGO CANTAKE CANEXPAND, e.g. '45 1 1 1'");
      return;
    }
    allowsOutgoing = fields[1].equals("1");
    allowsIncoming = fields[2].equals("1");
    if (fields.length == RULE_FIELDS_MAX && fields[RULE_FIELDS_MAX - 1].equals("1")) {
      addNote(
          "ignoring CANEXPAND: a task belongs to the cluster of its home node, wherever the task"
              + " ran before");
    }
  }

  private void parseHostLine(String[] fields) {
    boolean isValid =
        fields.length >= 2
            && fields.length <= HOST_FIELDS_MAX
            && NUMBER.matcher(fields[1]).matches();
    for (int i = 2; i < fields.length; i++) {
      isValid &= FLAG.matcher(fields[i]).matches();
    }
    if (!isValid || Integer.parseInt(fields[1]) < 1) {
      addError("invalid line: expected FIRST-HOST COUNT CORE PARTICIPATE PROXIMATE");
      return;
    }
    if (fields.length > PARTICIPATE_INDEX && fields[PARTICIPATE_INDEX].equals("0")) {
      addNote("ignoring " + fields[0] + ": PARTICIPATE is 0");
      return;
    }
    if (ADDRESS.matcher(fields[0]).matches()) {
      addError("'" + fields[0] + "' is an IP address: expected a node name");
      return;
    }
    String firstHost = fields[0].toLowerCase(java.util.Locale.ROOT).replaceFirst("\\..*", "");
    int count = Integer.parseInt(fields[1]);
    Matcher matcher = NUMBERED_NAME.matcher(firstHost);
    if (!NAME.matcher(firstHost).matches()) {
      addError("invalid node name '" + firstHost + "'");
    } else if (count == 1) {
      nodes.add(firstHost);
    } else if (matcher.matches()) {
      String digits = Long.toString(Long.parseLong(matcher.group(2)) + count - 1);
      String zeros = "0".repeat(Math.max(0, matcher.group(2).length() - digits.length()));
      nodes.add(firstHost + ".." + matcher.group(1) + zeros + digits);
    } else {
      addError(
          "cannot expand '"
              + firstHost
              + "' to "
              + count
              + " hosts: the name does not end in a number");
    }
  }

  private void addNote(String message) {
    notes.add(fileName + ":" + lineNumber + ": " + message);
  }

  private void addError(String message) {
    errors.add(Failure.refused(fileName + ":" + lineNumber + ": " + message, HINT));
  }
}
