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
  private static final String PEM_FILE = "cluster.pem";
  private static final String TOKEN_FILE = "token";
  private static final String LOCK_FILE = ".lock";
  private static final String ROTATION_DIRECTORY = "changing";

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
    if (!Files.exists(path.resolve(PEM_FILE)) || !Files.exists(path.resolve(TOKEN_FILE))) {
      return Optional.empty();
    }
    try {
      KeyMaterial key =
          KeyMaterial.fromPem(
              Files.readString(path.resolve(PEM_FILE)), Files.readString(path.resolve(TOKEN_FILE)));
      // The two files are not replaced atomically, so during a rotation the token may belong to the
      // previous key.
      Optional<KeyMaterial> rotationCopy = rotationDirectory(key.fingerprint()).read();
      return rotationCopy.isPresent() ? rotationCopy : Optional.of(key);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      throw new IOException("the cluster key in " + path + " is unusable: " + e.getMessage(), e);
    }
  }

  /**
   * Returns all accepted keys: first the active one, then any other from a rotation in progress.
   * Empty if there is no key.
   *
   * @throws IOException with a user-facing message if a key is unreadable or corrupt
   */
  public List<KeyMaterial> accepted() throws IOException {
    List<KeyMaterial> keys = new ArrayList<>(read().stream().toList());
    for (String fingerprint : listNames(path.resolve(ROTATION_DIRECTORY))) {
      rotationDirectory(fingerprint).read().filter(key -> !keys.contains(key)).ifPresent(keys::add);
    }
    return keys;
  }

  private KeyDirectory rotationDirectory(String fingerprint) {
    return new KeyDirectory(path.resolve(ROTATION_DIRECTORY).resolve(fingerprint));
  }

  /** Lists a directory, treating a missing one as empty. */
  private static String[] listNames(Path directory) {
    String[] names = directory.toFile().list();
    return names == null ? new String[0] : names;
  }

  /**
   * Reads the key, generating it if there is none. A file lock ensures that concurrent processes
   * get the same key.
   *
   * @throws IOException with a user-facing message
   */
  public KeyMaterial readOrMake(Maker generator) throws IOException {
    Optional<KeyMaterial> existingKey = read();
    if (existingKey.isPresent()) {
      return existingKey.get();
    }
    createDirectory();
    // A JVM cannot lock the same file twice, so its threads also need a monitor.
    synchronized (KeyDirectory.class) {
      try (FileChannel channel =
          FileChannel.open(
              path.resolve(LOCK_FILE), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        channel.lock();
        Optional<KeyMaterial> concurrentKey = read();
        if (concurrentKey.isPresent()) {
          return concurrentKey.get();
        }
        if (Files.exists(path.resolve(PEM_FILE)) || Files.exists(path.resolve(TOKEN_FILE))) {
          throw new IOException(
              "the cluster key in "
                  + path
                  + " is incomplete: "
                  + PEM_FILE
                  + " or "
                  + TOKEN_FILE
                  + " is missing");
        }
        KeyMaterial newKey = generator.make();
        write(newKey);
        return newKey;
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
   * @param acceptedKeys all accepted keys, including {@code activeKey}
   * @throws IOException if they cannot be written
   */
  public void write(KeyMaterial activeKey, Collection<KeyMaterial> acceptedKeys)
      throws IOException {
    List<String> retainedFingerprints = new ArrayList<>();
    if (acceptedKeys.size() > 1) {
      for (KeyMaterial key : acceptedKeys) {
        rotationDirectory(key.fingerprint()).writeKeyFiles(key);
        retainedFingerprints.add(key.fingerprint());
      }
    }
    writeKeyFiles(activeKey);
    for (String fingerprint : listNames(path.resolve(ROTATION_DIRECTORY))) {
      if (!retainedFingerprints.contains(fingerprint)) {
        deleteDirectory(path.resolve(ROTATION_DIRECTORY).resolve(fingerprint));
      }
    }
  }

  /**
   * Deletes the active key, leaving all other files.
   *
   * @throws IOException if it cannot be deleted
   */
  public void delete() throws IOException {
    Files.deleteIfExists(path.resolve(TOKEN_FILE));
    Files.deleteIfExists(path.resolve(PEM_FILE));
  }

  private static void deleteDirectory(Path directory) throws IOException {
    for (String file : listNames(directory)) {
      Files.deleteIfExists(directory.resolve(file));
    }
    Files.deleteIfExists(directory);
  }

  private void writeKeyFiles(KeyMaterial material) throws IOException {
    createDirectory();
    writeAtomically(path.resolve(PEM_FILE), material.pem());
    // Write the token last: both files exist only once the key is complete.
    writeAtomically(path.resolve(TOKEN_FILE), material.token() + "\n");
  }

  private void createDirectory() throws IOException {
    if (!Files.isDirectory(path)) {
      Files.createDirectories(
          path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }
  }

  private static void writeAtomically(Path file, String text) throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    Path tempFile =
        Files.createTempFile(
            directory,
            file.getFileName().toString(),
            ".new",
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    try (FileChannel channel = FileChannel.open(tempFile, StandardOpenOption.WRITE)) {
      channel.write(java.nio.ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      channel.force(true);
    }
    Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    try (FileChannel directoryChannel = FileChannel.open(directory, StandardOpenOption.READ)) {
      directoryChannel.force(true);
    }
  }

  /** Returns the file with the {@link RunNote} of the node's last daemon that was asked to stop. */
  public Path stoppingFile(String nodeName) {
    return run().resolve(nodeName + ".stopping");
  }

  /** Returns the file that holds a daemon's {@link RunNote} until its planned restart is over. */
  public Path restartingFile(String nodeName) {
    return run().resolve(nodeName + RunNote.RESTARTING_SUFFIX);
  }

  /** Returns the file with the path of a node's snapshots, which {@code moskey remove} deletes. */
  public Path snapshotsFile(String nodeName) {
    return run().resolve(nodeName + ".snapshots");
  }
}
