package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.image.Trees;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Runs both sides of the usual transfers in this JVM, while it records its start-up cache. One
 * helper would otherwise leave out the classes of the other side, and of all later transfers.
 */
final class Rehearsal {
  private static final CopyRequest.Space SPACE = new CopyRequest.Space(1 << 30, 0);

  private final Path directory;
  private String view = "";

  private Rehearsal(Path directory) {
    this.directory = directory;
  }

  static void run() throws IOException {
    Path directory = Files.createTempDirectory("mosey-rehearsal-").toRealPath();
    try {
      new Rehearsal(directory).uploadFetchAndReturn();
    } finally {
      Trees.delete(directory);
    }
  }

  private void uploadFetchAndReturn() throws IOException {
    Path project = Files.createDirectories(directory.resolve("user/project"));
    List<String> roots = List.of(RawPaths.of(project));
    List<String> exported = List.of(RawPaths.of(directory.resolve("user")));
    List<String> none = List.of();
    Files.createSymbolicLink(
        project.resolve("link"), Files.createFile(directory.resolve("user/target")));
    Path data = Files.createFile(directory.resolve("user/data"));
    ResultScope scope = ResultScope.of(roots, exported, none);
    Selection selection = new Selection(roots, exported, exported, none, none, none, none);
    for (String version : List.of("first", "second")) {
      Files.writeString(project.resolve("script"), version);
      transfer(
          new CopyRequest.Upload(selection, CopyRequest.Extent.PREFETCH, List.of(), scope),
          new CopyRequest.Store(
              SPACE,
              /* canFetch= */ true,
              /* isIdle= */ false,
              Set.of(1L),
              /* hasNewResults= */ true));
    }
    transfer(
        new CopyRequest.Supply(Selection.ofLimits(exported, none, none)),
        new CopyRequest.Extend(
            SPACE,
            view,
            List.of(new Need(Need.Kind.NAME, RawPaths.of(data))),
            /* prefetches= */ true));
    Path copy = directory.resolve("home").resolve(CopyLayout.ROOT);
    Files.writeString(RawPaths.below(copy, RawPaths.of(data)), "result");
    transfer(
        new CopyRequest.Collect(scope, none, RawPaths.of(directory.resolve("trash")), 1 << 30),
        new CopyRequest.Offer(0, /* hasJobs= */ true, none));
  }

  private void transfer(CopyRequest.Task atOrigin, CopyRequest.Task atHome) throws IOException {
    Pipe up = Pipe.open();
    Pipe down = Pipe.open();
    CompletableFuture<Void> home =
        CompletableFuture.runAsync(
            () -> runSide("home", atHome, up, down), task -> Thread.ofPlatform().start(task));
    runSide("origin", atOrigin, down, up);
    home.join();
  }

  private void runSide(String name, CopyRequest.Task task, Pipe from, Pipe to) {
    try (InputStream in = Channels.newInputStream(from.source());
        OutputStream out = Channels.newOutputStream(to.sink())) {
      ByteArrayOutputStream request = new ByteArrayOutputStream();
      new CopyRequest("home", RawPaths.of(directory.resolve(name)), task)
          .write(new DataOutputStream(request));
      CopyHelper.run(
          new SequenceInputStream(new ByteArrayInputStream(request.toByteArray()), in),
          out,
          event -> {
            if (event.kind() == CopyEvent.Kind.STORED) {
              view = event.text(0).substring(event.text(0).lastIndexOf('/') + 1);
            }
          });
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
