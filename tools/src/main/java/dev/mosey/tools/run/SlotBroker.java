package dev.mosey.tools.run;

import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Keeps as many slots in the queue as {@code mosd-spread} asks for. Its {@code broker.c} describes
 * the lines on stdin and stdout. The command never depends on the broker: without slots, its
 * processes compute at home, so every failure is only reported, and the request is repeated.
 */
@NullMarked
final class SlotBroker {
  private static final long REFRESH_MILLIS = 1_000;
  private static final String END = "end";

  private final CommandContext context;
  private final BlockingQueue<String> lines = new LinkedBlockingQueue<>();
  private final Set<String> excludedNodes = new TreeSet<>();
  private final Map<String, String> slotVariables = new TreeMap<>();
  private @Nullable String job;
  private int count;
  private long memoryMb;
  private long failedTasks;
  private boolean hasFailedSlot;
  private boolean isCancelled;
  private boolean isSettled = true;

  SlotBroker(CommandContext context) {
    this.context = context;
  }

  int run() {
    Thread.ofPlatform().daemon().start(this::readLines);
    try {
      for (boolean isOpen = true; isOpen; ) {
        refresh();
        List<String> batch = new ArrayList<>();
        Optional.ofNullable(lines.poll(REFRESH_MILLIS, TimeUnit.MILLISECONDS))
            .ifPresent(batch::add);
        lines.drainTo(batch);
        isOpen = !batch.remove(END);
        batch.forEach(this::handle);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    count = 0;
    refresh();
    return 0;
  }

  private void readLines() {
    try {
      BufferedReader in =
          new BufferedReader(new InputStreamReader(context.caller().in(), StandardCharsets.UTF_8));
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        lines.add(line);
      }
    } catch (IOException e) {
      // The supervisor has exited.
    } finally {
      lines.add(END);
    }
  }

  private void handle(String line) {
    String[] words = line.split(" ", -1);
    switch (words[0]) {
      case "listen" -> {
        slotVariables.put("MOSEY_SPREAD_PORT", words[1]);
        slotVariables.put("MOSEY_SPREAD_KEY", words[2]);
      }
      case "slots" -> {
        count = Integer.parseInt(words[1]);
        memoryMb = Long.parseLong(words[2]);
      }
      case "exclude" -> excludedNodes.add(words[1]);
      default -> throw new IllegalArgumentException("unknown request: " + line);
    }
  }

  private void send(String keyword, String text) {
    context.caller().out().println(keyword + " " + text.replace('\n', ' '));
    context.caller().out().flush();
  }

  private void refresh() {
    try {
      if (slotVariables.isEmpty()) {
        LocalNode node = LocalNode.find(context);
        excludedNodes.addAll(node.names());
        slotVariables.put("MOSEY_SPREAD_ADDRESS", node.address());
        send("address", node.address());
      } else if (job == null && count > 0) {
        job = submit();
        isSettled = false;
        send("job", job);
      } else if (job != null && (count > 0 || !isSettled)) {
        update(job);
      }
    } catch (Failure failure) {
      send("problem", "it got no slots: " + failure.getMessage());
      // The home forgets finished jobs after a while.
      if (failure.code().equals("not_found")) {
        job = null;
      }
    }
  }

  private String submit() {
    Parsed<CommandContext> arguments = context.arguments();
    String program = arguments.operands().getFirst();
    List<String> nodes = new RunRequest(context, /* queued= */ true).allowedNodes();
    if (!nodes.isEmpty() && excludedNodes.containsAll(nodes)) {
      throw Failure.usage("-r or -j names no other usable node", /* hint= */ null);
    }
    JsonValue.Members options =
        new JsonValue.Members().put(JobOptions.SPREAD_SLOTS, "true").put(JobOptions.SYSTEM, "host");
    JsonValue.Members body =
        new JsonValue.Members()
            .put("command", List.of("mosd-spread", "slot"))
            .put(
                "name",
                arguments.has(RunOptions.JOB)
                    ? arguments.text(RunOptions.JOB)
                    : program.substring(program.lastIndexOf('/') + 1))
            .put("array", "1-" + count)
            .put("resources", Map.of("memory_mb", memoryMb))
            .put("env", slotVariables)
            .put("cwd", "/")
            .put("files", "local")
            .put("move", "never")
            .put("on", nodes.isEmpty() ? null : nodes)
            .put("not", List.copyOf(excludedNodes))
            .put("options", options);
    failedTasks = 0;
    return Mosrun.submit(context, context.client(), body);
  }

  private void update(String id) {
    JsonValue.Members body =
        new JsonValue.Members()
            .put("count", isCancelled ? 0 : count)
            .put("memory_mb", memoryMb)
            .put("not", List.copyOf(excludedNodes));
    // A cancelled job must not be extended again.
    JsonValue view = context.client().execute(Request.get("/jobs/" + id)).json();
    JsonValue tasks = view.get("tasks");
    if (!isCancelled && tasks.has("cancelled")) {
      isCancelled = true;
      send("problem", "its slots were cancelled");
    } else if (tasks.has("failed") && tasks.number("failed") > failedTasks) {
      failedTasks = (long) tasks.number("failed");
      excludeFailedNodes(id);
    } else {
      view = context.client().execute(Request.json("POST", "/jobs/" + id + "/slots", body)).json();
      isSettled = count == 0 && !view.get("tasks").has("waiting");
      explainWait(view);
    }
  }

  private void explainWait(JsonValue view) {
    String cause = view.text(JobKey.CAUSE, "");
    if (!hasFailedSlot
        && (cause.equals(Cause.UNSCHEDULABLE.word()) || cause.equals(Cause.USER_LIMIT.word()))) {
      send("problem", "it got no further slots: " + view.text(JobKey.REASON));
    }
  }

  /** A slot fails only if its node cannot run it or reach this machine. */
  private void excludeFailedNodes(String id) {
    Request request = Request.get("/jobs/" + id + "/elements").with("state", "failed");
    for (JsonValue task : context.client().execute(request).json().get("items").items()) {
      String host = task.text(JobKey.HOST);
      if (host != null && excludedNodes.add(host)) {
        hasFailedSlot = true;
        send(
            "problem",
            "a slot failed on " + host + "; see 'mosq logs " + task.text(JobKey.ID) + "'");
      }
    }
  }
}
