package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** Translates a {@code --dependency} list to the fields of a submit or update request. */
public final class Dependencies {
  private static final String AFTER_EACH = "after_each";
  private static final String HINT =
      "use afterok:ID, afternotok:ID, afterany:ID, after:ID, aftercorr:ID or singleton";
  private static final Map<String, String> FIELDS_BY_TYPE =
      Map.of(
          "afterok",
          "after",
          "afterany",
          "after_any",
          "afternotok",
          "after_not_ok",
          "after",
          "after_start",
          "aftercorr",
          AFTER_EACH,
          "afterburstbuffer",
          "after_any");

  private Dependencies() {}

  /** Returns the fields that the list sets, with job numbers resolved to IDs. */
  public static JsonValue.Members fields(String text, CommandContext context) {
    if (text.contains("?")) {
      throw unsupported(
          text,
          "dependencies cannot be combined with '?'",
          "separate dependencies with ',' to wait for all of them");
    }
    JsonValue.Members fields = new JsonValue.Members();
    Map<String, List<String>> idsByField = new LinkedHashMap<>();
    for (String item : text.equals("0") ? new String[0] : text.split(",")) {
      if (item.equalsIgnoreCase("singleton")) {
        fields.put("singleton", true);
      } else if (item.matches("\\d[\\d_]*|[\\w-]+(\\.\\d+)+")) {
        if (idsByField.keySet().stream().anyMatch(field -> !field.equals("after_any"))) {
          context.printNote(
              "dependency "
                  + item
                  + " has no type, so it means afterany, as in Slurm; join IDs with ':' to give"
                  + " them one type");
        }
        add("afterany:" + item, idsByField);
      } else if (!item.isEmpty()) {
        add(item, idsByField);
      }
    }
    if (idsByField.getOrDefault(AFTER_EACH, List.of()).size() > 1) {
      throw unsupported(text, "aftercorr takes one job", "use afterok for the other arrays");
    }
    idsByField.forEach((field, ids) ->
        fields.put(
            field,
            field.equals(AFTER_EACH)
                ? JobIds.resolveOne(context, ids.getFirst())
                : JobIds.resolveExplicit(context, ids)));
    return fields;
  }

  private static void add(String item, Map<String, List<String>> idsByField) {
    String[] parts = item.split(":", 2);
    String field = FIELDS_BY_TYPE.get(parts[0].toLowerCase(Locale.ROOT));
    if (field == null) {
      throw Failure.usage("unknown dependency type '" + parts[0] + "'", HINT);
    }
    List<String> ids = Stream.of(item.split(":")).skip(1).filter(id -> !id.isBlank()).toList();
    if (ids.isEmpty()) {
      throw Failure.usage("--dependency=" + item + " has no job ID", /* hint= */ null);
    }
    for (String id : ids) {
      String job = id.strip().replaceFirst("(_\\*)?(\\+0+)?$", "");
      if (job.contains("+")) {
        throw unsupported(
            item,
            "a dependency cannot have a delay",
            "use --begin, or start the script with 'sleep'");
      }
      idsByField.computeIfAbsent(field, _ -> new ArrayList<>()).add(job);
    }
  }

  private static Failure unsupported(String text, String reason, String hint) {
    return Failure.usage("--dependency=" + text + " is not supported: " + reason, hint);
  }
}
