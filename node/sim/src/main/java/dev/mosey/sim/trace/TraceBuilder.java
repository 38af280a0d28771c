package dev.mosey.sim.trace;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.mosey.sim.cluster.MachineSpec;
import dev.mosey.sim.cluster.Network;
import dev.mosey.sim.cluster.Scenario;
import dev.mosey.sim.cluster.Tasks;
import java.io.IOException;
import java.io.LineNumberReader;
import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Parses JSON lines and the output of {@code mosq history --export} into a scenario.
 *
 * <p>A job from the history needs its measured CPU time on a machine of speed 1, and no memory.
 * Jobs without CPU time (arrays, and jobs cancelled while pending) are skipped and counted. Each
 * home and host gets a default machine, unless an earlier JSON line defines one.
 */
final class TraceBuilder {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final double THRASHING_FACTOR = 10;
  private static final int CORES = 4;
  private static final int MEMORY_MB = 16_384;
  private static final int SLOTS_PER_CORE = 8;
  private static final Set<String> MACHINE_KEYS =
      Set.of("machine", "cores", "speed", "memory", "slots");
  private static final Set<String> TASK_KEYS = Set.of("arrival", "cpu", "memory", "home");

  /** The start of the CSV header of an exported history. */
  private static final String HISTORY_HEADER_PREFIX = "id,";

  private final Map<String, MachineSpec> machines = new LinkedHashMap<>();
  private final List<TraceTask> tasks = new ArrayList<>();
  private final Set<String> warnings = new LinkedHashSet<>();
  private int lineNumber;
  private int skippedJobs;

  private record TraceTask(double arrival, double cpu, int memoryMb, String home) {}

  static boolean recognizes(String firstLine) {
    return firstLine.strip().startsWith("{") || firstLine.startsWith(HISTORY_HEADER_PREFIX);
  }

  /** Returns the current line number, for error messages. */
  int lineNumber() {
    return lineNumber;
  }

  List<String> warnings() {
    return List.copyOf(warnings);
  }

  int taskCount() {
    return tasks.size();
  }

  /** Returns the number of history jobs that were skipped because they had no CPU time. */
  int skippedJobs() {
    return skippedJobs;
  }

  /** Reads the whole trace. Throws IllegalArgumentException at the first invalid line. */
  void read(String firstLine, LineNumberReader reader) throws IOException {
    for (String text = firstLine; text != null; text = reader.readLine()) {
      lineNumber = reader.getLineNumber();
      if (text.startsWith(HISTORY_HEADER_PREFIX)) {
        readHistory(Csv.parseFields(text, ','), new Csv(reader, lineNumber));
      } else if (!text.isBlank()) {
        addJsonEntry(JSON.readTree(text));
      }
    }
  }

  private static MachineSpec defaultMachine() {
    return new MachineSpec(CORES, 1, MEMORY_MB, CORES * SLOTS_PER_CORE);
  }

  private void addJsonEntry(JsonNode json) {
    boolean isMachine = json.hasNonNull("machine");
    for (Map.Entry<String, JsonNode> property : json.properties()) {
      if (!(isMachine ? MACHINE_KEYS : TASK_KEYS).contains(property.getKey())) {
        warnings.add("ignoring the unknown key '" + property.getKey() + "'");
      }
    }
    if (isMachine) {
      int cores = (int) parseNumber(json, "cores", CORES, 1, 100_000);
      machines.put(
          json.get("machine").asText(),
          new MachineSpec(
              cores,
              parseNumber(json, "speed", 1, 1e-3, 1e6),
              (int) parseNumber(json, "memory", MEMORY_MB, 1, Integer.MAX_VALUE),
              (int) parseNumber(json, "slots", cores * SLOTS_PER_CORE, 1, 1_000_000)));
      return;
    }
    tasks.add(
        new TraceTask(
            parseNumber(json, "arrival", Double.NaN, 0, 1e12),
            parseNumber(json, "cpu", Double.NaN, 1e-6, 1e9),
            (int) parseNumber(json, "memory", 0, 0, Integer.MAX_VALUE),
            json.path("home").asText("")));
  }

