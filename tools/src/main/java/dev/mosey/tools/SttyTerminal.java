package dev.mosey.tools;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The terminal of this process, by way of {@code stty}. */
final class SttyTerminal implements Tty {
  private static final File DEVICE = new File("/dev/tty");
  private static final int SIZE_MOST = 65_535;

  /** Fields of /proc/self/stat, counted from the one after the name. */
  private static final int GROUP = 2;

  private static final int FOREGROUND_GROUP = 5;

  /** How it was before it was lent; null = it is not. */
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

  /** By SIGSTOP, since SIGTSTP would be heard here; told CONT where nothing was to be stopped. */
  @Override
  public void suspend() {
    giveBack();
    String what = JobControl.hasShell() ? "-STOP 0" : "-CONT " + ProcessHandle.current().pid();
    try {
      new ProcessBuilder("sh", "-c", "kill " + what).start().waitFor();
    } catch (IOException missing) {
      // It goes on here, and stands still there: kill -CONT of this process wakes it.
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** What stty said; empty if it could not be asked. */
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
