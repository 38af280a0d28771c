package dev.mosey.tools.follow;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/** Implements {@code mosq trash}. */
@NullMarked
public final class TrashCommand {
  public static final Option RESTORE =
      Option.value(
          "--restore",
          "PATH",
          "Put back the newest kept version of this file, or of all files in this directory. The"
              + " files that this replaces go to the trash.");

  public static final Option BATCH =
      Option.value(
          "--batch", "ID", "With --restore, use only the files that this return has replaced.");

  public static final Option EMPTY = Option.flag("--empty", "Delete all your kept files for good.");

  private static final Duration TIMEOUT = Duration.ofMinutes(30);

  private TrashCommand() {}

  public static int run(CommandContext context) {
    JsonValue result =
        context.client().execute(requestOf(context).withExtraTimeout(TIMEOUT)).json();
    List<JsonValue> items = result.get("items").items();
    if (items.isEmpty() && context.arguments().has(RESTORE)) {
      throw Failure.refused(
          "the trash has no version of "
              + context.arguments().text(RESTORE)
              + (context.arguments().has(BATCH) ? " in that batch" : ""),
          "list its files with 'mosq trash'");
    }
    switch (context.format()) {
      case JSON -> context.printJson(result);
      case QUIET -> items.forEach(item -> context.out().println(item.text("path")));
      case TABLE, WIDE -> print(context, items);
    }
    return 0;
  }

  private static Request requestOf(CommandContext context) {
    Parsed<CommandContext> arguments = context.arguments();
    if (arguments.has(RESTORE) && arguments.has(EMPTY)) {
      throw Failure.usage("--restore cannot be combined with --empty", "restore the files first");
    }
    if (arguments.has(BATCH) && !arguments.has(RESTORE)) {
      throw Failure.usage("--batch requires --restore", "add --restore / for the whole batch");
    }
    if (arguments.has(EMPTY)) {
      return Request.raw("DELETE", "/trash", Map.of(), new byte[0]);
    }
    if (!arguments.has(RESTORE)) {
      return Request.get("/trash");
    }
    Path path = withRealParent(context.caller().resolveFile(arguments.text(RESTORE)).normalize());
    return Request.post(
        "/trash/restore?path="
            + Pages.encode(path.toString())
            + (arguments.has(BATCH) ? "&batch=" + Pages.encode(arguments.text(BATCH)) : ""));
  }

  /** The trash knows files by their real paths. */
  private static Path withRealParent(Path path) {
    Path parent = path.getParent();
    try {
      return parent == null ? path : parent.toRealPath().resolve(path.getFileName());
    } catch (IOException deleted) {
      return withRealParent(Objects.requireNonNull(parent)).resolve(path.getFileName());
    }
  }

  private static void print(CommandContext context, List<JsonValue> items) {
    String count = items.size() + (items.size() == 1 ? " file" : " files");
    if (context.arguments().has(RESTORE) || context.arguments().has(EMPTY)) {
      context.out().println((context.arguments().has(EMPTY) ? "deleted " : "restored ") + count);
      return;
    }
    if (items.isEmpty()) {
      context.out().println("the trash is empty");
      return;
    }
    Table table = new Table().column("BATCH").column("AGE").numericColumn("SIZE").column("PATH");
    for (JsonValue item : items) {
      Duration age = Duration.between(Instant.parse(item.text("replaced")), Instant.now());
      table.row(
          List.of(
              item.text("batch"),
              Units.formatDuration((double) Math.max(0, age.toSeconds())),
              Units.formatBytes((long) item.get("bytes").asNumber()),
              item.text("path")));
    }
    table.wrapLastColumn().print(context.caller());
  }
}