  private static double parseNumber(
      JsonNode json, String name, double defaultValue, double min, double max) {
    JsonNode node = json.get(name);
    if (node == null && !Double.isNaN(defaultValue)) {
      return defaultValue;
    }
    if (node == null) {
      throw new IllegalArgumentException(name + " is missing");
    }
    if (!node.isNumber() || node.asDouble() < min || node.asDouble() > max) {
      throw new Field(name, node.toString())
          .invalid("a number from " + plain(min) + " to " + plain(max));
    }
    return node.asDouble();
  }

  private static String plain(double number) {
    return BigDecimal.valueOf(number).stripTrailingZeros().toPlainString();
  }

  private void readHistory(List<String> headers, Csv csv) throws IOException {
    while (true) {
      lineNumber = csv.lineNumber() + 1; // report errors at the record's first line
      List<String> fields = csv.next();
      if (fields == null) {
        return;
      }
      if (fields.size() != headers.size()) {
        throw new IllegalArgumentException(
            fields.size() + " fields, but the header has " + headers.size());
      }
      Map<String, String> job = new LinkedHashMap<>();
      for (int i = 0; i < headers.size(); i++) {
        job.put(headers.get(i), fields.get(i));
      }
      addJob(job);
    }
  }

  /** Adds one finished job from an exported history. */
  private void addJob(Map<String, String> job) {
    String home = job.getOrDefault("home", "");
    machines.computeIfAbsent(home, name -> defaultMachine());
    String host = job.getOrDefault("host", "");
    if (!host.isEmpty()) {
      machines.computeIfAbsent(host, name -> defaultMachine());
    }
    double cpu = parseNumber(job, "cpu_seconds", "0");
    if (cpu > 0) {
      tasks.add(new TraceTask(parseTime(job.get("submitted")), cpu, 0, home));
    } else {
      skippedJobs++;
    }
  }

  private static double parseNumber(Map<String, String> job, String name, String defaultValue) {
    String text = job.getOrDefault(name, defaultValue);
    try {
      double number = Double.parseDouble(text.isEmpty() ? defaultValue : text);
      if (number >= 0 && number <= 1e9) {
        return number;
      }
    } catch (NumberFormatException notANumber) {
      // Falls through to the out-of-range error.
    }
    throw new Field(name, text).invalid("a number from 0 to 1e9");
  }

  private static double parseTime(String text) {
    try {
      Instant time = Instant.parse(text == null ? "" : text);
      return time.getEpochSecond() + time.getNano() / 1e9;
    } catch (DateTimeException notATime) {
      throw new Field("submitted", String.valueOf(text)).invalid("an ISO 8601 timestamp");
    }
  }

  /** Builds the scenario, with {@code nodes} default machines if the trace names none. */
  Scenario build(String name, int nodes) {
    Map<String, Integer> homes = new LinkedHashMap<>();
    machines.keySet().forEach(machine -> homes.put(machine, homes.size()));
    List<MachineSpec> specs = new ArrayList<>(machines.values());
    int count = specs.isEmpty() ? nodes : specs.size();
    while (specs.size() < count) {
      specs.add(defaultMachine());
    }
    tasks.sort(Comparator.comparingDouble(TraceTask::arrival));
    double firstArrival = tasks.getFirst().arrival();
    Tasks scenarioTasks = new Tasks();
    for (TraceTask task : tasks) {
      if (!machines.isEmpty() && !task.home().isEmpty() && !machines.containsKey(task.home())) {
        warnings.add("the home '" + task.home() + "' is not a listed machine; using another");
      }
      int home = homes.computeIfAbsent(task.home(), homeName -> homes.size()) % count;
      scenarioTasks.add(task.arrival() - firstArrival, task.cpu(), task.memoryMb(), home);
    }
    return new Scenario(
        name,
        specs,
        scenarioTasks,
        /* isMemoryDeclared= */ true,
        THRASHING_FACTOR,
        Network.LOCAL,
        /* outages= */ List.of());
  }
}
