package dev.mosey.tools.caller;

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
  private static final int DIMENSION_MAX = 65_535;

  /** Field indexes in /proc/self/stat, counted from the field after the command name. */
  private static final int GROUP_FIELD = 2;

  private static final int FOREGROUND_GROUP_FIELD = 5;

  /** The settings to restore, or null if the terminal is not in raw mode. */
  private String savedSettings;

  private boolean hasShutdownHook;

  @Override
  public boolean isInForeground() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"));
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
      return fields[GROUP_FIELD].equals(fields[FOREGROUND_GROUP_FIELD]);
    } catch (IOException | IndexOutOfBoundsException e) {
      return false;
    }
  }

  @Override
  public Size size() {
    String[] dimensions = stty("size").split(" ");
    try {
      return new Size(parseDimension(dimensions[0]), parseDimension(dimensions[1]));
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      return new Size(0, 0);
    }
  }

  private static int parseDimension(String number) {
    return Math.clamp(Integer.parseInt(number), 0, DIMENSION_MAX);
  }

  @Override
  public synchronized void enterRawMode() {
    if (savedSettings != null || !isInForeground()) {
      return;
    }
    String settings = stty("-g");
    if (settings.isEmpty()) {
      return;
    }
    savedSettings = settings;
    if (!hasShutdownHook) {
      hasShutdownHook = true;
      Runtime.getRuntime().addShutdownHook(new Thread(this::restore, "terminal"));
    }
    stty("raw", "-echo");
  }

  @Override
  public synchronized void restore() {
    if (savedSettings != null && isInForeground()) {
      stty(savedSettings);
    }
    savedSettings = null;
  }

  /**
   * Uses SIGSTOP, because this JVM handles SIGTSTP. Without a job-control shell, sends SIGCONT to
   * this process instead.
   */
  @Override
  public void suspend() {
    restore();
    String killArguments =
        JobControl.hasShell() ? "-STOP 0" : "-CONT " + ProcessHandle.current().pid();
    try {
      new ProcessBuilder("sh", "-c", "kill " + killArguments).start().waitFor();
    } catch (IOException e) {
      // The remote program stays suspended until this process receives SIGCONT.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Runs stty and returns its output, or an empty string on failure. */
  private static String stty(String... arguments) {
    List<String> command = new ArrayList<>(List.of("stty"));
    command.addAll(List.of(arguments));
    try {
      Process process =
          new ProcessBuilder(command)
              .redirectInput(DEVICE)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      return process.waitFor() == 0 ? output.strip() : "";
    } catch (IOException e) {
      return "";
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return "";
    }
  }
}
