package dev.mosey.tools;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Controls the terminal of this JVM by running {@code stty}. */
final class SttyTerminal implements Tty {
  private static final File DEVICE = new File("/dev/tty");
  private static final int SIZE_MOST = 65_535;

  /** Field indexes in /proc/self/stat, counted from the field after the command name. */
  private static final int GROUP = 2;

  private static final int FOREGROUND_GROUP = 5;

  /** The settings to restore, or null if the terminal is not in raw mode. */
  private String before;

  private boolean endsWithProcess;

  @Override
  public boolean isInForeground() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"));
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      return fields[GROUP].equals(fields[FOREGROUND_GROUP]);
    } catch (IOException | IndexOutOfBoundsException unknown) {
      return false;
    }
  }

  @Override
  public Size size() {
    String[] words = stty("size").split(" ");
    try {
      return new Size(bounded(words[0]), bounded(words[1]));
    } catch (NumberFormatException | IndexOutOfBoundsException unknown) {
      return new Size(0, 0);
    }
  }

  private static int bounded(String number) {
    return Math.clamp(Integer.parseInt(number), 0, SIZE_MOST);
  }

  @Override
  public synchronized void lend() {
    if (before != null || !isInForeground()) {
      return;
    }
    String settings = stty("-g");
    if (settings.isEmpty()) {
      return;
    }
    before = settings;
    if (!endsWithProcess) {
      endsWithProcess = true;
      Runtime.getRuntime().addShutdownHook(new Thread(this::giveBack, "terminal"));
    }
    stty("raw", "-echo");
  }

  @Override
  public synchronized void giveBack() {
    if (before != null && isInForeground()) {
      stty(before);
    }
    before = null;
  }

  /**
   * Uses SIGSTOP, because this JVM handles SIGTSTP. Without a job-control shell, sends SIGCONT to
   * this process instead.
   */
  @Override
  public void suspend() {
    giveBack();
    String what = JobControl.hasShell() ? "-STOP 0" : "-CONT " + ProcessHandle.current().pid();
    try {
      new ProcessBuilder("sh", "-c", "kill " + what).start().waitFor();
    } catch (IOException missing) {
      // The remote program stays suspended until this process receives SIGCONT.
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** Runs stty and returns its output, or an empty string on failure. */
  private static String stty(String... arguments) {
    List<String> words = new ArrayList<>(List.of("stty"));
    words.addAll(List.of(arguments));
    try {
      Process asked =
          new ProcessBuilder(words)
              .redirectInput(DEVICE)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      String said = new String(asked.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return asked.waitFor() == 0 ? said.strip() : "";
    } catch (IOException missing) {
      return "";
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      return "";
    }
  }
}
