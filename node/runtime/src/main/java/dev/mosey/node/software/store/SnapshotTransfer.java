package dev.mosey.node.software.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.node.stream.BlobServer;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;
import java.util.zip.CRC32C;
import net.jpountz.lz4.LZ4BlockInputStream;
import net.jpountz.lz4.LZ4BlockOutputStream;
import net.jpountz.lz4.LZ4Factory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends snapshots between stores. The request {@code SNAPSHOT ID manifest} returns the manifest.
 * {@code SNAPSHOT ID files} is followed by a bit set of manifest indices, and returns those files
 * without separators. Responses are compressed with LZ4.
 */
public final class SnapshotTransfer {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotTransfer.class);
  private static final int BLOCK_BYTES = 256 << 10;
  private static final int SELECTION_BYTES_MAX = 16 << 20;

  /** Bounds the queue in front of leases and mounted files on a slow link. */
  private static final int WINDOW_BYTES = 256 << 10;

  /** Connects to the node that has a snapshot. */
  public interface Source {
    /** Returns null if the node refuses the request line. */
    @Nullable Duplex open(String line) throws IOException;
  }

  private final SnapshotStore store;
  private final Path system;
  private final HostParts hostParts;

  /**
   * Creates the transfers of a node, which prefers equal files of its own system to the network.
   */
  public SnapshotTransfer(SnapshotStore store, Path system, HostParts hostParts) {
    this.store = store;
    this.system = system;
    this.hostParts = hostParts;
  }

  /** Answers one request. */
  public void serve(String line, InputStream in, OutputStream out) throws IOException {
    String[] words = line.split(" ");
    boolean isKnown = words.length == 3 && store.use(words[1]) != null;
    out.write((isKnown ? "OK\n" : "NO not found\n").getBytes(UTF_8));
    out.flush();
    if (!isKnown) {
      return;
    }
    LZ4BlockOutputStream response =
        new LZ4BlockOutputStream(
            out,
            BLOCK_BYTES,
            LZ4Factory.fastestInstance().fastCompressor(),
            new CRC32C(),
            /* syncFlush= */ false);
    if (words[2].equals("manifest")) {
      Files.copy(store.manifestOf(words[1]), response);
    } else {
      BitSet wanted =
          BitSet.valueOf(
              in.readNBytes(Math.clamp(new DataInputStream(in).readInt(), 0, SELECTION_BYTES_MAX)));
      Manifest.forEach(
          store.manifestOf(words[1]),
          (item, index) -> {
            if (wanted.get(index) && item.type() == Manifest.Type.FILE) {
              Files.copy(
                  Objects.requireNonNullElse(
                      store.content().find(item),
                      RawPaths.below(store.rootOf(words[1]), item.path())),
                  response);
            }
          });
    }
    response.finish();
  }

  /** Builds a copy, and returns the size of the files that had to be transferred. */
  public long fetch(Snapshot snapshot, Source source, IntConsumer onPercent) throws IOException {
    store.checkSize(snapshot);
    store.makeRoom(snapshot, snapshot.directoryBytes());
    try (UnfinishedCopy copy = new UnfinishedCopy(store)) {
      try (Duplex connection = open(source, snapshot, "manifest")) {
        Files.copy(decompress(connection), copy.manifest());
      }
      TreeWriter tree = copy.writer(snapshot, onPercent);
      BitSet kept = copy.reuseOlderTree(snapshot, copy.manifest());
      BitSet missing = new BitSet();
      AtomicLong missingBytes = new AtomicLong();
      Manifest.forEach(
          copy.manifest(),
          (item, index) -> {
            if (!kept.get(index) && !tree.addIfKnown(item)) {
              missing.set(index);
              missingBytes.addAndGet(ContentStore.onDisk(item.size()));
            }
          });
      store.makeRoom(snapshot, missingBytes.get());
      Manifest.forEach(
          copy.manifest(),
          (item, index) -> {
            if (missing.get(index) && tree.addIfEqual(item, RawPaths.below(system, item.path()))) {
              missing.clear(index);
              missingBytes.addAndGet(-ContentStore.onDisk(item.size()));
            }
          });
      try (Duplex connection = open(source, snapshot, "files")) {
        receive(connection, copy.manifest(), missing, tree);
      }
      copy.publish(snapshot, hostParts);
      LOG.info(
          "event=snapshot-received home={} snapshot={} files={} bytes={}",
          snapshot.home(),
          snapshot.id(),
          missing.cardinality(),
          missingBytes);
      return missingBytes.get();
    }
  }

  private static void receive(Duplex connection, Path manifest, BitSet missing, TreeWriter tree)
      throws IOException {
    byte[] selection = missing.toByteArray();
    DataOutputStream request = new DataOutputStream(connection.out());
    request.writeInt(selection.length);
    request.write(selection);
    request.flush();
    InputStream files = decompress(connection);
    Manifest.forEach(
        manifest,
        (item, index) -> {
          if (missing.get(index) && tree.addFile(item, files) == null) {
            throw new IOException(
                FileNames.displayName(item.path())
                    + " does not match its checksum; run 'mosctl systems --clear' for the home");
          }
        });
  }

  private static Duplex open(Source source, Snapshot snapshot, String part) throws IOException {
    Duplex connection = source.open(BlobServer.SNAPSHOT + snapshot.id() + " " + part);
    if (connection == null) {
      throw new IOException(snapshot.home() + " no longer has the snapshot");
    }
    connection.socket().setReceiveBufferSize(WINDOW_BYTES);
    return connection;
  }

  private static InputStream decompress(Duplex connection) {
    return LZ4BlockInputStream.newBuilder()
        .withDecompressor(LZ4Factory.fastestInstance().safeDecompressor())
        .withChecksum(new CRC32C())
        .build(connection.in());
  }
}
