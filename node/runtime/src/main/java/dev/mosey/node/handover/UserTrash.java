package dev.mosey.node.handover;

import dev.mosey.node.files.copy.CopyRequest;
import dev.mosey.node.files.copy.Trash;
import dev.mosey.node.files.daemon.CopyHelpers;
import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lists, restores and deletes what each user's {@link Trash} holds. The methods block. */
public final class UserTrash {
  private static final Logger LOG = LoggerFactory.getLogger(UserTrash.class);

  /**
   * One kept version of a file.
   *
   * @param batch identifies the return that has replaced it
   */
  public record Item(String path, long bytes, String batch, Instant replaced) {}

  private final NodeName self;
  private final CopyHelpers helpers;
  private final Users users;

  public UserTrash(NodeName self, CopyHelpers helpers, Users users) {
    this.self = self;
    this.helpers = helpers;
    this.users = users;
  }

  String directoryOf(String user) throws IOException {
    return helpers.provideDirectory(Trash.DIRECTORY, CopyCall.idOf(self, user), user);
  }

  public List<Item> list(String user) throws IOException {
    return run(user, new CopyRequest.ListTrash());
  }

  /** Restores the files within a path from one batch, or their newest versions if that is "". */
  public List<Item> restore(String user, String path, String batch) throws IOException {
    return run(user, new CopyRequest.Restore(path, batch));
  }

  private List<Item> run(String user, CopyRequest.Task task) throws IOException {
    return CopyEvents.items(
            helpers.runAlone(user, new CopyRequest(self.value(), directoryOf(user), task)))
        .map(item ->
            new Item(
                item.text(0),
                item.number(1),
                item.text(2),
                Trash.timeOf(item.text(2)).orElseThrow()))
        .toList();
  }

  /** Deletes everything, and returns what there was. */
  public List<Item> empty(String user) throws IOException {
    List<Item> items = list(user);
    for (String batch : items.stream().map(Item::batch).distinct().toList()) {
      delete(user, Path.of(directoryOf(user), batch));
    }
    return items;
  }

  private void delete(String user, Path batch) throws IOException {
    users.runAs(user, () -> Trees.delete(UserPath.of(batch)));
  }

  /** Deletes the user's batches that have reached their lifetime. */
  void expire(String user, Instant now) {
    Path directory = helpers.pathOf(Trash.DIRECTORY, CopyCall.idOf(self, user));
    try {
      for (String batch : Objects.requireNonNullElse(directory.toFile().list(), new String[0])) {
        if (Trash.timeOf(batch)
            .filter(time -> time.plus(Trash.LIFETIME).isBefore(now))
            .isPresent()) {
          delete(user, directory.resolve(batch));
        }
      }
    } catch (IOException e) {
      LOG.warn("event=trash-not-deleted user={} reason=\"{}\"", user, e.getMessage());
    }
  }
}
