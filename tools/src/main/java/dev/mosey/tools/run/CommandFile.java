package dev.mosey.tools.run;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.FatalSignal;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.command.CommandContext;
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
  private static final int EXIT_STATUS_MAX = 255;

  private final CommandContext context;
  private final RunRequest request;
  private final Path file;
  private final Path failuresFile;
  private final AtomicInteger failedCount = new AtomicInteger();
  private final Set<AttachedSession> sessions = ConcurrentHashMap.newKeySet();
  private volatile boolean stopped;

  /** The last terminating signal, or 0. Changes only under this object's lock. */
  private volatile int stopSignal;

  /**
   * Resolves the file names without reading anything.
   *
   * @param names {@code FILE[,FAILED]}
   */
  CommandFile(CommandContext context, boolean queued, String names) {
    this.context = context;
    this.request = new RunRequest(context, queued);
    int comma = names.lastIndexOf(',');
    this.file = context.caller().resolveFile(comma < 0 ? names : names.substring(0, comma));
    this.failuresFile = comma < 0 ? null : context.caller().resolveFile(names.substring(comma + 1));
  }

  /** Runs all lines and returns the number of failures, capped at 255, unless Ctrl-C ends them. */
  int runAll(int parallelism) {
    List<String> lines = readCommands();
    context.caller().signals().listen(this::onSignal);
    try (PrintStream failedLines = openFailuresFile()) {
      ExecutorService pool =
          Executors.newFixedThreadPool(
              Math.clamp(lines.size(), 1, parallelism), Thread.ofPlatform().daemon().factory());
      for (String line : lines) {
        pool.execute(() -> {
          if (stopped || !tryRun(line)) {
            failedCount.incrementAndGet();
            failedLines.println(line);
            failedLines.flush();
          }
        });
      }
      pool.shutdown();
      pool.awaitTermination(Long.MAX_VALUE, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new Failure(Failure.OWN, "interrupted", "interrupted", /* hint= */ null);
    }
    if (stopSignal == Signals.INT && failedCount.get() > 0) {
      FatalSignal interrupt = FatalSignal.of(Signals.INT);
      context.caller().signals().setFatalSignal(interrupt);
      return interrupt.status();
    }
    return Math.min(failedCount.get(), EXIT_STATUS_MAX);
  }

  private List<String> readCommands() {
    try {
      return new FileArgument(context.caller(), file.toString())
          .readLines("give a text file with one shell command per line").stream()
              .filter(line -> !line.isBlank() && !line.strip().startsWith("#"))
              .toList();
    } catch (Failure failure) {
      throw Failure.usage(
          failure.getMessage(),
          failure.hint() == null
              ? "give a text file with one shell command per line"
              : failure.hint());
    }
  }

  private PrintStream openFailuresFile() {
    try {
      return failuresFile == null
          ? new PrintStream(PrintStream.nullOutputStream(), false, StandardCharsets.UTF_8)
          : new PrintStream(Files.newOutputStream(failuresFile), false, StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw Failure.usage(
          "cannot write '" + failuresFile + "'",
          "after the comma, give a writable file for the failed commands");
    }
  }

  private boolean tryRun(String line) {
    try (Client client =
        Client.of(context.caller(), context.arguments().text(Common.NODE), context.keys())) {
      String id = Mosrun.submit(context, client, request.buildBody(List.of("/bin/sh", "-c", line)));
      AttachedSession session =
          new AttachedSession(
              client,
              id,
              context.caller(),
              AttachedSession.Options.piped(InputStream.nullInputStream()),
              System::nanoTime);
      register(session, client);
      try {
        return Mosrun.exitStatus(context, id, session.runUntilExit()) == 0
            && !context.caller().signals().hasFrontLostOutput();
      } finally {
        sessions.remove(session);
        if (session.hasClosedOutput()) {
          stopped = true;
        }
      }
    } catch (Failure failure) {
      synchronized (this) {
        context.printNote(failure.getMessage() + ": " + line);
        context.caller().err().flush();
      }
      return false;
    }
  }

  /** Delivers a signal that arrived while the line was being submitted. */
  private synchronized void register(AttachedSession session, Client client) {
    sessions.add(session);
    if (stopSignal != 0) {
      session.onSignal(stopSignal, client);
    }
  }

  /**
   * Forwards a signal to the running commands. A terminating signal also skips the remaining lines.
   */
  private synchronized void onSignal(int signal) {
    if (signal == Signals.TSTP) {
      sessions.forEach(AttachedSession::stopProgram);
      context.caller().signals().stop();
      return;
    }
    if (signal == Signals.PIPE || signal == Signals.STDERR_CLOSED) {
      stopped = true;
    } else if (Signals.isTerminating(signal)) {
      stopped = true;
      stopSignal = signal;
    }
    try (Client controlClient =
        Client.of(context.caller(), context.arguments().text(Common.NODE), context.keys())) {
      sessions.forEach(session -> session.onSignal(signal, controlClient));
    }
  }
}
