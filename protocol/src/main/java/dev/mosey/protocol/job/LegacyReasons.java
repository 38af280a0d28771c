package dev.mosey.protocol.job;

import java.util.List;
import java.util.regex.Pattern;

/**
 * Maps the sentences of versions without {@link Cause} to codes. They are in old journals and
 * history rows, and come from nodes that have not been upgraded. Rules are only ever added.
 */
final class LegacyReasons {
  private record Rule(Cause cause, Pattern pattern) {}

  /**
   * The first rule that matches the whole text applies. Rules that end in text from a user or from
   * another reason come before those that begin with such text.
   */
  private static final List<Rule> RULES =
      List.of(
          rule(Cause.DEPENDENCY_FAILED, "it waited for .*"),
          rule(Cause.OUTPUT_MISSING, "it left no .*"),
          rule(Cause.RETRY_DELAY, ".*; it is tried again at \\S+"),
          rule(Cause.QUEUED, "(next in the queue|\\d+ jobs? (is|are) before it)(; .*)?"),
          rule(Cause.MIGRATION_FAILED, "migration failed: .*"),
          rule(Cause.CHECKPOINT_LOST, "its checkpoint can't be read: .*"),
          rule(Cause.RESTORE_FAILED, "(its checkpoint cannot be restored|no node can restore) .*"),
          rule(Cause.OUTPUT_FAILED, "its files can't be kept: .*|\\S+ rejected a write to .*"),
          rule(Cause.NOT_EXPORTED, "it looked for .*, which is exported only if --files names it"),
          rule(Cause.COMMAND_NOT_FOUND, ".*(: not| was not) found on any host"),
          rule(Cause.NOT_EXECUTABLE, ".*: not executable on any host"),
          rule(Cause.INPUT_LOST, "its line is lost|.* can't be read any more on the disk of .*"),
          rule(Cause.CANCELLED, "cancelled"),
          rule(Cause.TIME_LIMIT, "time limit( on \\S+)?"),
          rule(Cause.IDLE_LIMIT, "idle limit( on \\S+)?"),
          rule(Cause.OUT_OF_MEMORY, "out of memory( on \\S+)?"),
          rule(Cause.MEMORY_LIMIT, "used [\\d.,]+ [MG]B of [\\d.,]+ [MG]B.*"),
          rule(Cause.PROCESS_LIMIT, "it was \\d+ processes; .*"),
          rule(Cause.NOT_SAVED, "it was asked to save itself, and ended instead( on \\S+)?"),
          rule(Cause.FAILED, "failed with \\d+ on \\S+"),
          rule(Cause.RESTART_REQUESTED, "it was told to begin again"),
          rule(Cause.LEASE_EXPIRED, "(its )?lease lapsed|\\S+ was silent for its lease"),
          rule(Cause.HOST_RESTARTED, "\\S+ was restarted|its host's daemon restarts"),
          rule(Cause.HOST_SHUTDOWN, "its host is shut down"),
          rule(Cause.HOST_FORGOTTEN, "\\S+ was forgotten"),
          rule(Cause.PROCESS_LOST, "its program was gone|\\S+ has it no more"),
          rule(Cause.SUPERSEDED, "it is not to run here|superseded.*|the job records of .* gone"),
          rule(Cause.MIGRATED, "move[ds]( to \\S+)?"),
          rule(Cause.FROZEN, "frozen( by hand)?(: .*)?"),
          rule(Cause.OWNER_ACTIVE, "\\S+ is needed by its owner.*"),
          rule(Cause.FROM_BACKUP, "comes from a backup.*"),
          rule(Cause.HELD, "held until released"),
          rule(Cause.HOSTS_DIED, "\\w+ nodes? died while it ran: .*"),
          rule(Cause.BEGIN_TIME, "begins at \\S+"),
          rule(Cause.DEPENDENCY, "waits for \\S+"),
          rule(Cause.ARRAY_LIMIT, "\\d+ of at most \\d+ run already"),
          rule(Cause.NOT_STARTED, "\\S+ did not take it"),
          rule(Cause.NAME_TAKEN, "another node called .*"),
          rule(Cause.DUPLICATE_NODE, "a node called \\S+ with the same job records .*"),
          rule(Cause.INCOMPATIBLE_NODE, ".*, and all members must agree in (it|them)"),
          // An older home stores the texts of a newer host and drops their codes.
          rule(Cause.TIME_LIMIT, "time limit of .*"),
          rule(Cause.MEMORY_LIMIT, "memory limit exceeded: .*"),
          rule(Cause.PROCESS_LIMIT, "too many processes: .*"),
          rule(Cause.OUTPUT_FAILED, "cannot store the result files: .*"),
          rule(Cause.NOT_EXPORTED, "the task looked for .*"),
          rule(Cause.LEASE_EXPIRED, "lease expired: .*"),
          rule(Cause.HOST_SHUTDOWN, "the host was shut down"),
          rule(Cause.HOST_RESTARTED, "the host's daemon was restarted"));

  private LegacyReasons() {}

  static Cause causeOf(String text) {
    for (Rule rule : RULES) {
      if (rule.pattern().matcher(text).matches()) {
        return rule.cause();
      }
    }
    return Cause.OTHER;
  }

  private static Rule rule(Cause cause, String pattern) {
    return new Rule(cause, Pattern.compile(pattern, Pattern.DOTALL));
  }
}
