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
 * The directory of the cluster's key: {@code cluster.pem} (private key and certificate) and {@code
 * token}, both of mode 600, and {@code run/} with a note for each node that runs here. While the
 * key is being changed, {@code changing/} has each key that is accepted, in a directory of its own.
 *
 * @param path the directory; it need not exist
 */
public record KeyDirectory(Path path) {
  private static final String PEM = "cluster.pem";
  private static final String TOKEN = "token";
  private static final String LOCK = ".lock";
  private static final String CHANGING = "changing";

  /** Makes a new key. */
  @FunctionalInterface
  public interface Maker {
    /**
     * Makes one.
     *
     * @throws IOException with a sentence for the user
     */
    KeyMaterial make() throws IOException;
  }

  /** Where running nodes leave their notes. */
  public Path run() {
    return path.resolve("run");
  }

  /**
   * The key, or empty when there is none.
   *
   * @throws IOException with a sentence for the user when it can't be read or is damaged
   */
  public Optional<KeyMaterial> read() throws IOException {
    if (!Files.exists(path.resolve(PEM)) || !Files.exists(path.resolve(TOKEN))) {
      return Optional.empty();
    }
    try {
      KeyMaterial found =
          KeyMaterial.fromPem(
              Files.readString(path.resolve(PEM)), Files.readString(path.resolve(TOKEN)));
      // The two files are not replaced at once: the token may be that of the key before.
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
   * Every key that is accepted with this directory: that of {@link #read}, which comes first, and
   * while it is being changed another one. Empty when there is none.
   *
   * @throws IOException with a sentence for the user when one can't be read or is damaged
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

  /** The names of what is in a directory; none when it is not there. */
  private static String[] names(Path directory) {
    String[] names = directory.toFile().list();
    return names == null ? new String[0] : names;
  }

  /**
   * The key; makes it when there is none. Of several processes that come at once, one makes it and
   * the others read what it made.
   *
   * @throws IOException with a sentence for the user
   */
  public KeyMaterial readOrMake(Maker maker) throws IOException {
    Optional<KeyMaterial> present = read();
    if (present.isPresent()) {
      return present.get();
    }
    createDirectory();
    // A JVM can't lock one file twice, hence the monitor as well.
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
   * Puts this key there, in place of any other.
   *
   * @throws IOException when it can't be written
   */
  public void write(KeyMaterial material) throws IOException {
    write(material, List.of(material));
  }

  /**
   * Puts this key there, and has others accepted beside it. Several nodes may write the same at
   * once.
   *
   * @param accepted all that are, {@code shown} among them
   * @throws IOException when they can't be written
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
   * Takes the key away; notes and other files stay.
   *
   * @throws IOException when it can't be deleted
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
    // The token last: both files are there only when the key is complete.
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
