package dev.mosey.node.files.copy;

import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Keeps the files that never return, such as a cache in {@code ~/.cache}, from changing the results
 * of later submissions. The user cannot delete such a file, so each submission marks those as stale
 * that no unfinished job has used. A stale file is deleted when a job of that submission first
 * looks for it, unless an earlier job has used it meanwhile.
 *
 * <p>The copy has a record for each path: the numbers of the jobs that have used it, or the token
 * of its mark. Both the file server and the {@link CopyHelper} lock a record while they change it.
 */
public final class HomeOnlyFiles {
  private static final String TOKEN_PREFIX = "stale-";

  /** A process cannot hold two locks on one file. */
  private static final Object LOCK = new Object();

  private interface Update {
    String apply(String record) throws IOException;
  }

  private final Path directory;
  private final Path records;

  /** Takes the directory of a copy. */
  public HomeOnlyFiles(Path directory) {
    this.directory = directory;
    records = directory.resolve("uses");
  }

  /** Returns the path in an entry of {@link CopyView.Cache#stale}. */
  public static String pathOf(String staleEntry) {
    return staleEntry.substring(staleEntry.indexOf('/'));
  }

  /** Records that a job uses a path, after deleting it if the job's view has it as stale. */
  public void use(String path, long job, List<String> stale) throws IOException {
    update(
        recordOf(path),
        record -> {
          if (record.startsWith(TOKEN_PREFIX) && stale.contains(record + path)) {
            delete(path);
          }
          String users = record.startsWith(TOKEN_PREFIX) ? "" : record;
          return usersIn(users).contains(Long.toString(job)) ? users : users + " " + job;
        });
  }

  private static List<String> usersIn(String record) {
    return List.of(record.split(" ", -1));
  }

  /** Follows no link that a job has put in the place of a directory. */
  private void delete(String path) throws IOException {
    Path file = new Tree(directory.resolve(CopyLayout.ROOT).toRealPath()).fileOf(path);
    Path parent = Objects.requireNonNull(file.getParent());
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS) && parent.toRealPath().equals(parent)) {
      Trees.delete(file);
    }
  }

  /** Marks the paths that none of the jobs has used, and returns an entry for each. */
  List<String> retire(Collection<String> paths, Set<Long> unfinishedJobs) throws IOException {
    Set<String> jobs = unfinishedJobs.stream().map(String::valueOf).collect(Collectors.toSet());
    Predicate<String> isUsed = record -> usersIn(record).stream().anyMatch(jobs::contains);
    List<String> stale = new ArrayList<>();
    Set<Path> current = new HashSet<>();
    for (String path : paths) {
      current.add(recordOf(path));
      String result =
          update(
              recordOf(path),
              record ->
                  record.startsWith(TOKEN_PREFIX) || isUsed.test(record)
                      ? record
                      : TOKEN_PREFIX + UUID.randomUUID());
      if (result.startsWith(TOKEN_PREFIX)) {
        stale.add(result + path);
      }
    }
    if (jobs.isEmpty() && Files.exists(records)) {
      try (DirectoryStream<Path> files = Files.newDirectoryStream(records)) {
        for (Path file : files) {
          if (!current.contains(file)) {
            Files.delete(file);
          }
        }
      }
    }
    if (!stale.isEmpty()) {
      new Tree(directory)
          .flush(current.stream().map(file -> "/uses/" + file.getFileName()).toList());
    }
    return stale;
  }

  private Path recordOf(String path) {
    return records.resolve(Sha256.hex(path.getBytes(StandardCharsets.ISO_8859_1)));
  }

  private String update(Path file, Update change) throws IOException {
    if (Files.notExists(records)) {
      Files.createDirectories(records);
    }
    synchronized (LOCK) {
      try (FileChannel channel =
          FileChannel.open(
              file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
        channel.lock();
        String record =
            new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        String changed = change.apply(record);
        if (!changed.equals(record)) {
          channel.write(StandardCharsets.UTF_8.encode(changed), 0);
          channel.truncate(changed.length());
        }
        return changed;
      }
    }
  }
}
