package dev.mosey.node.files.copy;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.RawPaths;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** Runs both helpers of a transfer in threads, for a user whose home directory has a project. */
final class TestCopy {
  /** The events of one transfer, and the bytes that both sides have sent. */
  record Outcome(List<CopyEvent> atOrigin, List<CopyEvent> atHome, long bytes) {
    boolean isDone() {
      return atOrigin.stream().anyMatch(event -> event.kind() == Kind.DONE);
    }

    List<String> texts(Kind kind) {
      return Stream.concat(atOrigin.stream(), atHome.stream())
          .filter(event -> event.kind() == kind)
          .map(event -> event.text(0))
          .distinct()
          .toList();
    }
  }

  final Path home;
  final Path project;
  final Path store;
  final List<String> roots = new ArrayList<>();
  final List<String> excluded = new ArrayList<>();
  long quotaBytes = 1 << 30;
  boolean isIdle;
  boolean hasJobs;
  boolean hasNewResults;

  /** The time of the last return. */
  long returnedMillis;

  /** The next transfer breaks after this many bytes. */
  long bytesMax = Long.MAX_VALUE;

  private final Path staging;

  TestCopy(Path directory) throws IOException {
    home = Files.createDirectories(directory.resolve("user")).toRealPath();
    project = Files.createDirectories(home.resolve("project"));
    store = directory.resolve("store");
    staging = directory.resolve("staging");
    roots.add(project.toString());
  }

  /** Returns the copy's version of one of the user's paths. */
  Path inCopy(Path path) {
    return Path.of(store + "/root" + path);
  }

  Path job(String name) {
    return inCopy(project).resolve(name);
  }

  Path user(String name) {
    return project.resolve(name);
  }

  static Path write(Path file, String content) throws IOException {
    Files.createDirectories(file.getParent());
    return Files.writeString(file, content);
  }

  private List<String> hidden() {
    return List.of(home + "/.ssh");
  }

  Outcome upload() {
    Selection selection =
        new Selection(roots, List.of(), List.of(home.toString()), excluded, hidden(), List.of());
    return run(
        new CopyRequest.Upload(selection),
        new CopyRequest.Store(quotaBytes, 0, isIdle, hasJobs, hasNewResults));
  }

  Outcome collect() {
    return run(
        new CopyRequest.Collect(Selection.ofResults(roots, hidden())),
        new CopyRequest.Offer(returnedMillis));
  }

  Outcome fetch(Path destination) {
    return run(
        new CopyRequest.Fetch(project.toString(), destination.toString()),
        new CopyRequest.Offer(0));
  }

  /** Collects from a home that sends these bytes, whatever it is asked. */
  Outcome collectFrom(byte[] homeMessages) throws IOException {
    List<CopyEvent> events = new ArrayList<>();
    CopyHelper.run(
        withRequest(
            staging,
            new CopyRequest.Collect(Selection.ofResults(roots, hidden())),
            new ByteArrayInputStream(homeMessages)),
        OutputStream.nullOutputStream(),
        events::add);
    return new Outcome(events, List.of(), homeMessages.length);
  }

  private static InputStream withRequest(Path directory, CopyRequest.Task task, InputStream peer)
      throws IOException {
    ByteArrayOutputStream request = new ByteArrayOutputStream();
    new CopyRequest("server", directory.toString(), task).write(new DataOutputStream(request));
    return new SequenceInputStream(new ByteArrayInputStream(request.toByteArray()), peer);
  }

  private Outcome run(CopyRequest.Task originTask, CopyRequest.Task homeTask) {
    try {
      Pipe up = Pipe.open();
      Pipe down = Pipe.open();
      AtomicLong bytes = new AtomicLong();
      List<CopyEvent> atOrigin = new CopyOnWriteArrayList<>();
      List<CopyEvent> atHome = new CopyOnWriteArrayList<>();
      CompletableFuture<Void> homeSide =
          CompletableFuture.runAsync(
              () -> runSide(store, homeTask, up, down, bytes, atHome),
              task -> Thread.ofPlatform().start(task));
      runSide(staging, originTask, down, up, bytes, atOrigin);
      homeSide.join();
      bytesMax = Long.MAX_VALUE;
      return new Outcome(atOrigin, atHome, bytes.get());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void runSide(
      Path directory,
      CopyRequest.Task task,
      Pipe from,
      Pipe to,
      AtomicLong bytes,
      List<CopyEvent> events) {
    try (InputStream in = Channels.newInputStream(from.source());
        OutputStream pipe = Channels.newOutputStream(to.sink())) {
      OutputStream breaking =
          new FilterOutputStream(pipe) {
            @Override
            public void write(byte[] data, int offset, int length) throws IOException {
              int allowed = Math.clamp(bytesMax - bytes.getAndAdd(length), 0, length);
              pipe.write(data, offset, allowed);
              if (allowed < length) {
                throw new IOException("the connection has broken");
              }
            }
          };
      CopyHelper.run(withRequest(directory, task, in), breaking, events::add);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Describes each path below a directory by its type, mode and content. */
  static Map<String, String> contentOf(Path directory) throws IOException {
    Map<String, String> content = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : paths.skip(1).toList()) {
        int mode = (int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
        String text =
            Files.isSymbolicLink(path)
                ? Files.readSymbolicLink(path).toString()
                : Files.isRegularFile(path) ? Files.readString(path) : "";
        content.put(RawPaths.of(directory.relativize(path)), "%o %s".formatted(mode, text));
      }
    }
    return content;
  }
}
