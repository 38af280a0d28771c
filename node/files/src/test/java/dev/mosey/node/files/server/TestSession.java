package dev.mosey.node.files.server;

import dev.mosey.linux.Libc;
import dev.mosey.node.files.tree.ExportTree;
import dev.mosey.node.files.tree.NestedMounts;
import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.files.wire.Frame;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/** A real session of the file server on the caller's thread. It sends no notice until it must. */
public final class TestSession implements AutoCloseable {

  public static final String TASK = "alpha.1";

  private final Watches watches = new Watches(1000);
  private final NestedMounts mounts;
  private final ChangeFeed feed;
  private final RequestHandler handler;

  public TestSession(Path directory, Consumer<Frame> mount, Executor sessionThread) {
    List<String> directories = List.of(directory.toString());
    ExportTree tree = new ExportTree(directories, List.of());
    Grants grants = new Grants();
    grants.update(received(new Frame().put(TASK).put(1).put("beta").put("").put("")), true);
    mounts = new NestedMounts(directories);
    feed = new ChangeFeed(tree, watches, mounts, mount, () -> {});
    handler =
        new RequestHandler(
            new Grants.Client("beta", ""),
            grants,
            new UndoLogs(directory, 0, task -> {}),
            new InitialVersions(),
            tree,
            feed,
            mount,
            sessionThread,
            new HashMap<>());
  }

  /** Returns a frame as its receiver reads it. */
  public static Frame received(Frame sent) {
    byte[] bytes = new byte[sent.size()];
    sent.writtenBytes().get(bytes);
    return new Frame(bytes);
  }

  public void handle(Frame request) {
    handler.handle(request);
  }

  public void sendNotices() {
    feed.flush();
  }

  @Override
  public void close() {
    handler.close();
    mounts.close();
    Libc.CLOSE.tryCall(watches.descriptor());
  }
}
