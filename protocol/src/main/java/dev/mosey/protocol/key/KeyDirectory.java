package dev.mosey.protocol.key;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * The directory that stores the cluster key. It contains {@code cluster.pem} (private key and
 * certificate) and {@code token}, both with mode 600, and {@code run/} with a file for each running
 * node. During key rotation, {@code changing/} has a subdirectory for each accepted key.
 *
 * @param path the directory, which need not exist
 */
public record KeyDirectory(Path path) {
  private static final String PEM = "cluster.pem";
  private static final String TOKEN = "token";
  private static final String LOCK = ".lock";
  private static final String CHANGING = "changing";

  /** A generator of cluster keys. */
  @FunctionalInterface
  public interface Maker {
    /**
     * Generates a new key.
     *
     * @throws IOException with a user-facing message
     */
    KeyMaterial make() throws IOException;
  }

  /** Returns the directory in which running nodes write their {@link RunNote}s. */
  public Path run() {
    return path.resolve("run");
  }

  /**
   * Reads the active key, or returns empty if there is none.
   *
   * @throws IOException with a user-facing message if the key is unreadable or corrupt
   */
  public Optional<KeyMaterial> read() throws IOException {
    if (!Files.exists(path.resolve(PEM)) || !Files.exists(path.resolve(TOKEN))) {
      return Optional.empty();
    }
    try {
      KeyMaterial found =
          KeyMaterial.fromPem(
              Files.readString(path.resolve(PEM)), Files.readString(path.resolve(TOKEN)));
      // The two files are not replaced atomically, so during a rotation the token may belong to the
      // previous key.
      Optional<KeyMaterial> whole = changing(found.fingerprint()).read();
      return whole.isPresent() ? whole : Optional.of(found);
    } catch (NoSuchFileException removedMeanwhile) {
      return Optional.empty();
    } catch (IllegalArgumentException damaged) {
      throw new IOException(
          "the cluster key in " + path + " is unusable: " + damaged.getMessage(), damaged);
    }
  }

  /**
   * Returns all accepted keys: first the active one, then any other from a rotation in progress.
   * Empty if there is no key.
   *
   * @throws IOException with a user-facing message if a key is unreadable or corrupt
   */
  public List<KeyMaterial> accepted() throws IOException {
    List<KeyMaterial> all = new ArrayList<>(read().stream().toList());
    for (String fingerprint : names(path.resolve(CHANGING))) {
      changing(fingerprint).read().filter(key -> !all.contains(key)).ifPresent(all::add);
    }
    return all;
  }

  private KeyDirectory changing(String fingerprint) {
    return new KeyDirectory(path.resolve(CHANGING).resolve(fingerprint));
  }

  /** Lists a directory, treating a missing one as empty. */
  private static String[] names(Path directory) {
    String[] names = directory.toFile().list();
    return names == null ? new String[0] : names;
  }

  /**
   * Reads the key, generating it if there is none. A file lock ensures that concurrent processes
   * get the same key.
   *
   * @throws IOException with a user-facing message
   */
  public KeyMaterial readOrMake(Maker maker) throws IOException {
    Optional<KeyMaterial> present = read();
    if (present.isPresent()) {
      return present.get();
    }
    createDirectory();
    // A JVM cannot lock the same file twice, so its threads also need a monitor.
    synchronized (KeyDirectory.class) {
      try (FileChannel channel =
          FileChannel.open(
              path.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        channel.lock();
        Optional<KeyMaterial> madeMeanwhile = read();
        if (madeMeanwhile.isPresent()) {
          return madeMeanwhile.get();
        }
        if (Files.exists(path.resolve(PEM)) || Files.exists(path.resolve(TOKEN))) {
          throw new IOException(
              "the cluster key in "
                  + path
                  + " is incomplete: "
                  + PEM
                  + " or "
                  + TOKEN
                  + " is missing");
        }
        KeyMaterial made = maker.make();
        write(made);
        return made;
      }
    }
  }

  /**
   * Stores this key as the only accepted key.
   *
   * @throws IOException if it cannot be written
   */
  public void write(KeyMaterial material) throws IOException {
    write(material, List.of(material));
  }

  /**
   * Stores the active key and the set of accepted keys. Several nodes may write the same keys
   * concurrently.
   *
   * @param accepted all accepted keys, including {@code shown}
   * @throws IOException if they cannot be written
   */
  public void write(KeyMaterial shown, Collection<KeyMaterial> accepted) throws IOException {
    List<String> changing = new ArrayList<>();
    if (accepted.size() > 1) {
      for (KeyMaterial each : accepted) {
        changing(each.fingerprint()).put(each);
        changing.add(each.fingerprint());
      }
    }
    put(shown);
    for (String fingerprint : names(path.resolve(CHANGING))) {
      if (!changing.contains(fingerprint)) {
        remove(path.resolve(CHANGING).resolve(fingerprint));
      }
    }
  }

  /**
   * Deletes the active key, leaving all other files.
   *
   * @throws IOException if it cannot be deleted
   */
  public void delete() throws IOException {
    Files.deleteIfExists(path.resolve(TOKEN));
    Files.deleteIfExists(path.resolve(PEM));
  }

  private static void remove(Path directory) throws IOException {
    for (String file : names(directory)) {
      Files.deleteIfExists(directory.resolve(file));
    }
    Files.deleteIfExists(directory);
  }

  private void put(KeyMaterial material) throws IOException {
    createDirectory();
    replace(path.resolve(PEM), material.pem());
    // Write the token last: both files exist only once the key is complete.
    replace(path.resolve(TOKEN), material.token() + "\n");
  }

  private void createDirectory() throws IOException {
    if (!Files.isDirectory(path)) {
      Files.createDirectories(
          path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
  }

  private static void replace(Path file, String text) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    Path written =
        Files.createTempFile(
            directory,
            file.getFileName().toString(),
            ".new",
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    try (FileChannel channel = FileChannel.open(written, StandardOpenOption.WRITE)) {
      channel.write(java.nio.ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      channel.force(true);
    }
    Files.move(written, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    try (FileChannel renamed = FileChannel.open(directory, StandardOpenOption.READ)) {
      renamed.force(true);
    }
  }
}
