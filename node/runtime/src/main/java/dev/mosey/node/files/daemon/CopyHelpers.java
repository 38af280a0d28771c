package dev.mosey.node.files.daemon;

import dev.mosey.node.config.FilesSettings;
import dev.mosey.node.files.copy.CopyEvent;
import dev.mosey.node.files.copy.CopyHelper;
import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.user.Users;
import java.io.BufferedReader;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs {@link CopyHelper}s as their users, and owns the directories in which they keep files. */
@NullMarked
public final class CopyHelpers {
  private static final Logger LOG = LoggerFactory.getLogger(CopyHelpers.class);

  /** Only the optimizing compiler uses the CPU's instructions for SHA-256. */
  private static final List<String> JVM_OPTIONS = List.of("-XX:TieredStopAtLevel=4", "-Xmx2g");

  private final Path directory;
  private final Users users;
  private final long quotaBytes;
  private final long reserveBytes;
  private final long trashBytes;

  CopyHelpers(Path directory, Users users, FilesSettings settings, long reserveBytes) {
    this.directory = directory.toAbsolutePath();
    this.users = users;
    this.quotaBytes = settings.copyQuotaBytes();
    this.trashBytes = settings.trashBytes();
    this.reserveBytes = reserveBytes;
  }

  public CopyRequest.Space space() {
    return new CopyRequest.Space(quotaBytes, reserveBytes);
  }

  public long trashBytes() {
    return trashBytes;
  }

  /** Returns the path of one of the helpers' directories. */
  public Path pathOf(String kind, String id) {
    return directory.resolve(kind).resolve(id);
  }

  /** Creates a directory that only the user can enter, unless it exists; blocks. */
  public String provideDirectory(String kind, String id, String user) throws IOException {
    Files.setPosixFilePermissions(
        Files.createDirectories(directory.resolve(kind)),
        PosixFilePermissions.fromString("rwx--x--x"));
    users.makeDirectory(user, pathOf(kind, id));
    return pathOf(kind, id).toString();
  }

  /**
   * Runs a helper until it exits, and then until the peer has ended the transfer too; blocks.
   *
   * @param onExit runs after the last event, before the peer can finish
   */
  public void run(
      String user,
      CopyRequest request,
      CopyChannel channel,
      Consumer<CopyEvent> onEvent,
      Runnable onExit)
      throws IOException {
    Process helper = start(user);
    // Pipes would pin virtual threads.
    Thread.Builder threads = Thread.ofPlatform().daemon().name("copy-relay");
    try {
      request.write(new DataOutputStream(helper.getOutputStream()));
      Thread receiver = threads.start(() -> channel.receiveAll(helper.getOutputStream()));
      Thread sender = threads.start(() -> channel.sendAll(helper.getInputStream()));
      threads.start(() -> readEvents(helper, onEvent)).join();
      sender.join();
      onExit.run();
      channel.sendEnd();
      receiver.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    } finally {
      helper.destroy();
    }
  }

  /** Runs a helper that has no peer, and returns its events; blocks. */
  public List<CopyEvent> runAlone(String user, CopyRequest request) throws IOException {
    Process helper = start(user);
    List<CopyEvent> events = new ArrayList<>();
    try {
      request.write(new DataOutputStream(helper.getOutputStream()));
      Thread.ofPlatform().daemon().start(() -> readEvents(helper, events::add)).join();
      return events;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    } finally {
      helper.destroy();
    }
  }

  private Process start(String user) throws IOException {
    List<String> command = HelperPrograms.javaCommand(CopyHelper.class, JVM_OPTIONS);
    return HelperPrograms.launcher(users.account(user), command).pipingErrors().start();
  }

  private static void readEvents(Process helper, Consumer<CopyEvent> onEvent) {
    try (BufferedReader lines = helper.errorReader(StandardCharsets.UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        String text = line;
        CopyEvent.parse(line)
            .ifPresentOrElse(
                onEvent, () -> LOG.warn("event=copy-helper-message text=\"{}\"", text));
      }
    } catch (IOException exited) {
      // A transfer without its last event counts as interrupted.
    }
  }
}
