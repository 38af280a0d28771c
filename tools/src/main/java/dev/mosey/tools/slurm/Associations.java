package dev.mosey.tools.slurm;

import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.job.UserDirectory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Builds the rows of sshare and sacctmgr from Mosey's per-user usage and limits. Jobs may name any
 * account, so the only accounts listed are those that the caller's environment declares.
 */
final class Associations {
  static final String HELP =
      "Mosey accepts any account name and keeps no list of them. A query for accounts alone"
          + " therefore prints no rows, which makes Snakemake skip its account check. For tools"
          + " that insist on finding an account, set MOSEY_ACCOUNTS to a comma-separated list.";

  private Associations() {}

  static List<String> accounts(Caller caller) {
    return Stream.of(caller.environment().getOrDefault("MOSEY_ACCOUNTS", "").split("[,\\s]+"))
        .filter(name -> !name.isEmpty())
        .toList();
  }

  /** Returns the fields of the caller and of each user with recent usage, sorted by name. */
  static List<Map<String, String>> users(CommandContext context) {
    JsonValue page = context.client().execute(Request.get("/shares")).json();
    context.printNotes(page);
    Map<String, JsonValue> shares = new TreeMap<>();
    shares.put(UserDirectory.currentUser(context.caller()), JsonValue.Literal.NULL);
    page.get("items").items().forEach(share -> shares.put(share.text("user"), share));
    List<Map<String, String>> rows = new ArrayList<>();
    shares.forEach((user, share) -> {
      Map<String, String> row =
          new HashMap<>(
              Map.of("Cluster", SlurmText.CLUSTER, "User", user, "RawShares", "1", "Share", "1"));
      double count = shares.size();
      double usage = usage(share);
      row.put("NormShares", fraction(1 / count));
      row.put("RawUsage", Long.toString((long) share.number("used_seconds")));
      row.put("NormUsage", fraction(usage));
      row.put("EffectvUsage", fraction(usage));
      // As in Slurm's Fair Tree algorithm, the factor is the user's rank; the lightest user has
      // 1.
      row.put(
          "FairShare",
          fraction(
              shares.values().stream().filter(other -> usage(other) >= usage).count() / count));
      row.put("LevelFS", usage == 0 ? "inf" : fraction(1 / count / usage));
      addLimits(share.get("limits"), row);
      rows.add(row);
    });
    return rows;
  }

  /** Returns one row for each user and declared account. */
  static List<Map<String, String>> all(CommandContext context) {
    List<Map<String, String>> users = users(context);
    List<Map<String, String>> rows = new ArrayList<>();
    for (String account : accounts(context.caller())) {
      for (Map<String, String> user : users) {
        rows.add(new HashMap<>(user));
        rows.getLast().put("Account", account);
      }
    }
    return rows.isEmpty() ? users : rows;
  }

  private static void addLimits(JsonValue limits, Map<String, String> row) {
    row.put("MaxJobs", limits.text("running", ""));
    row.put("MaxSubmitJobs", limits.text("waiting", ""));
    List<String> resources = new ArrayList<>();
    if (limits.has("cores")) {
      resources.add("cpu=" + (long) limits.number("cores"));
    }
    if (limits.has("memory_mb")) {
      resources.add("mem=" + SlurmText.size(1024 * (long) limits.number("memory_mb")));
    }
    row.put("GrpTRES", String.join(",", resources));
  }

  private static double usage(JsonValue share) {
    return share.has("share") ? share.number("share") : 0;
  }

  private static String fraction(double value) {
    return String.format(Locale.ROOT, "%.6f", value);
  }
}
