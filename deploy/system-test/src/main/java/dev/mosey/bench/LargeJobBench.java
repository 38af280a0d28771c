package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Machine;
import dev.mosey.machines.VirtualNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Migrates large jobs over a link of 1 Gbit/s, with the recommended tunes. The floor is one
 * transfer of the job's memory at that rate.
 */
final class LargeJobBench {
  private static final int MEGABITS = 1_000;

  /**
   * Changes a percentage of its pages per second, in a scattered order. On each new host, it prints
   * the sum of its pauses since SIGUSR1. It verifies its memory on SIGUSR2.
   */
  private static final String JOB =
      """
      import os, signal, sys, time
      pages, percent = int(sys.argv[1]) * 256, float(sys.argv[2])
      pattern = os.urandom(4096)
      memory, counts = bytearray(pattern) * pages, bytearray(pattern[:1]) * pages
      def reset(*_):
          global paused
          paused = 0
      def finish(*_):
          global running
          running = False
      signal.signal(signal.SIGUSR1, reset)
      signal.signal(signal.SIGUSR2, finish)
      print("ready", flush=True)
      running, paused, page, due, last, host = True, 0, 0, 0, time.time(), os.uname()[1]
      while running:
          name, now = os.uname()[1], time.time()
          if now - last > 0.02: paused += now - last
          else: due += (now - last) * pages * percent / 100
          if name != host: print(paused, flush=True)
          last, host = now, name
          for _ in range(min(500, int(due))):
              page, due = (page + 7919) % pages, due - 1
              memory[page << 12] = counts[page] = (counts[page] + 1) % 256
          if due < 1: time.sleep(0.002)
      sys.exit(any(memory[n << 12:(n + 1) << 12] != counts[n:n + 1] + pattern[1:]
                   for n in range(pages)))
      """;

  /** Prints the median time in milliseconds that it takes to open a file on its home. */
  private static final String OPENER =
      """
      import time
      open("opened", "w").close()
      def measure():
          time.sleep(0.02)
          start = time.time()
          open("opened").close()
          return 1000 * (time.time() - start)
      print(sorted(measure() for _ in range(200))[100])
      """;

  private final BalanceLab lab;
  private final BenchReport report;
  private final int divisor;

  private record Job(String id, long bytes) {
    double transferSeconds() {
      return bytes * 8 / (MEGABITS * 1e6);
    }
  }

  private LargeJobBench(BalanceLab lab, BenchReport report, boolean quick) {
    this.lab = lab;
    this.report = report;
    this.divisor = quick ? 16 : 1;
  }

  static void run(Path distribution, boolean quick, BenchReport report) throws IOException {
    if (!VirtualNetwork.isSupported()) {
      report.add(BenchResult.absent("large", "a limited link needs root and ip"));
      return;
    }
    try (BalanceLab lab = new BalanceLab(distribution, Machine.named(List.of("alpha", "beta")))) {
      lab.testbed.names().forEach(name -> lab.testbed.network().limitRate(name, MEGABITS));
      lab.start();
      LargeJobBench bench = new LargeJobBench(lab, report, quick);
      bench.measureTypicalJob();
      bench.measureRewritingJob();
      bench.measureHugeJob();
    }
  }

  private void measureTypicalJob() throws IOException {
    Job job = submit(2_048, 1);
    long dirtied = counter("vmstat", "nr_dirtied");
    long startNanos = System.nanoTime();
    double pause = migrate(job, "beta");
    add(
        "2 GiB: duration / transfer",
        BalanceLab.secondsSince(startNanos) / job.transferSeconds(),
        "x",
        "< 1.7");
    add("2 GiB: pauses", pause, "s", "< 1");
    add(
        "2 GiB: written to disk / memory",
        100.0 * ((counter("vmstat", "nr_dirtied") - dirtied) << 12) / job.bytes(),
        "%",
        "< 5");
    add("2 GiB: pauses on the way back", migrate(job, "alpha"), "s", "< 1");
    add("open on the mount, p50", openMillis(), "ms", /* aim= */ null);
    CompletableFuture<Double> migration = CompletableFuture.supplyAsync(() -> migrate(job, "beta"));
    add("open on the mount during a copy, p50", openMillis(), "ms", /* aim= */ null);
    migration.join();
    finish(job);
  }

  private void measureRewritingJob() {
    Job job = submit(1_024, 100);
    add(
        "1 GiB, all rewritten: pauses / transfer",
        migrate(job, "beta") / job.transferSeconds(),
        "x",
        "< 1.2");
    finish(job);
  }

  private void measureHugeJob() throws IOException {
    if (counter("meminfo", "MemAvailable:") < (20 << 20) / divisor) {
      report.add(BenchResult.absent("large", "9 GiB: needs 20 GiB of free memory"));
      return;
    }
    Job job = submit(9 * 1_024, 0.05);
    add("9 GiB: pauses", migrate(job, "beta"), "s", "< 2");
    lab.home.run("migrate", "--no-wait", job.id(), "freeze");
    lab.await("the checkpoint", () -> show(job).has("checkpoint"));
    lab.home.run("migrate", "--no-wait", job.id(), "continue");
    lab.await("the job to resume on its first host", () -> output(job).size() > 2);
    finish(job);
  }

  private Job submit(int mebibytes, double percentPerSecond) {
    long size = mebibytes / divisor;
    String id =
        lab.home
            .run(
                "mosq",
                "submit",
                "--lock",
                "--on",
                "alpha",
                "--",
                "python3",
                "-c",
                JOB,
                Long.toString(size),
                Double.toString(percentPerSecond))
            .strip();
    Job job = new Job(id, size << 20);
    lab.await(
        "the job to fill its memory",
        () -> !output(job).isEmpty() && show(job).path("rss_bytes").asLong() > job.bytes());
    return job;
  }

  /** Returns the sum of the pauses that the job has seen, in seconds. */
  private double migrate(Job job, String target) {
    int lines = output(job).size();
    signal(job, "USR1");
    lab.home.run("migrate", job.id(), target);
    lab.await("the job to arrive", () -> output(job).size() > lines);
    return Double.parseDouble(output(job).getLast());
  }

  private double openMillis() {
    return Double.parseDouble(lab.home.run("mosrun", "-r", "beta", "python3", "-c", OPENER));
  }

  private void finish(Job job) {
    signal(job, "USR2");
    lab.home.run("mosq", "wait", job.id());
  }

  private void signal(Job job, String name) {
    lab.home.run("mosq", "signal", name, job.id());
  }

  private JsonNode show(Job job) {
    return lab.home.runJson("mosq", "show", job.id());
  }

  private List<String> output(Job job) {
    return lab.home.run("mosq", "logs", job.id()).lines().toList();
  }

  private static long counter(String file, String name) throws IOException {
    return Files.readAllLines(Path.of("/proc", file)).stream()
        .filter(line -> line.startsWith(name + " "))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }

  private void add(String name, double value, String unit, String aim) {
    report.add(new BenchResult("large", name, value, unit, aim, 1));
  }
}
