package dev.mosey.node.stream;

import dev.mosey.node.store.StoreException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file with the bytes of an older blob, brought here before a newer one is wanted: of that one
 * only the {@link BlockDelta} have to come then, and they are written into this file. How much of
 * it is here, and whether it is right, need not be known: what comes out of it is checked.
 */
public final class BaseCopy implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BaseCopy.class);

  /** Where the older blob is read. */
  interface Opening {
    InputStream open() throws IOException;
  }

  private final NodeName from;
  private final Blob base;
  private final Path file;
  private final CompletableFuture<Long> read = new CompletableFuture<>();
  private final CompletableFuture<Path> done = new CompletableFuture<>();
  private volatile boolean stopped;

  BaseCopy(NodeName from, Blob base, Path file) {
    this.from = from;
    this.base = base;
    this.file = file;
  }

  /** Who has the older blob, and will have the newer one. */
  NodeName from() {
    return from;
  }

  /** The older blob. */
  public Blob base() {
    return base;
  }

  Path file() {
    return file;
  }

  /** Complete when no more of it will come: with its file, or null when that is not all. */
  public CompletionStage<Path> done() {
    return done.copy();
  }

  /** Brings it; blocks. */
  void bring(Opening opening) {
    long known = 0;
    try (FileChannel out =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      try (InputStream in = opening.open()) {
        byte[] chunk = new byte[BlockDelta.BLOCK_BYTES];
        for (int count = in.read(chunk); count >= 0 && !stopped; count = in.read(chunk)) {
          ByteBuffer bytes = ByteBuffer.wrap(chunk, 0, count);
          while (bytes.hasRemaining()) {
            out.write(bytes);
          }
          known += count;
        }
      } finally {
        read.complete(known);
      }
      // Now, while nobody waits for it: then only what differs is left to be synced.
      if (!stopped) {
        out.force(false);
      }
    } catch (IOException | StoreException e) {
      LOG.debug("event=base-incomplete bytes={} of={}", known, base.bytes(), e);
    } finally {
      read.complete(known);
      done.complete(known == base.bytes() ? file : null);
    }
  }

  /** Brings no more of it; how many bytes are here. Waits for no more than a block. */
  long stop() {
    stopped = true;
    return read.join();
  }

  /** It is not needed any more. */
  @Override
  public void close() {
    stopped = true;
    done.thenRun(
        () -> {
          try {
            Files.deleteIfExists(file);
          } catch (IOException e) {
            LOG.debug("event=base-not-deleted path={}", file, e);
          }
        });
  }
}
