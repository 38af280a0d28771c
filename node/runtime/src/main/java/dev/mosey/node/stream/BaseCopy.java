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
 * A local pre-copy of a base image. To obtain a newer image, only the {@link BlockDelta} is
 * transferred and applied to this file. The copy may be incomplete or even corrupt, because the
 * result is verified.
 */
public final class BaseCopy implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BaseCopy.class);

  /** Opens the base image for reading. */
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

  /** Returns the node that has the base image and will have the newer one. */
  NodeName from() {
    return from;
  }

  /** Returns the blob being copied. */
  public Blob base() {
    return base;
  }

  Path file() {
    return file;
  }

  /** Completes when the transfer stops: with the file, or with null if the copy is incomplete. */
  public CompletionStage<Path> done() {
    return done.copy();
  }

  /** Copies the base image to the file. Blocks. */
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
      // Sync before the downtime starts, so that only the delta has to be synced then.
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

  /** Stops the transfer after the current block, and returns the number of bytes copied. */
  long stop() {
    stopped = true;
    return read.join();
  }

  /** Stops the transfer and deletes the file. */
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
