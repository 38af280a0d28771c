package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.format.AccountingTable;
import dev.mosey.tools.slurm.job.UserDirectory;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.util.List;
import java.util.Map;

/** Implements the Slurm-compatible {@code sshare} command, which shows fair-share usage. */
public final class Sshare {
  private static final String CATALOG =
      """
      Account:-20 Cluster EffectvUsage:13 FairShare GrpTRESMins:30 GrpTRESRaw:30 ID:6 LevelFS
      NormShares:11 NormUsage:11 Partition:12 RawShares RawUsage:11 TRESRunMins:30 User
      """;
  private static final int HELP_COLUMN_WIDTH = 17;

  static final OptionTable OPTIONS =
      OptionTable.of(
          "sshare",
          List.of(
              flag("-a, --all", "Show all users with recent usage."),
              value("-u, --users", "LIST", "Show these users (default: yourself).").accumulating(),
              value("-A, --accounts", "LIST", "Show only these accounts.").accumulating(),
              value("-o, --format", "LIST", "Choose the columns, each as FIELD or FIELD%[-]WIDTH.")
                  .accumulating(),
              flag("-e, --helpformat", "List the fields for --format."),
              flag("-l, --long", "Show more columns."),
              flag("-m, --partition", "Add the Partition column."),
              flag("-n, -h, --noheader", "Omit the header."),
              ClusterOptions.CLUSTERS,
              satisfied("-U, --Users"),
              ignored("-v, --verbose")),
          AccountingTable.OPTIONS.stream()
              .filter(option -> !option.key().equals("noheader"))
              .toList());

  private Sshare() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Show fair-share usage (Slurm-compatible)",
            Sshare::run,
            "sshare prints the data of 'mosq share'. Every user has one share. RawUsage is the"
                + " user's recent core-seconds, and among jobs of equal priority, those of the user"
                + " with the highest FairShare start first.",
            Associations.HELP)
        .examples("sshare", "sshare -a -P -o User,RawUsage");
  }

  private static int run(CommandContext context, OptionValues values) {
    if (values.has("helpformat")) {
      AccountingTable.printNames(context.out(), CATALOG, HELP_COLUMN_WIDTH);
      return 0;
    }
    ClusterOptions.noteOtherCluster(context, values);
    ClusterOptions.noteOperands(context, values, "use --users");
    String defaultFormat =
        "Account,User,"
            + (values.has("partition") ? "Partition," : "")
            + "RawShares,NormShares,RawUsage,"
            + (values.has("long")
                ? "NormUsage,EffectvUsage,FairShare,LevelFS,GrpTRESMins,TRESRunMins"
                : "EffectvUsage,FairShare");
    AccountingTable table =
        new AccountingTable(context.out(), values, CATALOG, values.text("format", defaultFormat));
    List<String> users =
        values.has("users")
            ? values.list("users")
            : List.of(UserDirectory.currentUser(context.caller()));
    List<Map<String, String>> rows = Associations.all(context);
    table.printHeader();
    rows.stream()
        .filter(row -> values.has("all") || users.contains(row.get("User")))
        .filter(row ->
            !values.has("accounts")
                || values.list("accounts").contains(row.getOrDefault("Account", "")))
        .forEach(table::printUnlessBlank);
    return 0;
  }
}
