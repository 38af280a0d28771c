package dev.mosey.tools.run;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.FileArgument;
import dev.mosey.tools.Signals;
import dev.mosey.tools.client.Client;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Implements {@code mosrun -S}, which runs each line of a file with {@code sh}, several at a time.
 * Failed lines can be written to a second file for a later retry.
 */
final class CommandFile {
  private static final int STATUS_MOST = 255;

  private final CommandContext run;
  private final RunRequest wish;
  private final Path file;
  private final Path failures;
  private final AtomicInteger failed = new AtomicInteger();
  private final Set<AttachedSession> sessions = ConcurrentHashMap.newKeySet();
  private volatile boolean stopped;

  /**
   * Resolves the file names without reading anything.
   *
   * @param names {@code FILE[,FAILED]}
   */
  CommandFile(CommandContext run, boolean queued, String names) {
    this.run = run;
    this.wish = new RunRequest(run, queued);
    int comma = names.lastIndexOf(',');
    this.file = run.caller().file(comma < 0 ? names : names.substring(0, comma));
    this.failures = comma < 0 ? null : run.caller().file(names.substring(comma + 1));
  }

  /** Runs all lines and returns the number of failures, capped at 255. */
  int attend(int atOnce) {
    List<String> lines = lines();
    run.caller().signals().listen(this::signal);
    try (PrintStream failedLines = open()) {
      ExecutorService pool =
          Executors.newFixedThreadPool(
              Math.clamp(lines.size(), 1, atOnce), Thread.ofPlatform().daemon().factory());
      for (String line : lines) {
        pool.execute(
            () -> {
              if (stopped || !succeeds(line)) {
                failed.incrementAndGet();
                failedLines.println(line);
                failedLines.flush();
              }
            });
      }
      pool.shutdown();
      pool.awaitTermination(Long.MAX_VALUE, TimeUnit.NANOSECONDS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw new Failure(Failure.OWN, "interrupted", "interrupted", null);
    }
    return Math.min(failed.get(), STATUS_MOST);
  }

  private List<String> lines() {
    try {
      return new FileArgument(run.caller(), file.toString())
          .lines("give a text file with one shell command per line").stream()
              .filter(line -> !line.isBlank() && !line.strip().startsWith("#"))
              .toList();
    } catch (Failure unreadable) {
      throw Failure.usage(
          unreadable.getMessage(),
          unreadable.hint() == null
              ? "give a text file with one shell command per line"
              : unreadable.hint());
    }
  }

  private PrintStream open() {
    try {
      return failures == null
          ? new PrintStream(PrintStream.nullOutputStream(), false, StandardCharsets.UTF_8)
          : new PrintStream(Files.newOutputStream(failures), false, StandardCharsets.UTF_8);
    } catch (IOException refused) {
      throw Failure.usage(
          "cannot write '" + failures + "'",
          "after the comma, give a writable file for the failed commands");
    }
  }

  private boolean succeeds(String line) {
    try (Client client = Client.of(run.caller(), run.in().text(Common.NODE), run.keys())) {
      String id = Mosrun.submit(run, client, wish.body(List.of("/bin/sh", "-c", line)));
      AttachedSession session =
          new AttachedSession(
              client,
              id,
              InputStream.nullInputStream(),
              run.caller(),
              false,
              false,
              null,
              System::nanoTime);
      sessions.add(session);
      try {
        return Mosrun.status(run, id, session.attend()) == 0;
      } finally {
        sessions.remove(session);
        stopped |= session.isUnread();
      }
    } catch (Failure failure) {
      synchronized (this) {
        run.note(failure.getMessage() + ": " + line);
        run.caller().err().flush();
      }
      return false;
    }
  }

  /**
   * Forwards a signal to the running commands. A terminating signal also skips the remaining lines.
   */
  private void signal(int number) {
    stopped |= Signals.ends(number);
    try (Client other = Client.of(run.caller(), run.in().text(Common.NODE), run.keys())) {
      sessions.forEach(session -> session.signal(number, other));
    }
  }
}
