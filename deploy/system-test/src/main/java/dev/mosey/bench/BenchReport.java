package dev.mosey.bench;

import com.fasterxml.jackson.databind.SerializationFeature;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Prints and saves each result as soon as it is known, so that an interrupted run loses nothing,
 * and describes the progress of the current benchmark.
 */
final class BenchReport {
  private static final String ROW_FORMAT = "%-11s %-56s %10s %-4s %-8s %s%n";

  private final Path file;
  private final boolean quick;
  private final PrintStream out;
  private final List<BenchResult> results = new ArrayList<>();
  private String benchmark = "";
  private String step = "";
  private long startNanos;

  /** Prints the table's header, and replaces the results of any earlier run. */
  BenchReport(Path file, boolean quick, PrintStream out) {
    this.file = file;
    this.quick = quick;
    this.out = out;
    out.printf(ROW_FORMAT, "BENCH", "FIGURE", "VALUE", "", "AIM", "SAMPLES");
    save();
  }

  synchronized void begin(String name, int position, int count) {
    benchmark = name + " (" + position + " of " + count + ")";
    step = "measuring";
    startNanos = System.nanoTime();
  }

  /** Records the current step, counting from 1. */
  synchronized void step(String description, long position, long count) {
    step = description + " " + position + " of " + count;
  }

  synchronized String progress() {
    return "bench: %s, %d s: %s"
        .formatted(benchmark, (System.nanoTime() - startNanos) / 1_000_000_000, step);
  }

  void addAll(List<BenchResult> newResults) {
    newResults.forEach(this::add);
  }

  void add(BenchResult result) {
    results.add(result);
    out.printf(
        ROW_FORMAT,
        result.bench(),
        result.name(),
        result.isAbsent() ? "absent" : String.format(Locale.ROOT, "%.2f", result.value()),
        result.unit(),
        result.aim() == null ? "" : result.aim(),
        result.samples() + (result.meetsTarget() ? "" : "  missed"));
    save();
  }

  private void save() {
    try {
      Map<String, Object> report = new LinkedHashMap<>();
      report.put("at", Instant.now().toString());
      report.put("quick", quick);
      report.put("cores", Runtime.getRuntime().availableProcessors());
      report.put("load_average", Files.readString(Path.of("/proc/loadavg")).split(" ")[0]);
      report.put("figures", results);
      Files.createDirectories(file.getParent());
      Json.MAPPER.writer(SerializationFeature.INDENT_OUTPUT).writeValue(file.toFile(), report);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
