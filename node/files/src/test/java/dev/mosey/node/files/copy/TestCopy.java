package dev.mosey.node.files.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.CopyEvent.Kind;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.Need;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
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
  final List<String> patterns = new ArrayList<>();
  final List<String> doubtfulViews = new ArrayList<>();
  final Path trash;

  /** False if the origin has version 0.4.0. */
  boolean canFetch = true;

  /** The name of the last upload's view. */
  String view = "";

  long trashBytes = 1 << 30;
  long quotaBytes = 1 << 30;
  boolean isIdle;
  boolean hasJobs;
  boolean hasNewResults;

  /** The time of the last return. */
  long returnedMillis;

  /** The next transfer breaks after this many bytes. */
  long bytesMax = Long.MAX_VALUE;

  /** Runs once, when the home sends its next message, such as the list of results. */
  Runnable afterHomeMessage = () -> {};

  private final Path staging;
  private final List<Need> needs = new ArrayList<>();
  private final List<String> accepted = new ArrayList<>();

  TestCopy(Path directory) throws IOException {
    home = Files.createDirectories(directory.resolve("user")).toRealPath();
    project = Files.createDirectories(home.resolve("project"));
    store = directory.resolve("store");
    staging = directory.resolve("staging");
    trash = directory.resolve("trash");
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

  private List<String> exported() {
    return List.of(home.toString());
  }

  private ResultScope scope() throws IOException {
    if (canFetch) {
      return ResultScope.of(roots, exported(), accepted);
    }
    ByteArrayOutputStream released = new ByteArrayOutputStream();
    Wire.writeTexts(new DataOutputStream(released), roots);
    return ResultScope.read(new DataInputStream(new ByteArrayInputStream(released.toByteArray())));
  }

  Outcome upload() throws IOException {
    Selection selection =
        new Selection(roots, exported(), exported(), excluded, patterns, hidden(), List.of());
    Outcome outcome =
        run(
            new CopyRequest.Upload(
                selection,
                canFetch ? CopyRequest.Extent.PREFETCH : CopyRequest.Extent.RELEASED,
                needs,
                scope()),
            new CopyRequest.Store(
                new CopyRequest.Space(quotaBytes, 0),
                canFetch,
                isIdle,
                hasJobs ? Set.of(1L) : Set.of(),
                hasNewResults));
    outcome.texts(Kind.STORED).forEach(file -> view = Path.of(file).getFileName().toString());
    return outcome;
  }

  Coverage coverage(String name) throws IOException {
    return new Coverage(CopyView.load(store.resolve("views").resolve(name)));
  }

  Coverage.State stateOf(Path path) throws IOException {
    return coverage(view).stateOf(path.toString());
  }

  Outcome supply(String name, Need need) {
    return run(
        new CopyRequest.Supply(Selection.ofLimits(exported(), hidden(), List.of())),
        new CopyRequest.Extend(
            new CopyRequest.Space(quotaBytes, 0), name, List.of(need), /* prefetches= */ true));
  }

  /** Fetches what a mount would for a request on the path. Returns the number of transfers. */
  int access(String name, Need.Kind kind, Path path) throws IOException {
    int transfers = path.equals(home) ? 0 : access(name, Need.Kind.NAME, path.getParent());
    for (Need need :
        List.of(new Need(Need.Kind.NAME, path.toString()), new Need(kind, path.toString()))) {
      for (; coverage(name).lacks(need); transfers++) {
        boolean mayBreak = bytesMax != Long.MAX_VALUE;
        Outcome outcome = supply(name, need);
        assertThat(mayBreak || !coverage(name).lacks(need)).as("%s: %s", need, outcome).isTrue();
      }
    }
    return transfers;
  }

  int lookUp(Path path) throws IOException {
    return access(view, Need.Kind.NAME, path);
  }

  Outcome collect() throws IOException {
    return run(
        new CopyRequest.Collect(scope(), hidden(), trash.toString(), trashBytes),
        new CopyRequest.Offer(returnedMillis, hasJobs, doubtfulViews));
  }

  Outcome fetch(Path destination) {
    return run(
        new CopyRequest.Fetch(project.toString(), destination.toString()),
        new CopyRequest.Offer(0, /* hasJobs= */ false, List.of()));
  }

  /** Collects from a home that sends these bytes, whatever it is asked. */
  Outcome collectFrom(byte[] homeMessages) throws IOException {
    List<CopyEvent> events = new ArrayList<>();
    CopyHelper.run(
        withRequest(
            staging,
            new CopyRequest.Collect(scope(), hidden(), trash.toString(), trashBytes),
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
      for (CopyEvent event : atOrigin) {
        if (event.kind() == Kind.ACCEPTED) {
          accepted.addAll(event.raw());
        } else if (event.kind() == Kind.SUPPLIED) {
          event.raw().forEach(need -> needs.add(Need.parse(need)));
        }
      }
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
              if (directory.equals(store)) {
                afterHomeMessage.run();
                afterHomeMessage = () -> {};
              }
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
                : Files.isRegularFile(path)
                    ? Files.readString(path, StandardCharsets.ISO_8859_1)
                    : "";
        content.put(RawPaths.of(directory.relativize(path)), "%o %s".formatted(mode, text));
      }
    }
    return content;
  }
}
