package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.control.Keywords;
import dev.mosey.tools.slurm.format.AccountingTable;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Implements the queries of the Slurm-compatible {@code sacctmgr} command. */
public final class Sacctmgr {
  private static final String CATALOG =
      """
      Account AdminLevel:9:Admin Cluster ControlHost:15 ControlPort:12 DefaultAccount:10:Def_Acct
      DefaultQOS:9:Def_QOS Description:20:Descr Flags:20 GrpJobs:7 GrpSubmitJobs:9:GrpSubmit
      GrpTRES:13 GrpTRESMins:13 GrpTRESRunMins:13 GrpWall:11 MaxCPUs:8 MaxCPUMins:11 MaxJobs:7
      MaxJobsPU:9 MaxNodes:8 MaxSubmitJobs:9:MaxSubmit MaxSubmitPU:11 MaxTRES:13 MaxTRESMins:13
      MaxTRESPerNode:14 MaxTRESPU:13 MaxWall:11 Name Organization:20:Org Partition Priority QOS:20
      RPC:5 Share:9 User
      """;

  private static final Map<String, String> DEFAULT_FORMATS =
      Map.of(
          "users", "User DefaultAccount Admin",
          "accounts", "Account Descr Org",
          "associations",
              "Cluster Account User Partition Share Priority GrpJobs GrpTRES GrpSubmit GrpWall"
                  + " GrpTRESMins MaxJobs MaxTRES MaxTRESPerNode MaxSubmit MaxWall MaxTRESMins QOS"
                  + " DefaultQOS GrpTRESRunMins",
          "clusters",
              "Cluster ControlHost ControlPort RPC Share GrpJobs GrpTRES GrpSubmit MaxJobs MaxTRES"
                  + " MaxSubmit MaxWall QOS DefaultQOS",
          "qos", "Name Priority MaxWall");
  private static final String ASSOCIATION_FIELDS =
      " Cluster Account Partition Share Priority MaxJobs MaxNodes MaxCPUs MaxSubmit MaxWall"
          + " MaxCPUMins QOS DefaultQOS";

  /** Maps an entity or condition to the field that holds its name. */
  private static final Map<String, String> NAME_FIELDS =
      Map.of("users", "User", "accounts", "Account", "clusters", "Cluster");

  static final OptionTable OPTIONS =
      OptionTable.of(
          "sacctmgr",
          List.of(
              flag("-s, --associations", "Print one row for each user and account."),
              satisfied("-i, --immediate"),
              satisfied("-Q, --quiet"),
              satisfied("-r, --readonly"),
              ignored("-v, --verbose")),
          AccountingTable.OPTIONS);

  private Sacctmgr() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Show users and their limits (Slurm-compatible)",
            Sacctmgr::run,
            "'sacctmgr show ENTITY' (or list) prints users, associations, accounts, clusters or"
                + " QOS. Names, user=LIST, account=LIST and cluster=LIST select rows, and"
                + " format=LIST chooses the columns. Changes are rejected, because Mosey's per-user"
                + " limits are node settings.",
            "Fields with values: User, Account, Cluster, Share, MaxJobs (running tasks), MaxSubmit"
                + " (pending tasks) and GrpTRES (cores and memory).",
            Associations.HELP)
        .operands(Operand.any("ARG", Values.ANY, "The subcommand, the entity, or a condition."))
        .examples("sacctmgr show associations format=User,MaxJobs,GrpTRES");
  }

  private static int run(CommandContext context, OptionValues values) {
    List<String> operands = values.operands();
    Keywords.resolve(
        "subcommand", operands.isEmpty() ? "" : operands.getFirst(), List.of("show", "list"));
    String entity =
        Keywords.resolve(
            "entity to show",
            operands.size() < 2 ? "" : operands.get(1),
            DEFAULT_FORMATS.keySet().stream().sorted().toList());
    boolean withAssociations = values.has("associations");
    List<String> formats = new ArrayList<>();
    Map<String, List<String>> conditions = new HashMap<>();
    for (String operand : operands.subList(2, operands.size())) {
      if (operand.matches("(?i)withass\\w*")) {
        withAssociations = true;
      } else if (!operand.matches("(?i)where|tree")) {
        String[] parts = (operand.contains("=") ? operand : "names=" + operand).split("=", 2);
        String key =
            Keywords.resolve(
                "condition", parts[0], List.of("format", "names", "users", "accounts", "clusters"));
        List<String> target =
            key.equals("format")
                ? formats
                : conditions.computeIfAbsent(
                    NAME_FIELDS.getOrDefault(key.equals("names") ? entity : key, "User"),
                    field -> new ArrayList<>());
        target.addAll(List.of(parts[1].split(",")));
      }
    }
    withAssociations &= entity.equals("users") || entity.equals("accounts");
    String extraFields =
        entity.equals("users") ? ASSOCIATION_FIELDS : ASSOCIATION_FIELDS.replace("Account", "User");
    String format =
        formats.isEmpty()
            ? DEFAULT_FORMATS.get(entity) + (withAssociations ? extraFields : "")
            : String.join(",", formats);
    AccountingTable table = new AccountingTable(context.out(), values, CATALOG, format);
    List<Map<String, String>> rows =
        new ArrayList<>(rows(context, withAssociations ? "associations" : entity));
    conditions.forEach((field, names) ->
        rows.removeIf(row -> row.containsKey(field) && !names.contains(row.get(field))));
    table.printHeader();
    rows.forEach(table::printUnlessBlank);
    return 0;
  }

  private static List<Map<String, String>> rows(CommandContext context, String entity) {
    return switch (entity) {
      case "users" -> Associations.users(context);
      case "associations" -> Associations.all(context);
      case "accounts" ->
          Associations.accounts(context.caller()).stream()
              .map(name -> Map.of("Account", name))
              .toList();
      case "clusters" -> List.of(Map.of("Cluster", SlurmText.CLUSTER, "Share", "1"));
      default -> List.of();
    };
  }
}
